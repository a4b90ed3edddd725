using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;
using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Tests steps, cursors and waits when the worker stops or the cluster refuses a request.</summary>
public sealed class ResumingWorkerTests : IDisposable
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);

    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _abort = new();
    private readonly ConcurrentQueue<JobOutcome> _outcomes = new();
    private FakeQueue _queue = new("1") { RemainingMs = 600_000 };
    private TimeSpan _progressInterval = TimeSpan.FromHours(1);

    public void Dispose()
    {
        _stop.Dispose();
        _abort.Dispose();
    }

    [Fact]
    public async Task AStoppingWorkerStoresTheStepInProgressAndBeginsNoOther()
    {
        var gate = new TaskCompletionSource<int>();
        await RunAsync(async run =>
        {
            _ = run.StepAsync("running", () => gate.Task);
            await _stop.CancelAsync();
            await Assert.ThrowsAsync<JobInterruptedException>(() => run.StepAsync("next", () => throw new IOException()));

            // The step ends only after the handler has, which also ignores the interruption.
            _ = Task.Delay(50).ContinueWith(_ => gate.SetResult(7), TaskScheduler.Default);
        });
        Assert.Equal("""{"steps":{"running":7}}""", StateOf(Assert.Single(_queue.Calls("extend"))));
        Assert.True(Assert.Single(_queue.Calls("release")).GetProperty("started").GetBoolean());
        Assert.True(Assert.Single(_outcomes).IsRelease);
    }

    [Fact]
    public async Task AFailureWaitsForTheStepInProgress()
    {
        var gate = new TaskCompletionSource<int>();
        await RunAsync(run =>
        {
            _ = run.StepAsync("running", () => gate.Task);
            _ = Task.Delay(200).ContinueWith(_ => gate.SetResult(7), TaskScheduler.Default);
            throw new IOException("own error");
        });
        Assert.Equal("""{"steps":{"running":7}}""", StateOf(Assert.Single(_queue.Calls("extend"))));
        Assert.Contains("own error", Assert.Single(_queue.Calls("nack")).GetRawText(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AStepThatWasToldToStopIsNotStored(bool isAborted)
    {
        await RunAsync(run => run.StepAsync("partial", async () =>
            {
                JobCursor<int> cursor = run.Cursor("line", 0);
                cursor.Advance(1);
                await _stop.CancelAsync();
                if (isAborted)
                    await _abort.CancelAsync();
                else
                    Assert.Throws<JobInterruptedException>(() => cursor.Advance(1));
            }));
        Assert.Empty(_queue.Calls("extend"));
        Assert.Equal("""{"cursors":{"line":1}}""", StateOf(Assert.Single(_queue.Calls("release"))));
    }

    [Fact]
    public async Task AdvancingSendsNothingUntilTheWorkerStops()
    {
        await RunAsync(async run =>
        {
            for (JobCursor<int> cursor = run.Cursor("line", 0); cursor.Value < 2000; cursor.Advance(cursor.Value + 1))
            {
                if (cursor.Value == 999)
                    await _stop.CancelAsync();
            }
        });
        Assert.Empty(_queue.Calls("extend"));
        Assert.Equal("""{"cursors":{"line":1000}}""", StateOf(Assert.Single(_queue.Calls("release"))));
    }

    [Fact]
    public async Task TheKeeperSendsACursorOnceAndStepsHaveHigherNumbers()
    {
        _progressInterval = TimeSpan.FromMilliseconds(5);
        await RunAsync(async run =>
        {
            run.Cursor("line", 0).Advance(1);
            await UntilAsync(() => _queue.Calls("extend").Count > 0 && !run.State!.IsPending);
            await run.StepAsync("a", () => Task.CompletedTask);
        });
        (long, string)[] writes =
        [
            .. _queue
                .Calls("extend")
                .Where(extend => extend.TryGetProperty("resumeSequence", out _))
                .Select(extend => (extend.GetProperty("resumeSequence").GetInt64(), ContentOf(extend))),
        ];
        const string Patch = """[{"op":"add","path":"/steps","value":{}},{"op":"add","path":"/steps/a","value":null}]""";
        Assert.Equal([(1, """{"cursors":{"line":1}}"""), (2, Patch)], writes.Distinct());

        static string ContentOf(JsonElement extend) =>
            extend.TryGetProperty("resumePatch", out JsonElement patch) ? patch.GetRawText() : StateOf(extend);
    }

    [Fact]
    public async Task AFailureInALeaseRequestCarriesTheCursor()
    {
        await RunAsync(run =>
        {
            run.Cursor("line", 0).Advance(5);
            throw new IOException();
        });
        Assert.Equal("""{"cursors":{"line":5}}""", StateOf(Assert.Single(_queue.Calls("nack"))));
    }

    [Theory]
    [InlineData("false", false)]
    [InlineData("true", true)]
    public async Task ALostLeaseStopsTheHandlerUnlessItMayFinish(string mayFinish, bool continues)
    {
        _queue.ExtendReply = $$"""{"token":"TOKEN","status":"lease_lost","mayFinish":{{mayFinish}}}""";
        bool hasContinued = false;
        await RunAsync(async run =>
        {
            await run.StepAsync("a", () => Task.CompletedTask);
            hasContinued = true;
        });
        Assert.Equal((continues, continues), (hasContinued, _queue.Calls("ack").Count == 1));
        Assert.Empty(_queue.Calls("nack"));
    }

    [Fact]
    public async Task AStepOutlastsTheClientsRetries()
    {
        int rejections = 0;
        _queue.Before = request =>
            request.Path == "/v1/leases/extend" && rejections++ == 0 ? FakeServers.Problem(401, "unauthorized") : null;
        await RunAsync(run => run.StepAsync("a", () => Task.CompletedTask));
        Assert.Equal((1, 1), (_queue.Calls("extend").Count, _queue.Calls("ack").Count));
    }

    [Theory]
    [InlineData("step")]
    [InlineData("keeper")]
    [InlineData("outcome")]
    public async Task ARejectedStateDoesNotCostTheOutcome(string sender)
    {
        _progressInterval = sender == "keeper" ? TimeSpan.FromMilliseconds(5) : _progressInterval;
        _queue.Before = request =>
            request.Body.Contains("resumeState", StringComparison.Ordinal) ? FakeServers.Problem(409, "wrong_state") : null;
        await RunAsync(async run =>
        {
            JobCursor<int> cursor = run.Cursor("line", 0);
            cursor.Advance(1);
            if (sender == "step")
                await run.StepAsync("a", () => Task.CompletedTask);
            for (; sender == "keeper"; cursor.Advance(2))
                await Task.Delay(5);
            throw new IOException("own error");
        });
        string? error = Assert.Single(_queue.Calls("nack")).GetProperty("error").GetString();
        Assert.False(Assert.Single(_outcomes) is JobOutcome.Failure { Final: true });
        Assert.Contains(sender == "outcome" ? "own error" : "resume state was rejected", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, """{"cursors":{"c":1},"waits":{"w":{"first":0,"count":2,"digest":"5e85cc12e3102bfa"}}}""")]
    [InlineData(true, """{"cursors":{"c":1}}""")]
    public async Task AWaitThatExceedsAQuotaIsRepeatedUntilTheWorkerIsAborted(bool aborts, string state)
    {
        _queue.PostponesFollowUps = true;
        Task running = RunAsync(run =>
        {
            run.Cursor("c", 0).Advance(1);
            return run.WaitForJobsAsync("w", [1, 2]);
        });
        await UntilAsync(() => _queue.Postponed > 1);
        if (aborts)
            await _abort.CancelAsync();
        else
            _queue.PostponesFollowUps = false;
        await running;
        JsonElement release = Assert.Single(_queue.Calls("release"));
        Assert.Equal((state, !aborts), (StateOf(release), release.TryGetProperty("dependsOn", out _)));
    }

    [Theory]
    [InlineData(400, "invalid_request", true)]
    [InlineData(409, "wrong_state", false)]
    public async Task ACaughtRejectionFailsTheJobEvenIfTheKeeperIsAlsoRejected(int status, string code, bool isFinal)
    {
        _queue.Before = request => request.Path == "/v1/leases/extend" ? FakeServers.Problem(status, code) : null;
        await RunAsync(async run =>
        {
            AppDomain.CurrentDomain.FirstChanceException += RejectAgain;
            await Record.ExceptionAsync(() => run.StepAsync("a", () => Task.CompletedTask));
            AppDomain.CurrentDomain.FirstChanceException -= RejectAgain;

            // The keeper receives its own rejection while the step's is being thrown.
            void RejectAgain(object? sender, FirstChanceExceptionEventArgs thrown)
            {
                if (thrown.Exception == run.State?.Rejection)
                    run.State.Reject(new RaftQueueException(code, "keeper"));
            }
        });
        Assert.Equal(isFinal, Assert.IsType<JobOutcome.Failure>(Assert.Single(_outcomes)).Final);
    }

    [Fact]
    public async Task AnAbortedStepIsNotSkippedByAHandlerThatCatchesEverything()
    {
        await RunAsync(run => Record.ExceptionAsync(() => run.StepAsync("a", async () =>
                {
                    await _abort.CancelAsync();
                    _abort.Token.ThrowIfCancellationRequested();
                })));
        Assert.False(Assert.Single(_queue.Calls("release")).TryGetProperty("resumeState", out _));
    }

    [Theory]
    [InlineData(9_998, true)]
    [InlineData(9_999, false)]
    public async Task AWaitMustFitIntoTheJobsDependencies(int existing, bool fits)
    {
        using RaftQueueClient client = _queue.Servers.Client();
        JobInfo job = Assert.Single(await client.Leases.LeaseAsync(new LeaseRequest(["q"])));
        var worker = new Worker(client, new WorkerOptions { Queues = ["q"], Concurrency = 1 }, async (run, _) =>
        {
            await run.WaitForJobsAsync("w", [1, 2]);
            return JobOutcome.Done();
        });
        job = job with { Dependencies = [.. Enumerable.Repeat(new JobDependency("d"), existing)] };
        await worker.RunLeasedAsync(job, CancellationToken.None);
        Assert.True(Assert.Single(_queue.Calls(fits ? "release" : "nack")).TryGetProperty(fits ? "dependsOn" : "dead", out _));
    }

    [Fact]
    public async Task AnInterruptionReleasesTheOtherJobsOfABatch()
    {
        _queue = new FakeQueue("1", "2");
        using RaftQueueClient client = _queue.Servers.Client();
        var batch = new BatchHandlerOptions { MaxSize = 2, MaxWait = TestTimeout };
        var worker = new Worker(client, new WorkerOptions { Queues = ["q"], MaxJobs = 2 }, batch, async (runs, _) =>
        {
            await runs[0].WaitForEventAsync("w", "id");
            return [JobOutcome.Done(), JobOutcome.Done()];
        });
        await worker.RunAsync(CancellationToken.None).WaitAsync(TestTimeout);
        Assert.Equal([false, true], _queue.Calls("release").Select(item => item.TryGetProperty("dependsOn", out _)).Order());
    }

    private static string StateOf(JsonElement item) => item.GetProperty("resumeState").GetRawText();

    private static async Task UntilAsync(Func<bool> condition)
    {
        using var timeout = new CancellationTokenSource(TestTimeout);
        while (!condition())
            await Task.Delay(5, timeout.Token);
    }

    private async Task RunAsync(Func<RunningJob, Task> handle)
    {
        using RaftQueueClient client = _queue.Servers.Client();
        var options = new WorkerOptions
        {
            Queues = ["q"],
            Concurrency = 1,
            StopWhenEmpty = true,
            ProgressInterval = _progressInterval,
            OnFinished = (_, outcome, _) => _outcomes.Enqueue(outcome),
        };
        var worker = new Worker(client, options, async (run, _) =>
        {
            await handle(run);
            return JobOutcome.Done();
        });
        await worker.RunAsync(_stop.Token, _abort.Token).WaitAsync(TestTimeout);
    }
}
