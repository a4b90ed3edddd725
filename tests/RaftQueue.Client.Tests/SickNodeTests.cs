using System.IO.Pipelines;

namespace RaftQueue.Client.Tests;

/// <summary>Tests the reactions to a sick node that the conformance suite does not cover.</summary>
public sealed class SickNodeTests
{
    private const string Enqueued = """{"id":"a1","state":"ready"}""";

    [Fact]
    [Trait("Category", "Long")]
    public async Task TheRetryPeriodStartsWithTheFirstFailure()
    {
        var retryFor = TimeSpan.FromSeconds(2);
        int calls = 0;
        var servers = new FakeServers(_ =>
        {
            if (++calls > 1)
                return FakeServers.Json(201, Enqueued);
            Thread.Sleep(retryFor);
            return FakeServers.Problem(504, "outcome_unknown");
        });
        using RaftQueueClient client = servers.Client(retryFor);
        Assert.Equal("a1", (await client.EnqueueAsync("q", new NewJob())).Id);
    }

    [Fact]
    public async Task ASecondServerIsTriedWithoutWaitingForTheFirstOnesRetryAfter()
    {
        int calls = 0;
        var servers = new FakeServers(_ =>
            ++calls > 1
                ? FakeServers.Json(201, Enqueued)
                : FakeServers.Json(503, """{"code":"overloaded","retryAfterMs":3600000}""")
        );
        using RaftQueueClient client = servers.Client();
        Assert.Equal("a1", (await client.EnqueueAsync("q", new NewJob())).Id);
    }

    [Theory]
    [InlineData(503, "no_leader", 20)]
    [InlineData(504, "outcome_unknown", 0)]
    public async Task EachServerIsTriedOnceIfTheRetryPeriodAllowsNoDelay(int status, string code, int retrySeconds)
    {
        var servers = new FakeServers(_ => FakeServers.Json(status, $$"""{"code":"{{code}}","retryAfterMs":3600000}"""));
        using RaftQueueClient client = servers.Client(TimeSpan.FromSeconds(retrySeconds));
        await Assert.ThrowsAsync<RaftQueueException>(() => client.EnqueueAsync("q", new NewJob()));
        Assert.Equal(2, servers.Requests.Count);
    }

    [Fact]
    public async Task TheFirstAttemptOfAPollIgnoresAGrownTimeout()
    {
        var timeout = new GrowingTimeout(TimeSpan.FromMilliseconds(100), TimeSpan.FromDays(1));
        timeout.Record(TimeSpan.FromHours(1));
        int calls = 0;
        var servers = new FakeServers(_ => ++calls > 1 ? FakeServers.Json(200, "{}") : FakeServers.Silence);
        using var api = new ApiClient(servers.Options(), timeout);
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        await api.SendAsync(new ApiRequest(HttpMethod.Post, "v1/leases") { IsNewPoll = true }, patience.Token);
        Assert.Equal(2, calls);
    }

    [Fact]
    public async Task AWorkerKeepsItsLeaseKeyUntilItKnowsTheOutcome()
    {
        int calls = 0;
        var servers = new FakeServers(_ =>
            ++calls switch
            {
                1 => FakeServers.Problem(504, "outcome_unknown"),
                <= 4 => FakeServers.Problem(503, "no_leader"),
                _ => FakeServers.Json(200, """{"jobs":[]}"""),
            }
        );
        using RaftQueueClient client = servers.Client(retryFor: TimeSpan.Zero);
        using var stop = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var worker = new Worker(client, new WorkerOptions { Queues = ["q"], Concurrency = 1 }, (_, _) =>
            throw new InvalidOperationException()
        );
        Task running = Task.Run(() => worker.RunAsync(stop.Token));
        while (Volatile.Read(ref calls) < 6)
            await Task.Delay(10, stop.Token);
        await stop.CancelAsync();
        await running;
        Assert.Equal(5, servers.Requests.Count(request => request.Key == servers.Requests.First().Key));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AnEventStreamLeavesAnUnreadyServerButATokenCreationStays()
    {
        string? sick = null;
        var stalled = new Pipe();
        await stalled.Writer.WriteAsync("id: 7\n\n"u8.ToArray());
        var servers = new FakeServers(request =>
            (sick ??= request.Uri.Host) != request.Uri.Host ? FakeServers.Json(200, "id: 8\nevent: gap\ndata: {}\n\n")
            : request.Method == "POST" ? FakeServers.Silence
            : new HttpResponseMessage { Content = new StreamContent(stalled.Reader.AsStream()) }
        )
        {
            Readiness = request => FakeServers.Json(request.Uri.Host == sick ? 503 : 200, "{}"),
        };
        using var client = new RaftQueueClient(servers.Options() with { RequestTimeout = TimeSpan.FromDays(1) });
        using var cancellation = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        Task creation = client.Administration.CreateTokenAsync(
            new NewToken("billing", [TokenRole.Work], ["*"]),
            cancellation.Token
        );

        Assert.Equal("8", (await client.Administration.WatchJobsAsync(cancellationToken: cancellation.Token).FirstAsync()).Id);
        Assert.Equal([null, null, "7"], servers.Requests.Select(request => request.After));
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => creation);
    }
}
