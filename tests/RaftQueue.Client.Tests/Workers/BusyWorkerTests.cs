using System.Collections.Concurrent;

namespace RaftQueue.Client.Tests;

/// <summary>
/// Checks that a worker that is running its maximum number of jobs reports a finished job as part of its next lease request.
/// </summary>
public sealed class BusyWorkerTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task OneRequestFinishesAJobAndLeasesTheNext()
    {
        var queue = new FakeQueue("1", "2", "3");
        var steps = new ConcurrentQueue<string>();
        await RunAsync(queue, steps);
        Assert.Equal(3, queue.Calls("ack").Count);
        Assert.DoesNotContain(queue.Servers.Requests, request => request.Path == "/v1/leases/ack");
        Assert.All(queue.Servers.Requests.Where(IsFinishing), request =>
            Assert.Contains("\"waitMs\":0", request.Body, StringComparison.Ordinal)
        );
        // The server must have each ack before the next job begins. OnFinished may run on the thread of the earlier handler.
        ILookup<bool, string> byIsBegin = steps.ToLookup(step => step.StartsWith("begin", StringComparison.Ordinal));
        Assert.Equal(["begin 1 after 0 acks", "begin 2 after 1 acks", "begin 3 after 2 acks"], byIsBegin[true]);
        Assert.Equal(["Ok 1", "Ok 2", "Ok 3"], byIsBegin[false].Order(StringComparer.Ordinal));
    }

    /// <summary>
    /// An overloaded node may reject a request that both finishes a job and leases new ones, while it still accepts plain acks.
    /// The worker must then ack the job separately.
    /// </summary>
    [Fact]
    public async Task IfTheCombinedRequestIsRejectedTheJobIsAckedSeparately()
    {
        var queue = new FakeQueue("1", "2");
        queue.Before = request => IsFinishing(request) ? FakeServers.Problem(503, "overloaded") : null;
        await RunAsync(queue, new());
        Assert.Equal(2, queue.Servers.Requests.Count(request => request.Path == "/v1/leases/ack"));
        Assert.Equal(2, queue.Servers.Requests.Count(IsFinishing));
    }

    /// <summary>
    /// The server rejects the first job's result, so reporting that job takes several requests. A second job that completes in
    /// the meantime must be reported too.
    /// </summary>
    [Fact]
    public async Task AJobThatCompletesWhileAnotherIsBeingReportedIsFinishedToo()
    {
        var queue = new FakeQueue("1", "2", "3") { RejectsResults = true };
        int rejections = 30;
        queue.Before = request =>
            request.Path == "/v1/leases/nack" && Interlocked.Decrement(ref rejections) >= 0
                ? FakeServers.Problem(503, "overloaded")
                : null;
        using RaftQueueClient client = queue.Servers.Client();
        var options = new WorkerOptions
        {
            Queues = ["q"],
            Concurrency = 1,
            StopWhenEmpty = true,
        };
        await new Worker(client, options, (run, _) =>
            Task.FromResult(run.Job.Payload?.Text == "1" ? JobOutcome.Done(JsonText.Parse("1")) : JobOutcome.Done())
        )
            .RunAsync(CancellationToken.None)
            .WaitAsync(TestTimeout);
        Assert.Equal((2, 1), (queue.Calls("ack").Count, queue.Calls("nack").Count));
    }

    /// <summary>
    /// A worker must retry a lease request whose response was lost. The server may have leased a job to it, and only a retry with
    /// the same idempotency key returns that job.
    /// </summary>
    [Fact]
    public async Task ARequestWithALostResponseIsRetried()
    {
        var queue = new FakeQueue("1", "2");
        int lost = 0;
        queue.Before = request =>
            IsFinishing(request) && Interlocked.Increment(ref lost) == 1 ? throw new IOException("cut off") : null;
        await RunAsync(queue, new());
        FakeRequest[] requests = [.. queue.Servers.Requests.Where(IsFinishing).Take(2)];
        Assert.NotNull(requests[0].Key);
        Assert.Equal((requests[0].Key, requests[0].Body), (requests[1].Key, requests[1].Body));
        // On a busy machine, the first job's outcome can be sent alone, and the lost request then has the second's.
        string token = requests[0].Body.Contains("\"t1\"", StringComparison.Ordinal) ? "\"t1\"" : "\"t2\"";
        Assert.DoesNotContain(queue.Servers.Requests, request =>
            request.Path == "/v1/leases/ack" && request.Body.Contains(token, StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task AWorkerThatWaitsForJobsAcksImmediately()
    {
        var queue = new FakeQueue("1");
        using var stop = new CancellationTokenSource();
        int leases = 0;
        queue.Before = request =>
            request.Path == "/v1/leases" && Interlocked.Increment(ref leases) == 2 ? FakeServers.Silence : null;
        using RaftQueueClient client = queue.Servers.Client();
        var options = new WorkerOptions
        {
            Queues = ["q"],
            Concurrency = 2,
            OnFinished = (_, _, _) => stop.Cancel(),
        };
        await new Worker(client, options, async (_, cancellationToken) =>
        {
            while (Volatile.Read(ref leases) < 2)
                await Task.Delay(5, cancellationToken);
            return JobOutcome.Done();
        }).RunAsync(stop.Token).WaitAsync(TestTimeout);
        Assert.Single(queue.Servers.Requests, request => request.Path == "/v1/leases/ack");
    }

    private static bool IsFinishing(FakeRequest request) =>
        request.Path == "/v1/leases" && request.Body.Contains("\"finish\"", StringComparison.Ordinal);

    private static async Task RunAsync(FakeQueue queue, ConcurrentQueue<string> steps)
    {
        using RaftQueueClient client = queue.Servers.Client();
        var options = new WorkerOptions
        {
            Queues = ["q"],
            Concurrency = 1,
            StopWhenEmpty = true,
            OnFinished = (run, _, result) => steps.Enqueue($"{result.Status} {run.Job.Payload}"),
        };
        await new Worker(client, options, (run, _) =>
        {
            steps.Enqueue($"begin {run.Job.Payload} after {queue.Calls("ack").Count} acks");
            return Task.FromResult(JobOutcome.Done());
        }).RunAsync(CancellationToken.None).WaitAsync(TestTimeout);
    }
}
