using RaftQueue.Faktory.Tests.Support;

namespace RaftQueue.Server.Tests.Access;

/// <summary>Tests anonymous requests that are waiting on a node without an AdminToken when the first token is created.</summary>
[Trait("Category", "Long")]
public sealed class AnonymousWaitTests : IAsyncLifetime, IAsyncDisposable
{
    // Longer than the tests wait for a response, so that a wait cannot end by itself.
    private const int WaitMs = 600_000;
    private const string Remedy = "This node has no AdminToken";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly SecuredCluster _cluster = new(nodes: 3);

    private ApiClient Anonymous => _cluster.AdminAt(3).As(null);

    public async Task InitializeAsync()
    {
        _cluster.Settings["Limits:WaitMs"] = $"{WaitMs}";
        await _cluster.InitializeAsync();
        await _cluster.StopAsync(3);
        _cluster.Settings["AdminToken"] = null;
        await _cluster.StartAsync(3);
        Assert.Equal(200, (await Anonymous.RepeatAsync("GET /v1/queues")).Status);
    }

    public Task DisposeAsync() => _cluster.DisposeAsync();

    ValueTask IAsyncDisposable.DisposeAsync() => new(DisposeAsync());

    [Theory]
    [InlineData("http")]
    [InlineData("key")]
    [InlineData("sqs")]
    [InlineData("faktory")]
    public async Task APollGetsNoJobAfterTheFirstToken(string kind)
    {
        Task<string?> poll = PollAsync(kind);
        await Eventually.TrueAsync(async () =>
            poll.IsCompleted || (await _cluster.Admin.RepeatAsync("GET /v1/leases/waiting")).Json["workers"]!.AsArray().Count > 0
        );

        await CreateTokenAsync();
        string job = await EnqueueAsync("mail");

        Assert.Contains(Remedy, await poll.WaitAsync(Timeout), StringComparison.Ordinal);
        Reply leased = await _cluster.Admin.RepeatAsync("POST /v1/leases", """{"queues":["mail"],"waitMs":20000}""");
        Assert.Equal((job, 1), ((string)leased.Json["jobs"]![0]!["id"]!, (int)leased.Json["jobs"]![0]!["attempt"]!));
    }

    [Fact]
    public async Task TheFirstTokenEndsEveryWait()
    {
        await _cluster.Admin.RepeatAsync("PATCH /v1/queues/full", """{"maxJobs":1,"onFull":"wait"}""");
        string job = await EnqueueAsync("full");
        await Anonymous.RepeatAsync($"GET /v1/jobs/{job}");
        Task<Reply>[] waits =
        [
            Anonymous.SendAsync("POST /v1/leases", $$"""{"queues":["mail","a","b"],"waitMs":{{WaitMs}}}"""),
            Anonymous.SqsAsync("ReceiveMessage", $$"""{"QueueUrl":"mail","WaitTimeSeconds":{{WaitMs / 1000}}}"""),
            Anonymous.SendAsync($"GET /v1/jobs/{job}?waitMs={WaitMs}"),
            Anonymous.SendAsync($"POST /v1/queues/full/jobs?waitMs={WaitMs}", "{}"),
        ];
        await Eventually.TrueAsync(() => _cluster.HostOf(3).Server.LongPolls.Usage.Used == waits.Length);

        await CreateTokenAsync();

        Reply[] replies = await Task.WhenAll(waits).WaitAsync(Timeout);
        Assert.All(replies, static reply => Assert.Contains(Remedy, reply.Text, StringComparison.Ordinal));
    }

    private async Task CreateTokenAsync()
    {
        await _cluster.Admin.RepeatAsync("POST /v1/tokens", ApiClient.TokenBody("web", "read"));
        await Eventually.TrueAsync(() => _cluster.HostOf(3).Node.AccessTokens.Tokens.Count > 0);
    }

    private async Task<string> EnqueueAsync(string queue) =>
        (string)(await _cluster.Admin.RepeatAsync($"POST /v1/queues/{queue}/jobs", "{}")).Json["id"]!;

    private async Task<string?> PollAsync(string kind)
    {
        if (kind == "sqs")
            return (await Anonymous.SqsAsync("ReceiveMessage", """{"QueueUrl":"mail","WaitTimeSeconds":600}""")).Text;
        if (kind == "faktory")
        {
            // A FETCH waits for only two seconds.
            using FaktoryClient faktory = await Anonymous.ConnectAsync();
            string? response;
            do response = await faktory.RequestAsync("FETCH mail");
            while (response == "$-1");
            return response;
        }

        (string, string)[] headers = kind == "key" ? [("Idempotency-Key", "poll")] : [];
        return (await Anonymous.SendAsync("POST /v1/leases", $$"""{"queues":["mail"],"waitMs":{{WaitMs}}}""", headers)).Text;
    }
}
