using System.Collections.Concurrent;
using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Tests a worker whose token lacks a permission or is revoked.</summary>
public sealed class WorkerPermissionTests
{
    private readonly ConcurrentQueue<RaftQueueException> _errors = new();
    private readonly ConcurrentDictionary<string, (RunningJob Run, JobOutcome Outcome, LeaseResult Result)> _finished = new();

    private WorkerOptions Options =>
        new()
        {
            Queues = ["q"],
            Concurrency = 1,
            StopWhenEmpty = true,
            OnError = _errors.Enqueue,
            OnFinished = (run, outcome, result) => _finished[run.Job.Id] = (run, outcome, result),
        };

    /// <summary>A hosted worker is one that keeps running after a rejected request.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AForbiddenFollowUpFailsOnlyItsOwnJob(bool isHosted)
    {
        var queue = new FakeQueue([.. Enumerable.Range(1, 20).Select(i => $"{i}")])
        {
            Before = request => Contains(request, "payroll") ? FakeServers.Problem(403, "forbidden") : null,
        };
        await RunAsync(queue, Options with { Concurrency = 8, OnLeaseRequest = isHosted ? _ => { } : null }, (run, _) =>
        {
            run.Then(run.Job.Id == "job3" ? "payroll" : "parcels", new NewJob());
            return Task.FromResult(JobOutcome.Done());
        });
        Assert.Equal(19, queue.Calls("ack").Count(ack => ack.TryGetProperty("then", out _)));
        JsonElement nack = Assert.Single(queue.Calls("nack"));
        Assert.Equal("t3", nack.GetProperty("token").GetString());
        Assert.StartsWith(
            "A follow-up job was rejected: forbidden",
            nack.GetProperty("error").GetString(),
            StringComparison.Ordinal
        );
        Assert.Equal(nack.GetProperty("error").GetString(), _finished["job3"].Outcome.ErrorMessage);
    }

    /// <summary>A shard rejects all outcomes that a lease request carries for it if one of them is forbidden.</summary>
    [Fact]
    public async Task AnOutcomeThatWasForbiddenTogetherWithOthersIsSentAgainUnchanged()
    {
        const string Rejected = """{"jobs":[],"results":[{"token":"t1","status":"invalid","code":"forbidden"}]}""";
        var queue = new FakeQueue("1")
        {
            Before = request => Contains(request, "finish") ? FakeServers.Json(200, Rejected) : null,
        };
        await RunAsync(queue, Options, DoneWithFollowUpAsync);
        Assert.Contains(queue.Servers.Requests, request => Contains(request, "finish"));
        JsonElement ack = Assert.Single(queue.Calls("ack"));
        Assert.True(ack.TryGetProperty("then", out _) && ack.TryGetProperty("result", out _));
    }

    [Theory]
    [InlineData(401, "unauthorized")]
    [InlineData(403, "forbidden")]
    public async Task ARejectedLeaseRequestStopsTheWorkerWithTheReason(int status, string code)
    {
        var queue = new FakeQueue { Before = _ => FakeServers.Problem(status, code) };
        Assert.Equal(
            code,
            (await Assert.ThrowsAsync<RaftQueueException>(() => RunAsync(queue, Options, DoneWithFollowUpAsync))).Code
        );
        Assert.Single(queue.Servers.Requests);
    }

    [Fact]
    public async Task ARejectedTokenDoesNotChangeTheOutcome()
    {
        var queue = new FakeQueue("1")
        {
            ExtendReply = """{"token":"TOKEN","status":"ok","remainingMs":0}""",
            RemainingMs = 30,
            Before = request => Contains(request, "parcels") ? FakeServers.Problem(401, "unauthorized") : null,
        };
        await RunAsync(queue, Options with { MaxJobs = 1, LeaseDuration = TimeSpan.FromHours(1) }, DoneWithFollowUpAsync);
        Assert.Empty(queue.Calls("nack"));
        Assert.Equal((true, "unauthorized"), (_finished["job1"].Outcome.IsSuccess, _finished["job1"].Result.Code));
    }

    /// <summary>Another worker may lease the job as soon as the lease has expired.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(25)]
    public async Task AHandlerIsCancelledWhenItsLeaseExpiresAfterARevocation(int maxAttempts)
    {
        var queue = new FakeQueue("1") { RemainingMs = 30, MaxAttempts = maxAttempts };
        queue.Before = _ => queue.Ready == 0 ? FakeServers.Problem(401, "unauthorized") : null;
        WorkerOptions options = Options with { LeaseDuration = TimeSpan.FromHours(1) };
        RaftQueueException error = await Assert.ThrowsAsync<RaftQueueException>(() =>
            RunAsync(queue, options, UntilCancelledAsync)
        );
        Assert.Equal("unauthorized", error.Code);
        Assert.True(_finished["job1"].Run.IsLeaseLost);
    }

    [Fact]
    public async Task AWorkerWithoutTheReadRoleDrainsItsQueue()
    {
        var queue = new FakeQueue("1", "2") { Before = ForbidReads };
        await RunAsync(queue, Options, DoneWithFollowUpAsync);
        Assert.Equal(2, queue.Calls("ack").Count);
        Assert.Empty(_errors);
    }

    [Fact]
    public async Task AWorkerWithoutTheReadRoleStopsALastAttemptThatLostItsLease()
    {
        var queue = new FakeQueue("1")
        {
            MaxAttempts = 1,
            RemainingMs = 30,
            ExtendReply = """{"token":"TOKEN","status":"lease_lost"}""",
            Before = ForbidReads,
        };
        await RunAsync(queue, Options with { MaxJobs = 1 }, UntilCancelledAsync);
        Assert.True(_finished["job1"].Run.IsLeaseLost);
        Assert.Empty(_errors);
    }

    private static HttpResponseMessage? ForbidReads(FakeRequest request) =>
        request.Method == "GET" ? FakeServers.Problem(403, "forbidden") : null;

    private static bool Contains(FakeRequest request, string text) => request.Body.Contains(text, StringComparison.Ordinal);

    private static Task<JobOutcome> DoneWithFollowUpAsync(RunningJob run, CancellationToken cancellationToken)
    {
        run.Then("parcels", new NewJob());
        return Task.FromResult(JobOutcome.Done(JsonText.Parse("7")));
    }

    private static async Task<JobOutcome> UntilCancelledAsync(RunningJob run, CancellationToken cancellationToken)
    {
        await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
        return JobOutcome.Done();
    }

    private static async Task RunAsync(FakeQueue queue, WorkerOptions options, JobHandler handler)
    {
        using RaftQueueClient client = queue.Servers.Client();
        await new Worker(client, options, handler).RunAsync(CancellationToken.None).WaitAsync(TimeSpan.FromSeconds(60));
    }
}
