using System.Net;
using System.Text;
using RaftQueue.Client;

namespace RaftQueue.Outbox.Tests;

/// <summary>Relays rows to a cluster of version 4, which has no deduplication keys.</summary>
public sealed class OlderClusterTests
{
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(409, """{"code":"upgrade_required","detail":"old"}""")]
    [InlineData(
        400,
        """{"code":"invalid_request","detail":"old","errors":[{"pointer":"/jobs/0/deduplicationKey","detail":"?"}]}"""
    )]
    public async Task RowsAreSentInTheFormerWayUntilTheUpgrade(int status, string problem)
    {
        using var cluster = new Cluster { Refusal = ((HttpStatusCode)status, problem) };
        using var client = new RaftQueueClient(
            new RaftQueueClientOptions { Servers = [new Uri("http://cluster.test")], HttpMessageHandler = cluster }
        );
        var sender = new RowSender(client, () => Task.FromResult(true));
        await RelayAsync();
        Assert.Equal(
            [
                (false, """{"jobs":[{"unique":{"key":"outbox:a","until":"window","windowMs":604800000}}]}"""),
                (true, """{"jobs":[{"unique":{"key":"k"}}]}"""),
            ],
            cluster.Accepted.Select(request => (request.Key == "outbox:b", request.Body))
        );

        cluster.Refusal = null;
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        do
        {
            await Task.Delay(50, timeout.Token);
            await RelayAsync();
        } while (!cluster.Accepted[^1].Body.Contains("\"deduplicationKey\":\"outbox:a\"", StringComparison.Ordinal));
        Assert.Contains("\"deduplicationKey\":\"outbox:b\"", cluster.Accepted[^1].Body, StringComparison.Ordinal);

        async Task RelayAsync()
        {
            OutboxRow[] rows = [new(1, "a", "q", "{}"), new(2, "b", "q", """{"unique":{"key":"k"}}""")];
            Assert.Null(await sender.TrySendAsync(rows, CancellationToken.None, CancellationToken.None));
            Assert.All(rows, row => Assert.True(row.IsEnqueued));
        }
    }

    private sealed class Cluster : HttpMessageHandler
    {
        public (HttpStatusCode Status, string Problem)? Refusal { get; set; }

        public List<(string Key, string Body)> Accepted { get; } = [];

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            string body = await request.Content!.ReadAsStringAsync(cancellationToken);
            if (Refusal is var (status, problem) && body.Contains("deduplicationKey", StringComparison.Ordinal))
                return new(status) { Content = new StringContent(problem, Encoding.UTF8, "application/json") };
            Accepted.Add((request.Headers.GetValues("Idempotency-Key").Single(), body));
            return new(HttpStatusCode.Created) { Content = new StringContent("{}", Encoding.UTF8, "application/json") };
        }
    }
}
