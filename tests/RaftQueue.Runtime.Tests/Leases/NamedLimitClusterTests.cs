using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// Tests named limits (concurrency and rate limits that jobs of any queue can share) with real nodes and workers, in virtual
/// time. In these tests, shard 0 manages the limit's permits.
/// </summary>
public sealed partial class NamedLimitClusterTests : IDisposable
{
    private const int Shards = 3;
    private static readonly string Api = NameIn(0, "api");

    private readonly SimulatedCluster _cluster = new(3, Shards, seed: 50);
    private readonly List<Worker> _workers = [];
    private readonly List<long> _startsMs = [];

    public NamedLimitClusterTests()
    {
        _cluster.StartAll();
        for (int shard = 0; shard < Shards; shard++)
            _cluster.AwaitLeader(shard);
        _cluster.RunFor(500);
    }

    private long NowMs => _cluster.Clock.MonotonicMicroseconds / 1000;

    private Node Node => _cluster.Nodes[0].Node!;

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AWorkerThatPollsAnotherShardGetsJobsOnEveryPoll(bool isQueueWide)
    {
        SetLimit(Api, new Limit(3, null, IsClusterWide: true));
        string queue = Fill(shard: 1, 20, isQueueWide ? [] : [Api]);
        if (isQueueWide)
            SetQueueLimits(queue, Api);
        for (int poll = 0; poll < 4; poll++)
        {
            var grants = TestCommands.Grants(Await(Lease(queue, maxJobs: 5, waitMs: 0)));
            Assert.Equal(3, grants.Count);
            foreach ((JobId job, ulong fence, _) in grants)
                Submit(ShardOf(queue), CommandType.Ack, TestCommands.Ack(job, fence));
            _cluster.RunFor(2000);
        }
    }

    [Fact]
    public void APollDoesNotWaitForALimitThatIsFull()
    {
        SetLimit(Api, new Limit(1, null, IsClusterWide: true));
        Assert.Single(TestCommands.Grants(Await(Lease(Fill(shard: 0, 1, [Api]), maxJobs: 1, waitMs: 0))));
        string queue = Fill(shard: 1, 1, [Api]);
        long before = NowMs;
        Assert.Equal(ResultCode.Empty, Await(Lease(queue, maxJobs: 1, waitMs: 0)).Code);
        Assert.InRange(NowMs - before, 0, 100);
    }

    [Theory]
    [InlineData(200, new[] { 0 }, 1, 1, 10_000)]
    [InlineData(200, new[] { 1 }, 1, 1, 10_000)]
    [InlineData(200, new[] { 1 }, 1, 10, 0)]
    [InlineData(200, new[] { 0, 1, 2 }, 2, 1, 10_000)]
    [InlineData(1000, new[] { 2 }, 8, 1, 10_000)]
    [InlineData(10, new[] { 1, 2 }, 1, 1, 0)]
    [Trait("Category", "Long")]
    public void AClusterRateIsReachedFromAnyShardAndNeverExceeded(
        int perSecond,
        int[] shards,
        int workers,
        int maxJobs,
        long waitMs
    )
    {
        const int Seconds = 4;
        SetLimit(Api, new Limit(null, new RateLimit(perSecond, 1000, perSecond / 10), IsClusterWide: true));
        foreach (int shard in shards)
            AddWorkers(Fill(shard, perSecond * (Seconds + 1), [Api]), workers, maxJobs, waitMs, runMs: 0);
        Work(Seconds * 1000);
        Assert.InRange(_startsMs.Count, perSecond * Seconds * 9 / 10, perSecond * Seconds);
        Assert.All(_workers, worker => Assert.NotEqual(0, worker.Started));
        // Allow 5 ms of slack, because a worker observes a job's start up to a few milliseconds after the log records it.
        Assert.All(_startsMs.Zip(_startsMs.Skip(perSecond)), pair =>
            Assert.InRange(pair.Second - pair.First, 995, long.MaxValue)
        );
    }

    /// <summary>
    /// Messages between nodes take up to 6 ms, so a shard that borrowed one permit at a time from the shard that owns the limit
    /// would reach only a fraction of the rate.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(10_000)]
    [Trait("Category", "Long")]
    public void AClusterRateIsReachedWhenRoundTripsAreSlow(long waitMs)
    {
        SetLimit(Api, new Limit(null, new RateLimit(200, 1000, 20), IsClusterWide: true));
        AddWorkers(Fill(shard: 1, 1300, [Api]), workers: 4, maxJobs: 1, waitMs, runMs: 0);
        _cluster.Network.Conditions = _cluster.Network.Conditions with { LatePerMille = 1000, LateMs = 5 };
        Work(6000);
        Assert.InRange(_startsMs.Count, 1080, 1200);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void ClusterPermitsAreNeitherExceededNorLostWhenLeadersChange()
    {
        SetLimit(Api, new Limit(4, new RateLimit(500, 1000, 50), IsClusterWide: true));
        for (int shard = 0; shard < Shards; shard++)
            AddWorkers(Fill(shard, 300, [Api]), workers: 3, maxJobs: 2, waitMs: 500, runMs: 40);
        int maxRunning = 0;
        for (int round = 0; round < 4; round++)
        {
            Work(700, () => maxRunning = Math.Max(maxRunning, _workers.Sum(worker => worker.Jobs.Count)));
            _cluster.Nodes[1 + (round % 2)].Pause(600);
        }

        Assert.Equal(4, maxRunning);
        _workers.ForEach(worker => worker.IsStopping = true);
        Work(8000);
        Assert.Equal(4, TestCommands.Grants(Await(Lease(NameIn(0, "q"), maxJobs: 9, waitMs: 0))).Count);
    }

    /// <summary>
    /// A job that needs two limits reserves permits so that jobs needing only one cannot starve it. The reservation is replicated
    /// state and must last while a worker waits for the job, even though the waiting request exists only in the leader's memory.
    /// </summary>
    [Fact]
    public void AWaitingWorkerKeepsPermitsReservedForAJobThatNeedsTwo()
    {
        SetLimit("a", new Limit(1, null));
        SetLimit("b", new Limit(1, null));
        AddWorkers(Fill(shard: 0, 1, ["a"], "only-a"), workers: 2, maxJobs: 1, waitMs: 60_000, runMs: 4000);
        AddWorkers(Fill(shard: 0, 1, ["b"], "only-b"), workers: 2, maxJobs: 1, waitMs: 60_000, runMs: 8300);
        Work(100);
        string queue = Fill(shard: 0, 1, ["a", "b"]);
        Fill(shard: 0, 100, ["a"], "only-a");
        Fill(shard: 0, 100, ["b"], "only-b");
        Task<CommandOutcome> waiting = Lease(queue, maxJobs: 1, waitMs: 60_000);
        Work(17_000); // An earlier and one later job use b first.
        Assert.True(waiting.IsCompleted);
        Assert.Single(TestCommands.Grants(Await(waiting)));
    }

    /// <summary>
    /// Jobs on two shards need the same two cluster-wide limits and must not deadlock. If <paramref name="withSingles"/> is true,
    /// each shard also has jobs that need only the limit that it owns.
    /// </summary>
    [Theory]
    [InlineData(0, 1, true)]
    [InlineData(1, 0, true)]
    [InlineData(0, 1, false)]
    [InlineData(1, 2, false)]
    [Trait("Category", "Long")]
    public void ShardsThatNeedTheSameTwoClusterLimitsFinishAllJobs(int first, int second, bool withSingles)
    {
        string[] limits = [NameIn(first, "a"), NameIn(second, "b")];
        int[] shards = [first, second];
        foreach (string limit in limits)
            SetLimit(limit, new Limit(1, null, IsClusterWide: true));
        for (int side = 0; side < 2; side++)
        {
            for (int round = 0; round < 5; round++)
            {
                Fill(shards[side], 1, limits);
                if (withSingles)
                    Fill(shards[side], 3, [limits[side]]);
            }

            AddWorkers(NameIn(shards[side], "q"), workers: 2, maxJobs: 1, waitMs: 2000, runMs: 50);
        }

        int jobs = withSingles ? 40 : 10;
        for (int seconds = 0; seconds < 20 && _startsMs.Count < jobs; seconds++)
            Work(1000);
        Assert.Equal(jobs, _startsMs.Count);
    }

    [Fact]
    public void ARateThatAnotherShardHasExhaustedDoesNotBlockOtherLimits()
    {
        SetLimit(Api, new Limit(null, new RateLimit(1, 86_400_000, 1), IsClusterWide: true));
        SetLimit("db", new Limit(1, null));
        Assert.Single(TestCommands.Grants(Await(Lease(Fill(shard: 0, 1, [Api]), maxJobs: 1, waitMs: 0))));
        Fill(shard: 1, 1, ["db", Api]);
        AddWorkers(Fill(shard: 1, 10, ["db"]), workers: 1, maxJobs: 1, waitMs: 2000, runMs: 10);
        Work(8000);
        Assert.Equal(10, _startsMs.Count);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void APollerSharesAContendedLimitAndDoesNotKeepItAfterLeaving()
    {
        // A new leader needs one more poll to recognize the poller, so let the leaders be balanced first.
        _cluster.RunFor(20_000);
        SetLimit(Api, new Limit(1, null, IsClusterWide: true));
        AddWorkers(Fill(shard: 0, 300, [Api]), workers: 2, maxJobs: 1, waitMs: 250, runMs: 100);
        string queue = Fill(shard: 1, 20, [Api]);
        int polled = 0;
        for (int poll = 0; poll < 7; poll++)
        {
            Work(2000);
            Task<CommandOutcome> call = Lease(queue, maxJobs: 1, waitMs: 0);
            Work(300);
            CommandOutcome outcome = Await(call);
            if (outcome.Code == ResultCode.Empty)
                continue;
            (JobId job, ulong fence, _) = Assert.Single(TestCommands.Grants(outcome));
            Submit(ShardOf(queue), CommandType.Ack, TestCommands.Ack(job, fence));
            polled++;
        }

        Assert.InRange(polled, 3, 7);
        Work(6000);
        int before = _startsMs.Count;
        Work(1000);
        Assert.InRange(_startsMs.Count - before, 8, 10);
    }

    [Theory]
    [InlineData(2_000, new[] { 1 })]
    [InlineData(200, new[] { 0, 1, 2 })]
    [InlineData(2_000, new[] { 0, 1, 2 })]
    [Trait("Category", "Long")]
    public void BorrowedPermitsAreUsedWhenCommitsAreSlow(int syncMs, int[] shards)
    {
        SetLimit(Api, new Limit(1, null, IsClusterWide: true));
        foreach (int shard in shards)
            AddWorkers(Fill(shard, 100, [Api]), workers: 1, maxJobs: 1, waitMs: 20_000, runMs: 0);
        _cluster.Nodes.ForEach(node => node.DelaySyncs(() => syncMs));
        // Other work keeps the time in each log moving, which makes permits expire.
        for (int round = 0; round < 300 && _workers.Exists(worker => worker.Started < 2); round++)
        {
            foreach (int shard in shards)
                _ = _cluster.EnqueueAsync(_cluster.Nodes[0], NameIn(shard, "other"), "1").AsTask();
            Work(syncMs / 3);
        }

        Assert.All(_workers, worker => Assert.InRange(worker.Started, 2, 100));
    }

    private static string NameIn(int shard, string prefix) =>
        Enumerable.Range(0, 100).Select(i => $"{prefix}{i}").First(name => ShardOf(name).Value == shard);

    private static ShardId ShardOf(string name) => QueueName.ShardOf(Encoding.UTF8.GetBytes(name), Shards);

    private void SetLimit(string name, Limit limit)
    {
        using var body = new PooledBuffer();
        PutLimitCommand.Write(new MessagePackWriter(body), default, Encoding.UTF8.GetBytes(name), limit);
        foreach (ShardId shard in Node.Shards)
            Submit(shard, CommandType.PutLimit, body.WrittenSpan);
    }

    private void SetQueueLimits(string queue, params string[] limits)
    {
        using var settings = new PooledBuffer();
        new SettingsPatch { OtherDefaults = [("limits", limits)] }.Write(new MessagePackWriter(settings));
        using var body = new PooledBuffer();
        PutQueueCommand.Write(
            new MessagePackWriter(body),
            default,
            Encoding.UTF8.GetBytes(queue),
            replaceAll: true,
            settings.WrittenSpan
        );
        Submit(ShardOf(queue), CommandType.PutQueue, body.WrittenSpan);
    }

    /// <summary>Enqueues jobs to a queue of the shard, and returns the queue's name.</summary>
    private string Fill(int shard, int jobs, string[] limits, string prefix = "q")
    {
        string queue = NameIn(shard, prefix);
        using var body = new PooledBuffer();
        var writer = new MessagePackWriter(body);
        EnqueueCommand.WriteStart(writer, default, Encoding.UTF8.GetBytes(queue), single: false, jobs);
        for (int i = 0; i < jobs; i++)
            new PlainJob { Payload = "1", Limits = limits }.Write(writer);
        Submit(ShardOf(queue), CommandType.Enqueue, body.WrittenSpan);
        return queue;
    }

    private void Submit(ShardId shard, CommandType type, ReadOnlySpan<byte> body) =>
        Assert.Equal(ResultCode.Ok, Await(Node.SubmitAsync(shard, type, body).AsTask()).Code);

    private CommandOutcome Await(Task<CommandOutcome> call) => _cluster.Await(new ValueTask<CommandOutcome>(call), "a response");

    private Task<CommandOutcome> Lease(string queue, int maxJobs, long waitMs) =>
        Node.LeaseAsync(
                [new LeaseSegment(ShardOf(queue), TestCommands.Lease(Encoding.UTF8.GetBytes(queue), maxJobs, 60_000))],
                waitMs,
                default
            )
            .AsTask();

    private void AddWorkers(string queue, int workers, int maxJobs, long waitMs, long runMs)
    {
        for (int i = 0; i < workers; i++)
            _workers.Add(new Worker(queue, maxJobs, waitMs, runMs));
    }

    private void Work(long ms, Action? afterStep = null)
    {
        for (long endMs = NowMs + ms; NowMs < endMs; _cluster.Step(_cluster.Clock.MonotonicMicroseconds + 1000))
        {
            _workers.ForEach(Step);
            afterStep?.Invoke();
        }
    }

    private void Step(Worker worker)
    {
        if (worker.Call is { IsCompleted: false })
            return;
        if (worker.Call is { Result: { Kind: OutcomeKind.Applied, Code: ResultCode.Ok } outcome })
        {
            worker.Jobs.AddRange(TestCommands.Grants(outcome).Select(grant => (grant.Job, grant.Fence)));
            worker.Started += worker.Jobs.Count;
            worker.DoneAtMs = NowMs + worker.RunMs;
            _startsMs.AddRange(worker.Jobs.Select(_ => NowMs));
        }

        worker.Call = null;
        if (NowMs < worker.DoneAtMs)
            return;
        foreach ((JobId job, ulong fence) in worker.Jobs)
            _ = Node.SubmitAsync(ShardOf(worker.Queue), CommandType.Ack, TestCommands.Ack(job, fence)).AsTask();
        worker.Jobs.Clear();
        if (!worker.IsStopping)
            worker.Call = Lease(worker.Queue, worker.MaxJobs, worker.WaitMs);
    }

    private sealed record Worker(string Queue, int MaxJobs, long WaitMs, long RunMs)
    {
        public Task<CommandOutcome>? Call { get; set; }

        public List<(JobId Job, ulong Fence)> Jobs { get; } = [];

        public long DoneAtMs { get; set; }

        public int Started { get; set; }

        public bool IsStopping { get; set; }
    }
}
