using System.IO.Pipelines;

namespace RaftQueue.Client.Tests;

/// <summary>Tests the reactions to a sick node that the conformance suite does not cover.</summary>
public sealed class SickNodeTests
{
    private const string Enqueued = """{"id":"a1","state":"ready"}""";

    [Fact]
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

    [Fact]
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
        Task creation = client.CreateTokenAsync(new NewToken("billing", [TokenRole.Work], ["*"]), cancellation.Token);

        Assert.Equal("8", (await client.WatchAsync(cancellationToken: cancellation.Token).FirstAsync()).Id);
        Assert.Equal([null, null, "7"], servers.Requests.Select(request => request.After));
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => creation);
    }
}
