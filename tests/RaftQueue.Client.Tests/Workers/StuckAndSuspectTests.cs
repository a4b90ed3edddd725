using System.Threading.Channels;

namespace RaftQueue.Client.Tests;

/// <summary>Tests handlers that ignore their cancellation, and jobs that may have crashed earlier processes.</summary>
public sealed class StuckAndSuspectTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    [Trait("Category", "Long")]
    public async Task AHandlerThatIgnoresALostLeaseIsStuckUntilItEnds()
    {
        var queue = new FakeQueue("1");
        using RaftQueueClient client = queue.Servers.Client();
        var codes = Channel.CreateUnbounded<string>();
        var held = new TaskCompletionSource<JobOutcome>();
        var options = new WorkerOptions
        {
            Queues = ["q"],
            MaxJobs = 1,
            ExtendInterval = TimeSpan.FromMilliseconds(20),
            OnError = error => codes.Writer.TryWrite(error.Code),
        };
        var worker = new Worker(client, options, async (_, _) =>
        {
            queue.ExtendReply = """{"token":"TOKEN","status":"lease_lost"}""";
            return await held.Task;
        });
        Task running = worker.RunAsync(CancellationToken.None);
        Assert.Equal("handler_stuck", await codes.Reader.ReadAsync().AsTask().WaitAsync(Patience));
        Assert.Equal("job1", Assert.Single(worker.StuckJobs).Id);

        held.SetResult(JobOutcome.Done());
        await running.WaitAsync(Patience);
        Assert.Equal("handler_ended", await codes.Reader.ReadAsync().AsTask().WaitAsync(Patience));
        Assert.Empty(worker.StuckJobs);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AStepThatIgnoresItsTimeoutIsStuckUntilItEnds()
    {
        var queue = new FakeQueue("1");
        using RaftQueueClient client = queue.Servers.Client();
        var codes = Channel.CreateUnbounded<string>();
        var held = new TaskCompletionSource();
        var options = new WorkerOptions
        {
            Queues = ["q"],
            MaxJobs = 1,
            OnError = error => codes.Writer.TryWrite(error.Code),
        };
        StepException? received = null;
        var worker = new Worker(client, options, async (job, _) =>
        {
            var limits = new StepOptions { Timeout = TimeSpan.FromMilliseconds(1), MaxAttempts = 1 };
            received = await Assert.ThrowsAsync<StepException>(() => job.StepAsync("deaf", _ => held.Task, limits));
            return JobOutcome.Done();
        });
        Task running = worker.RunAsync(CancellationToken.None);
        Assert.Equal("handler_stuck", await codes.Reader.ReadAsync().AsTask().WaitAsync(Patience));
        Assert.Equal("job1", Assert.Single(worker.StuckJobs).Id);
        using var patience = new CancellationTokenSource(Patience);
        while (!queue.Calls("extend").Any(extend => extend.GetRawText().Contains("deaf", StringComparison.Ordinal)))
            await Task.Delay(20, patience.Token);
        Assert.Null(received);

        held.SetResult();
        await running.WaitAsync(Patience);
        Assert.Equal(nameof(TimeoutException), received?.ErrorType);
        Assert.Empty(worker.StuckJobs);
    }

    [Fact]
    public async Task TheFinalErrorOfAnUnawaitedStepIsReported()
    {
        var queue = new FakeQueue("1");
        using RaftQueueClient client = queue.Servers.Client();
        List<RaftQueueException> errors = [];
        var options = new WorkerOptions
        {
            Queues = ["q"],
            MaxJobs = 1,
            OnError = errors.Add,
        };
        var worker = new Worker(client, options, async (job, cancellationToken) =>
        {
            _ = job.StepAsync("mail", () => Task.FromException(new PermanentFailureException("down")));
            await job.StepAsync("quick", () => Task.CompletedTask);
            return JobOutcome.Done();
        });
        await worker.RunAsync(CancellationToken.None).WaitAsync(Patience);
        Assert.Single(queue.Calls("ack"));
        Assert.Matches("\"mail\" failed permanently.*down", Assert.Single(errors).Message);
    }

    [Theory]
    [InlineData("expired expired running", 2)]
    [InlineData("expired released expired released running", 2)]
    [InlineData("expired failed running", 0)]
    [InlineData("failed expired running", 0)]
    public async Task OtherSuspectsAreReleasedBeforeOneStarts(string outcomes, int expectedReleases)
    {
        var queue = new FakeQueue("1", "2", "3") { Attempt = 3, AttemptOutcomes = outcomes.Split(' ') };
        using RaftQueueClient client = queue.Servers.Client();
        var options = new WorkerOptions
        {
            Queues = ["q"],
            Concurrency = 3,
            StopWhenEmpty = true,
        };
        int releasesAtStart = -1;
        var worker = new Worker(client, options, (_, _) =>
        {
            releasesAtStart = queue.Calls("release").Count;
            return Task.FromResult(JobOutcome.Done());
        });
        await worker.RunAsync(CancellationToken.None).WaitAsync(Patience);
        Assert.Equal((expectedReleases, 3 - expectedReleases), (releasesAtStart, queue.Calls("ack").Count));
        Assert.All(queue.Calls("release"), release => Assert.InRange(release.GetProperty("delayMs").GetInt32(), 1000, 2000));
    }
}
