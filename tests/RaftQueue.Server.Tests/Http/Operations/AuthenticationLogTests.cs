using System.Net;
using RaftQueue.Server.Observability;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests what a node logs about clients that fail to authenticate.</summary>
public sealed class AuthenticationLogTests
{
    private const string Guess = "0123456789abcdef";

    [Fact]
    public async Task EachProtocolLogsTheAddressButNotTheCredential()
    {
        var node = new TestNode(
            new()
            {
                ["RaftQueue:AdminToken"] = AdminTokenTests.Token,
                ["RaftQueue:Faktory"] = $"127.0.0.1:{Scratch.FreePorts(1)}",
            }
        );
        await node.InitializeAsync();
        try
        {
            using var log = new RecordedLog();
            node.Host.Logging.AddProvider(log);
            await GetAsync("/v1/queues", ("Authorization", $"Bearer {AdminTokenTests.Token}"));
            await GetAsync("/healthz/live");
            Assert.DoesNotContain(log.Lines, IsAboutAuthentication);

            await GetAsync($"/v1/queues?token={Guess}");
            await GetAsync("/v1/queues", ("Authorization", $"Bearer {Guess}"));
            string signature = $"AWS4-HMAC-SHA256 Credential={Guess}/20260101/us-east-1/sqs/aws4_request";
            await node.Http.PostAsync("/", "{}", ("Authorization", signature));
            foreach (string hello in new[] { """{"v":2}""", $$"""{"v":2,"pwdhash":"{{Guess}}"}""" })
            {
                using RawConnection faktory = await RawConnection.OpenAsync(new Uri($"tcp://{node.Host.FaktoryAddress}"));
                await faktory.SendAsync(Encoding.ASCII.GetBytes($"HELLO {hello}\r\n"));
                Assert.Contains("Invalid password", await faktory.ReceiveAsync(), StringComparison.Ordinal);
            }

            Assert.Equal(
                [
                    "Authentication failed for the HTTP client at 127.0.0.1: the token is missing",
                    "Authentication failed for the HTTP client at 127.0.0.1: the token is wrong",
                    "Authentication failed for the SQS client at 127.0.0.1: the token is wrong",
                    "Authentication failed for the Faktory client at 127.0.0.1: the token is missing",
                    "Authentication failed for the Faktory client at 127.0.0.1: the token is wrong",
                ],
                log.Lines.Where(IsAboutAuthentication)
            );
            Assert.DoesNotContain(log.Lines, line => line.Contains(Guess, StringComparison.Ordinal));
        }
        finally
        {
            await node.DisposeAsync();
        }

        Task<Reply> GetAsync(string path, params (string, string)[] headers) =>
            node.Http.SendAsync(HttpMethod.Get, path, null, null, headers);
    }

    [Fact]
    public void AFloodIsLimitedToTenLinesPerMinuteAndCounted()
    {
        var clock = new ManualClock();
        using var log = new RecordedLog();
        var failures = new AuthenticationLog(log, clock);
        for (int i = 0; i < 1000; i++)
            failures.Failed("HTTP", IPAddress.Loopback, isTokenMissing: false);
        Assert.Single(log.Lines);

        clock.Advance(TimeSpan.FromSeconds(59));
        for (int i = 0; i < 1000; i++)
            failures.Failed("HTTP", new IPAddress(i), isTokenMissing: false);
        Assert.Equal(10, log.Lines.Count);

        clock.Advance(TimeSpan.FromSeconds(1));
        failures.Failed("HTTP", IPAddress.Loopback.MapToIPv6(), isTokenMissing: false);
        Assert.Equal(
            [
                "1990 earlier authentication failure(s) were omitted from the log",
                "Authentication failed for the HTTP client at 127.0.0.1: the token is wrong",
            ],
            log.Lines.Skip(10)
        );
    }

    [Fact]
    public void ThePreviousTokenIsLoggedEveryMinuteWithALimitOfItsOwn()
    {
        var clock = new ManualClock();
        using var log = new RecordedLog();
        var authentication = new AuthenticationLog(log, clock);
        for (int minute = 1; minute <= 2; minute++)
        {
            for (int i = 0; i < 1000; i++)
                authentication.Failed("HTTP", new IPAddress(i), isTokenMissing: false);
            for (int i = 0; i < 1000; i++)
                authentication.PreviousTokenUsed("HTTP", new IPAddress(i));
            Assert.Equal(10 * minute, log.Lines.Count(line => line.Contains("PreviousAdminToken", StringComparison.Ordinal)));
            clock.Advance(TimeSpan.FromMinutes(1));
        }
    }

    private static bool IsAboutAuthentication(string line) => line.Contains("authentication", StringComparison.OrdinalIgnoreCase);
}
