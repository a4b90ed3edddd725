using System.Collections.Concurrent;
using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Tests the client when the server postpones an ack because its follow-up jobs exceed a quota.</summary>
public sealed class WorkerQuotaTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);

    private readonly ConcurrentQueue<RaftQueueException> _errors = new();
    private readonly FakeQueue _queue = new("1", "2", "3") { RemainingMs = 300, PostponesFollowUps = true };

    [Fact]
    public async Task APostponedAckDoesNotDelayTheOthersOfItsRequest()
    {
        using RaftQueueClient client = _queue.Servers.Client();
        IReadOnlyList<LeaseResult> results = await client.Leases.AckAsync([
            new Ack("a") { Then = [new NewJob { Queue = "full" }] },
            new Ack("b"),
        ]);
        Assert.Equal([LeaseStatus.NotApplied, LeaseStatus.Ok], results.Select(result => result.Status));
        Assert.Equal(("quota_exceeded", TimeSpan.FromMilliseconds(60)), (results[0].Code, results[0].RetryAfter));
        Assert.Single(_queue.Servers.Requests);
    }

    [Fact]
    public async Task TheWorkerKeepsTheLeasesAndLeavesOutTheBlockedQueue()
    {
        using RaftQueueClient client = _queue.Servers.Client();
        using var stop = new CancellationTokenSource();
        Task running = CreateWorker(client, "q=2", "other=1").RunAsync(stop.Token);
        await UntilAsync(() => _queue.Postponed > 10 && _queue.Calls("extend").Count > 0 && LeasesOnlyFromOtherQueue());
        Assert.Empty(_queue.Calls("ack"));
        RaftQueueException warning = Assert.Single(_errors);
        Assert.Equal("quota_exceeded", warning.Code);
        Assert.EndsWith("The quota is full.", warning.Message, StringComparison.Ordinal);

        _queue.PostponesFollowUps = false;
        await UntilAsync(() => _queue.Calls("ack").Count == 3 && !LeasesOnlyFromOtherQueue());
        await stop.CancelAsync();
        await running.WaitAsync(TestTimeout);
    }

    [Fact]
    public async Task AnAbortedWorkerReleasesTheWaitingJobs()
    {
        using RaftQueueClient client = _queue.Servers.Client();
        using var abort = new CancellationTokenSource();
        Task running = CreateWorker(client, "q").RunAsync(CancellationToken.None, abort.Token);
        await UntilAsync(() => _queue.Postponed > 10);
        await abort.CancelAsync();
        await running.WaitAsync(TestTimeout);

        // The first ack travels with the request that leases the second job. The third job is never leased.
        Assert.Equal((1, 2), (_queue.Ready, _queue.Calls("release").Count));
        Assert.All(_queue.Calls("release"), release => Assert.True(release.GetProperty("started").GetBoolean()));
    }

    [Fact]
    public async Task AWaitingJobCanBeCancelled()
    {
        using RaftQueueClient client = _queue.Servers.Client();
        using var abort = new CancellationTokenSource();
        Task running = CreateWorker(client, "q").RunAsync(CancellationToken.None, abort.Token);
        await UntilAsync(() => _queue.Postponed > 4);
        _queue.ExtendReply = """{"token":"TOKEN","status":"ok","remainingMs":300,"cancelRequested":true}""";
        await UntilAsync(() => _queue.Calls("nack").Count == 3);
        Assert.All(_queue.Calls("nack"), nack => Assert.Equal("cancelled", nack.GetProperty("error").GetString()));
        await abort.CancelAsync();
        await running.WaitAsync(TestTimeout);
    }

    private static async Task UntilAsync(Func<bool> condition)
    {
        using var timeout = new CancellationTokenSource(TestTimeout);
        while (!condition())
            await Task.Delay(10, timeout.Token);
    }

    private bool LeasesOnlyFromOtherQueue()
    {
        FakeRequest lease = _queue.Servers.Requests.Last(request => request.Path == "/v1/leases");
        using var body = JsonDocument.Parse(lease.Body);
        return body.RootElement.GetProperty("queues").GetRawText() == """[{"name":"other","weight":1}]""";
    }

    private Worker CreateWorker(RaftQueueClient client, params string[] queues)
    {
        var options = new WorkerOptions
        {
            Queues = queues,
            Concurrency = 1,
            MaxPrefetch = 0,
            OnError = _errors.Enqueue,
        };
        int started = 0;
        return new Worker(client, options, async (run, _) =>
        {
            // The worker handles a postponement concurrently with the next job, and has done so when it reports the warning.
            if (++started > 1)
                await UntilAsync(() => !_errors.IsEmpty);
            run.Then("full", new NewJob());
            return JobOutcome.Done();
        });
    }
}
