using System.Collections.Concurrent;
using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Tests the worker against an in-memory queue. Steps wait for events rather than for fixed times.</summary>
public sealed class WorkerTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task FinishesByTheHandlersOutcome()
    {
        var queue = new FakeQueue("1", "2", "3", "4", "5", "6");
        await RunAsync(queue, 1, (run, _) => run.Job.Payload!.Value.Text switch
            {
                "1" => Task.FromResult(JobOutcome.Done(JsonText.FromString("fine"))),
                "2" => Task.FromResult(JobOutcome.Failed("not fine", TimeSpan.FromSeconds(2))),
                "3" => Task.FromResult(JobOutcome.Dead("never")),
                "4" => Task.FromResult(JobOutcome.Release()),
                "5" => Task.FromResult(JobOutcome.Reschedule(TimeSpan.FromMinutes(1), JsonText.Parse("[1]"))),
                _ => throw new InvalidOperationException("thrown"),
            });
        Assert.Equal(["""{"token":"t1","result":"fine"}"""], queue.Calls("ack").Select(Text));
        IReadOnlyList<JsonElement> nacks = queue.Calls("nack");
        Assert.Equal(
            ["""{"token":"t2","error":"not fine","delayMs":2000}""", """{"token":"t3","error":"never","dead":true}"""],
            nacks.Take(2).Select(Text)
        );
        string thrown = nacks[2].GetProperty("error").GetString()!;
        Assert.StartsWith("System.InvalidOperationException: thrown", thrown, StringComparison.Ordinal);
        // the error includes the stack trace
        Assert.Contains(nameof(FinishesByTheHandlersOutcome), thrown, StringComparison.Ordinal);
        Assert.Equal(["""{"token":"t4","started":true}"""], queue.Calls("release").Select(Text));
        Assert.Equal(["""{"token":"t5","delayMs":60000,"payload":[1]}"""], queue.Calls("reschedule").Select(Text));
    }

    [Fact]
    public async Task AJobThatCannotBeReadFailsAndTheOthersOfItsReplyRun()
    {
        var queue = new FakeQueue("1", """2,"attempts":"not a list" """, "3");
        var handled = new ConcurrentQueue<string>();
        await RunAsync(queue, 3, (run, _) =>
        {
            handled.Enqueue(run.Job.Payload!.Value.Text);
            return Task.FromResult(JobOutcome.Done());
        });
        Assert.Equal(["1", "3"], handled.Order());
        Assert.Equal(["t1", "t3"], queue.Calls("ack").Select(ack => ack.GetProperty("token").GetString()).Order());
        JsonElement nack = Assert.Single(queue.Calls("nack"));
        Assert.Equal("t2", nack.GetProperty("token").GetString());
        Assert.StartsWith("The client cannot read this job", nack.GetProperty("error").GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task RunsJobsConcurrentlyUpToTheLimit()
    {
        var queue = new FakeQueue([.. Enumerable.Range(0, 20).Select(i => $"{i}")]);
        int running = 0;
        int max = 0;
        var full = new TaskCompletionSource();
        await RunAsync(queue, 4, async (_, _) =>
        {
            int now = Interlocked.Increment(ref running);
            InterlockedMax(ref max, now);
            if (now == 4)
                full.TrySetResult();
            await full.Task.WaitAsync(TestTimeout, CancellationToken.None);
            Interlocked.Decrement(ref running);
            return JobOutcome.Done();
        });
        Assert.Equal(4, max);
        Assert.Equal(20, queue.Calls("ack").Count);
    }

    [Fact]
    public async Task ExtendsWhileTheHandlerRuns()
    {
        var queue = new FakeQueue("1");
        await RunAsync(queue, 1, async (run, cancellationToken) =>
        {
            run.Progress = JsonText.Parse("7");
            await UntilAsync(() => Reports().Length >= 3, cancellationToken);
            return JobOutcome.Done();
        });
        Assert.Single(queue.Calls("ack"));
        long[] sequences = [.. Reports().Select(report => report.GetProperty("progressSequence").GetInt64())];
        Assert.Equal(sequences.Distinct().Order(), sequences);
        Assert.Equal(
            sequences.Select(sequence => $$"""{"token":"t1","leaseMs":30000,"progress":7,"progressSequence":{{sequence}}}"""),
            Reports().Select(Text)
        );

        JsonElement[] Reports() => [.. queue.Calls("extend").Where(extend => extend.TryGetProperty("progress", out _))];
    }

    /// <summary>
    /// The leases in this test are long enough to need no renewal, so the worker sends an extend request only to report progress.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task ProgressIsSentSoonAndOnce()
    {
        const int Day = 86_400_000;
        var queue = new FakeQueue("1")
        {
            RemainingMs = Day,
            ExtendReply = $$"""{"token":"TOKEN","status":"ok","remainingMs":{{Day}}}""",
        };
        await RunAsync(
            queue,
            1,
            async (run, cancellationToken) =>
            {
                run.Progress = JsonText.Parse("1");
                await UntilAsync(() => queue.Calls("extend").Count > 0, cancellationToken);
                await Task.Delay(1500, cancellationToken); // long enough for an unwanted resend
                run.Progress = JsonText.Parse("2");
                await UntilAsync(() => queue.Calls("extend").Count > 1, cancellationToken);
                run.Progress = JsonText.Parse("3");
                return JobOutcome.Done();
            },
            extendEvery: null
        );
        Assert.Single(queue.Calls("ack"));
        Assert.Equal(["1", "2", "3"], queue.Calls("extend").Select(extend => Text(extend.GetProperty("progress"))));
    }

    [Fact]
    public async Task QuickJobsDoNotSendTheirProgress()
    {
        var queue = new FakeQueue([.. Enumerable.Range(0, 200).Select(i => $"{i}")]) { RemainingMs = 86_400_000 };
        using RaftQueueClient client = queue.Servers.Client();
        var options = new WorkerOptions
        {
            Queues = ["q"],
            Concurrency = 10,
            StopWhenEmpty = true,
            ProgressInterval = TimeSpan.FromDays(1),
        };
        await new Worker(client, options, (run, _) =>
        {
            run.Progress = JsonText.Parse("100");
            return Task.FromResult(JobOutcome.Done());
        }).RunAsync(CancellationToken.None).WaitAsync(TestTimeout);
        Assert.Equal(200, queue.Calls("ack").Count);
        Assert.Empty(queue.Calls("extend"));
    }

    [Fact]
    public async Task ALostLeaseCancelsTheHandlerAndIsNotFinished()
    {
        var queue = new FakeQueue("1") { ExtendReply = """{"token":"TOKEN","status":"lease_lost"}""" };
        LeaseResult? reported = null;
        await RunAsync(queue, 1, UntilCancelledAsync, (_, _, result) => reported = result);
        Assert.Equal(LeaseStatus.LeaseLost, reported!.Status);
        Assert.Empty(queue.Calls("ack"));
        Assert.Empty(queue.Calls("nack"));
    }

    /// <summary>
    /// An extension that arrives after the lease has expired makes the job leased again, so the handler's work is not wasted.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task ALeaseIsKeptThroughAnOutageThatIsLongerThanIt()
    {
        var queue = new FakeQueue("1") { RemainingMs = 100 };
        var outage = new Lazy<Task>(() => Task.Delay(1000)); // starts with the first extension
        queue.Before = request => IsExtend(request) && !outage.Value.IsCompleted ? FakeServers.Problem(503, "no_leader") : null;
        await RunAsync(queue, 1, async (_, cancellationToken) =>
        {
            await UntilAsync(() => queue.Calls("extend").Count > 0, cancellationToken);
            return JobOutcome.Done();
        });
        Assert.Single(queue.Calls("ack"));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task ALeaseIsGivenUpIfNoNodeRespondsLongAfterItExpired()
    {
        var queue = new FakeQueue("1") { RemainingMs = 100 };
        queue.Before = request =>
            IsExtend(request) ? throw new HttpRequestException(HttpRequestError.ConnectionError, "refused") : null;
        bool lost = false;
        await RunAsync(queue, 1, UntilCancelledAsync, (run, _, _) => lost = run.IsLeaseLost);
        Assert.True(lost);
    }

    [Fact]
    public async Task RejectedProgressDoesNotLoseTheLease()
    {
        var queue = new FakeQueue("1");
        queue.Before = request =>
            IsExtend(request) && request.Body.Contains("progress", StringComparison.Ordinal)
                ? FakeServers.Json(
                    200,
                    """{"results":[{"token":"t1","status":"invalid","code":"payload_too_large","detail":"too long"}]}"""
                )
                : null;
        await RunAsync(queue, 1, async (run, cancellationToken) =>
        {
            run.Progress = JsonText.Parse("7");
            await UntilAsync(() => queue.Calls("extend").Count > 0, cancellationToken);
            return JobOutcome.Done();
        });
        Assert.Single(queue.Calls("ack"));
    }

    [Fact]
    public async Task ARequestedCancellationReachesTheHandlerAndEndsTheAttempt()
    {
        var queue = new FakeQueue("1")
        {
            ExtendReply = """{"token":"TOKEN","status":"ok","remainingMs":30000,"cancelRequested":true}""",
        };
        await RunAsync(queue, 1, UntilCancelledAsync);
        Assert.Equal(["""{"token":"t1","error":"cancelled"}"""], queue.Calls("nack").Select(Text));
    }

    [Fact]
    public async Task StopWaitsForRunningJobsAndLeasesNoMore()
    {
        var queue = new FakeQueue("1", "2");
        using var stop = new CancellationTokenSource();
        using RaftQueueClient client = queue.Servers.Client();
        var worker = new Worker(client, new WorkerOptions { Queues = ["q"], Concurrency = 1 }, async (_, cancellationToken) =>
        {
            await stop.CancelAsync();
            Assert.False(cancellationToken.IsCancellationRequested);
            return JobOutcome.Done();
        });
        await worker.RunAsync(stop.Token).WaitAsync(TestTimeout);
        Assert.Single(queue.Calls("ack"));
        Assert.Single(queue.Servers.Requests, request => request.Path == "/v1/leases");
    }

    [Fact]
    public async Task AbortReleasesTheJob()
    {
        var queue = new FakeQueue("1");
        using var abort = new CancellationTokenSource();
        using RaftQueueClient client = queue.Servers.Client();
        var worker = new Worker(client, new WorkerOptions { Queues = ["q"], Concurrency = 1 }, async (run, cancellationToken) =>
        {
            await abort.CancelAsync();
            return await UntilCancelledAsync(run, cancellationToken);
        });
        await worker.RunAsync(CancellationToken.None, abort.Token).WaitAsync(TestTimeout);
        Assert.Equal(["""{"token":"t1","started":true}"""], queue.Calls("release").Select(Text));
    }

    [Fact]
    public async Task StopsAfterTheRequestedNumberOfJobs()
    {
        var queue = new FakeQueue("1", "2", "3");
        using RaftQueueClient client = queue.Servers.Client();
        var worker = new Worker(
            client,
            new WorkerOptions
            {
                Queues = ["q"],
                Concurrency = 5,
                MaxJobs = 2,
            },
            (_, _) => Task.FromResult(JobOutcome.Done())
        );
        await worker.RunAsync(CancellationToken.None).WaitAsync(TestTimeout);
        Assert.Equal(2, queue.Calls("ack").Count);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task SurvivesATemporaryClusterOutage()
    {
        var queue = new FakeQueue("1", "2");
        int left = 30;
        queue.Before = _ => Interlocked.Decrement(ref left) >= 0 ? FakeServers.Problem(503, "no_leader") : null;
        using RaftQueueClient client = queue.Servers.Client(TimeSpan.FromMilliseconds(5));
        int errors = 0;
        var options = new WorkerOptions
        {
            Queues = ["q"],
            Concurrency = 1,
            StopWhenEmpty = true,
            OnError = _ => errors++,
        };
        await new Worker(client, options, (_, _) => Task.FromResult(JobOutcome.Done()))
            .RunAsync(CancellationToken.None)
            .WaitAsync(TestTimeout);
        Assert.Equal(2, queue.Calls("ack").Count);
        Assert.True(errors > 0);
    }

    [Fact]
    public async Task StopsWhenEmptyAndNotWhileALimitHoldsJobsBack()
    {
        var queue = new FakeQueue("1", "2") { HeldBack = 3 };
        await RunAsync(queue, 1, (_, _) => Task.FromResult(JobOutcome.Done()));
        Assert.Equal(2, queue.Calls("ack").Count);
    }

    [Fact]
    public async Task ARejectedLeaseRequestStopsTheWorker()
    {
        var queue = new FakeQueue { Before = _ => FakeServers.Problem(400, "invalid_request") };
        RaftQueueException error = await Assert.ThrowsAsync<RaftQueueException>(() => RunAsync(queue, 1, UntilCancelledAsync));
        Assert.Equal("invalid_request", error.Code);
    }

    private static Task RunAsync(
        FakeQueue queue,
        int concurrency,
        JobHandler handler,
        Action<RunningJob, JobOutcome, LeaseResult>? finished = null
    ) => RunAsync(queue, concurrency, handler, TimeSpan.FromMilliseconds(20), finished);

    private static async Task RunAsync(
        FakeQueue queue,
        int concurrency,
        JobHandler handler,
        TimeSpan? extendEvery,
        Action<RunningJob, JobOutcome, LeaseResult>? finished = null
    )
    {
        using RaftQueueClient client = queue.Servers.Client();
        var options = new WorkerOptions
        {
            Queues = ["q"],
            Concurrency = concurrency,
            StopWhenEmpty = true,
            OnFinished = finished,
            ExtendInterval = extendEvery,
        };
        await new Worker(client, options, handler).RunAsync(CancellationToken.None).WaitAsync(TestTimeout);
    }

    private static bool IsExtend(FakeRequest request) => request.Path.EndsWith("extend", StringComparison.Ordinal);

    private static async Task<JobOutcome> UntilCancelledAsync(RunningJob run, CancellationToken cancellationToken)
    {
        await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
        return JobOutcome.Done();
    }

    private static async Task UntilAsync(Func<bool> condition, CancellationToken cancellationToken)
    {
        while (!condition())
            await Task.Delay(5, cancellationToken);
    }

    private static void InterlockedMax(ref int max, int value)
    {
        int seen = Volatile.Read(ref max);
        while (value > seen)
        {
            int before = Interlocked.CompareExchange(ref max, value, seen);
            if (before == seen)
                return;
            seen = before;
        }
    }

    private static string Text(JsonElement element) => element.GetRawText();
}
