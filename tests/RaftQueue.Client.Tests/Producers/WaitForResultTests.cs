using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftQueue.Client.Tests;

public sealed partial class WaitForResultTests
{
    [Fact]
    public async Task ALongWaitIsASeriesOfPolls()
    {
        var states = new Queue<string>(["ready", "leased", "scheduled", "succeeded"]);
        using var servers = new FakeServers(_ => Job($"'state':'{states.Dequeue()}','result':7"));
        using RaftQueueClient client = servers.Client();
        Assert.Equal(7, await client.WaitForResultAsync<int>("a", TimeSpan.FromDays(100)));
        Assert.Equal(Enumerable.Repeat("/v1/jobs/a?waitMs=10000", 4), servers.Requests.Select(request => request.Path));
    }

    [Fact]
    public async Task AWaitOutlastsAnOutageUntilItsOwnDeadline()
    {
        int failures = 4;
        using var servers = new FakeServers(_ =>
            failures-- > 0
                ? FakeServers.Json(503, """{"code":"no_leader","retryAfterMs":60000}""")
                : Job("'state':'succeeded','result':7")
        );
        using RaftQueueClient client = servers.Client(retryFor: TimeSpan.Zero);
        Assert.Equal(7, await client.WaitForResultAsync<int>("a"));
        failures = int.MaxValue;
        await Assert.ThrowsAsync<RaftQueueException>(() => client.WaitForResultAsync<int>("a", TimeSpan.FromMilliseconds(50)));
    }

    [Theory]
    [InlineData(@"'state':'dead','error':'Declined: No funds\r\n   at Shop.Pay()'", true, "is dead: Declined: No funds")]
    [InlineData("'state':'dead','reason':'attempts','error':'No funds'", true, "is dead: No funds")]
    [InlineData("'state':'dead','reason':'expired'", true, "is dead: expired")]
    [InlineData("'state':'cancelled','reason':'nacked','movedTo':{'queue':'d','id':'b'}", true, "is dead: nacked")]
    [InlineData("'state':'cancelled','movedTo':{'queue':'d','id':'b'}", false, "was moved to the queue d as job b.")]
    [InlineData("'state':'cancelled'", false, "was cancelled.")]
    public async Task AJobThatDidNotSucceedThrows(string fields, bool hasFailed, string message)
    {
        JobFailedException error = await Assert.ThrowsAsync<JobFailedException>(() => WaitAsync<int>(Job(fields)));
        Assert.Equal((hasFailed, "Job a " + message), (error.Job.HasFailed, error.Message));
    }

    [Fact]
    public async Task AnUnavailableResultIsNotMistakenForNull()
    {
        RaftQueueException deleted = await Assert.ThrowsAsync<RaftQueueException>(() =>
            WaitAsync<string>(FakeServers.Problem(404, "job_not_found"))
        );
        RaftQueueException hidden = await Assert.ThrowsAsync<RaftQueueException>(() =>
            WaitAsync<string>(Job("'state':'succeeded','payloadHidden':true"))
        );
        Assert.Equal(("job_not_found", "forbidden"), (deleted.Code, hidden.Code));
        Assert.Null(await WaitAsync<int?>(Job("'state':'succeeded'")));
        await Assert.ThrowsAsync<JsonException>(() => WaitAsync<int>(Job("'state':'succeeded'")));
    }

    [Fact]
    public async Task ATimeoutOrATokenEndsTheWait()
    {
        using var servers = new FakeServers(request => request.Uri.Query == "" ? Job("'state':'ready'") : FakeServers.Silence);
        using RaftQueueClient client = servers.Client();
        await Assert.ThrowsAsync<TimeoutException>(() => client.WaitForResultAsync<int>("a", TimeSpan.Zero));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => client.WaitForJobAsync("a", TimeSpan.FromSeconds(-1)));

        using var cancellation = new CancellationTokenSource();
        Task waiting = client.WaitForResultAsync<int>("a", cancellation.Token);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
    }

    [Fact]
    public async Task ResultsUseTheClientsSerializerContext()
    {
        using var servers = new FakeServers(_ => Job("'state':'succeeded','result':{'total_cents':7}"));
        using var client = new RaftQueueClient(
            new RaftQueueClientOptions
            {
                Servers = [FakeServers.First],
                HttpMessageHandler = servers,
                JsonSerializerOptions = SnakeCase.Default.Options,
            }
        );
        await Assert.ThrowsAsync<NotSupportedException>(() => client.WaitForResultAsync<Guid>("a"));
        await client.CompleteAsync("a", new Receipt(7));
        Assert.Equal("""{"result":{"total_cents":7}}""", Assert.Single(servers.Requests).Body);
        Assert.Equal(new Receipt(7), await client.WaitForResultAsync<Receipt>("a"));
        Assert.Equal("""{"total_cents":7}""", (await client.WaitForResultAsync<JsonText>("a")).Text);
    }

    private static HttpResponseMessage Job(string fields) =>
        FakeServers.Json(200, $"{{'id':'a','queue':'q',{fields}}}".Replace('\'', '"'));

    private static async Task<T> WaitAsync<T>(HttpResponseMessage response)
    {
        using var servers = new FakeServers(_ => response);
        using RaftQueueClient client = servers.Client();
        return await client.WaitForResultAsync<T>("a");
    }

    private sealed record Receipt(int TotalCents);

    [JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
    [JsonSerializable(typeof(Receipt))]
    private sealed partial class SnakeCase : JsonSerializerContext;
}
