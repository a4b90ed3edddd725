using RaftQueue.TestKit;

namespace RaftQueue.Client.Tests;

public sealed class RequestSlotsTests
{
    private const string Enqueued = """{"id":"1","queue":"q","state":"ready"}""";

    [Fact]
    public async Task FurtherCallsWaitInOrderButOutcomesDoNot()
    {
        using var servers = new FakeServers(request =>
            request.Path == "/v1/leases/ack" ? FakeServers.Json(200, """{"results":[{"token":"token","status":"ok"}]}""")
            : request.Path.Contains("/held/", StringComparison.Ordinal) ? FakeServers.Silence
            : FakeServers.Json(201, Enqueued)
        );
        using RaftQueueClient client = Connect(servers, TimeSpan.FromHours(1));
        using CancellationTokenSource first = new(),
            others = new(),
            impatient = new();
        Task[] held = [.. Enqueue(client, "held", 1, first.Token), .. Enqueue(client, "held", 31, others.Token)];
        Task cancelled = Enqueue(client, "cancelled", 1, impatient.Token)[0];
        Task[] waiting = Enqueue(client, "q", 50, CancellationToken.None);
        await client.Leases.AckAsync(new Ack("token"));
        await impatient.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        Assert.Equal(33, servers.Requests.Count);

        await first.CancelAsync();
        await Task.WhenAll(waiting);
        Assert.Equal(Enumerable.Range(0, 50).Select(i => $"{i}"), servers.Requests.Skip(33).Select(request => request.Key));
        await others.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(held));
    }

    [Fact]
    public async Task OnlyCallsThatWereNeverSentFailDefinitely()
    {
        using var servers = new FakeServers(_ => FakeServers.Silence);
        using RaftQueueClient client = Connect(servers, TimeSpan.FromMilliseconds(300));
        RaftQueueException[] errors = await Task.WhenAll(
            Enqueue(client, "q", 300, CancellationToken.None).Select(call => Assert.ThrowsAsync<RaftQueueException>(() => call))
        );
        string[] failed = [.. errors.Index().Where(each => !each.Item.IsOutcomeUnknown).Select(each => $"{each.Index}")];
        Assert.NotEmpty(failed);
        Assert.DoesNotContain(servers.Requests, request => failed.Contains(request.Key));
    }

    [Fact]
    public async Task CallsThatWaitForCapacityDoNotBlockOtherQueues()
    {
        using var servers = new FakeServers(request =>
            request.Path switch
            {
                "/v1/queues/full/jobs" => FakeServers.Silence,
                "/v1/queues/full/jobs?waitMs=0" => FakeServers.Problem(429, "queue_full"),
                _ => FakeServers.Json(201, Enqueued),
            }
        );
        using RaftQueueClient client = Connect(servers, TimeSpan.FromHours(1));
        using var cancellation = new CancellationTokenSource();
        Task[] held = Enqueue(client, "full", 100, cancellation.Token);
        await Eventually.TrueAsync(() => servers.Requests.Count(request => request.Uri.Query.Length == 0) == 100);
        await Enqueue(client, "q", 1, CancellationToken.None)[0];
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(held));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task WaitingCallsLeaveASilentNodeWithoutBeingSentToIt()
    {
        string? silent = null;
        using var servers = new FakeServers(request =>
            (silent ??= request.Uri.Host) == request.Uri.Host ? FakeServers.Silence : FakeServers.Json(201, Enqueued)
        )
        {
            Readiness = request => FakeServers.Json(request.Uri.Host == silent ? 503 : 200, "{}"),
        };
        using RaftQueueClient client = servers.Client();
        await Task.WhenAll(Enqueue(client, "q", 200, CancellationToken.None));
        Assert.Equal(32, servers.Requests.Count(request => request.Uri.Host == silent));
    }

    private static RaftQueueClient Connect(FakeServers servers, TimeSpan timeout) =>
        new(
            new RaftQueueClientOptions
            {
                Servers = [FakeServers.First],
                HttpMessageHandler = servers,
                RequestTimeout = timeout,
                MaxRetryDuration = TimeSpan.Zero,
            }
        );

    private static Task[] Enqueue(RaftQueueClient client, string queue, int count, CancellationToken cancellationToken) =>
        [
            .. Enumerable
                .Range(0, count)
                .Select(i => client.EnqueueAsync(queue, i, new EnqueueOptions { IdempotencyKey = $"{i}" }, cancellationToken)),
        ];
}
