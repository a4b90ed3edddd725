using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// Background work yields to requests and still finishes. The jobs do not fit in memory, and each page that the leader of shard
/// 0 reads takes virtual time.
/// </summary>
public sealed class BackgroundWorkTests : IDisposable
{
    private const int Jobs = 3_000;
    private const long ReadMicroseconds = 200;
    private const long MonthMs = 30 * 86_400_000L;

    private static readonly string Large = QueueOf(0, "large");

    private readonly SimulatedCluster _cluster = new(3, 2, seed: 53, options => options with { ResidentPagesPerShard = 24 });
    private SimulatedNode _leader;
    private long _reads;

    public BackgroundWorkTests()
    {
        _cluster.StartAll();
        _cluster.RunFor(6_000); // Each shard moves to its preferred leader.
        _leader = _cluster.AwaitLeader();
        _leader.Disk.HasNothingInMemory = true;
    }

    private JobStore Store => _leader.Node!.Parts.Applies[0].Store;

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [Trait("Category", "Long")]
    public void ARequestInAnyShardWaitsForFewPagesOfAPurge(int shard)
    {
        BeginPurge();
        long begin = _cluster.Clock.MonotonicMicroseconds;
        List<long> reads = EnqueueDuringBackgroundWork(QueueOf(shard, "other"), gapMs: 25);
        AssertMostWaitForFewPages(reads);
        double share = (double)_reads * ReadMicroseconds / (_cluster.Clock.MonotonicMicroseconds - begin);
        Assert.InRange(share, 0.1, 0.6);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void ARequestWaitsForFewPagesOfATimerBacklog()
    {
        var random = new SplitMix64(1);
        Load(() => 1_000 + random.NextBelow(20));
        SlowDownReads();
        _cluster.RunUntil(() => Store.HasDueWork, "the jobs become due");
        AssertMostWaitForFewPages(EnqueueDuringBackgroundWork(QueueOf(0, "other"), gapMs: 1));
        Assert.Equal(Jobs, Store.LeasableCount(Encoding.UTF8.GetBytes(Large)));
    }

    [Fact]
    public void ASlowFollowerStaysCloseToTheLeader()
    {
        SimulatedNode slow = _cluster.Nodes.Find(node => node != _leader)!;
        BeginPurge();
        _cluster.RunFor(100);
        slow.Loops!.Slow("apply", 50_000, ManualLoopHost.Forever);
        long maxLag = 0;
        for (int ms = 0; ms < 500; ms++)
        {
            _cluster.RunFor(1);
            maxLag = Math.Max(maxLag, Store.AppliedIndex.Value - slow.Node!.Parts.Applies[0].Store.AppliedIndex.Value);
        }

        Assert.True(Store.HasDueWork);
        Assert.InRange(maxLag, 1, 3);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void ADistantFollowerDoesNotSlowAPurgeDown()
    {
        const int DelayMs = 80;
        NodeId distant = _cluster.Nodes.Find(node => node != _leader)!.Id;
        BeginPurge();
        _cluster.RunFor(100);
        long near = StepsDuring(delayMs: 0);
        long far = StepsDuring(DelayMs);
        Assert.True(Store.HasDueWork);
        Assert.InRange(far, near / 2, long.MaxValue);

        long StepsDuring(long delayMs)
        {
            long before = Store.AppliedIndex.Value;
            for (int round = 0; round < 4; round++)
            {
                _cluster.Network.Clog(distant, _leader.Id, _cluster.Clock.MonotonicMicroseconds + (delayMs * 1000));
                _cluster.RunFor(DelayMs);
            }

            return Store.AppliedIndex.Value - before;
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public void AStalledFollowerStopsNeitherAPurgeNorTimers()
    {
        byte[] other = Encoding.UTF8.GetBytes(QueueOf(0, "other"));
        BeginPurge();
        _cluster.RunFor(100);
        _cluster.Nodes.Find(node => node != _leader)!.Loops!.Hold("apply", ManualLoopHost.Forever);
        Submit(CommandType.Enqueue, TestCommands.Enqueue(other, "1"u8, delayMs: 30));
        _cluster.RunFor(70);
        Assert.Equal(1, Store.LeasableCount(other));
        _cluster.RunUntil(() => !Store.HasDueWork, "the purge is done");
        Assert.Equal(1, Store.JobCount);
    }

    [Fact]
    public void APurgeFinishesUnderConstantLoadAndAcrossALeaderChange()
    {
        BeginPurge();
        List<Task<CommandOutcome>> requests = [];
        bool Loaded(bool isDone)
        {
            requests.RemoveAll(request => request.IsCompleted);
            while (requests.Count < 4)
                requests.Add(_cluster.EnqueueAsync(_leader, QueueOf(0, "other"), "1").AsTask());
            return isDone;
        }

        _cluster.RunUntil(() => Loaded(_reads > 200), "the purge is in progress");
        Assert.True(Store.HasDueWork);
        _cluster.Crash(_leader, CrashMode.ProcessDeath);
        requests.Clear();
        _leader = _cluster.AwaitLeader();
        _cluster.RunUntil(() => Loaded(!Store.HasDueWork), "the purge is done");
        using var buffer = new PooledBuffer();
        Assert.False(Store.TryWriteQueue(Encoding.UTF8.GetBytes(Large), new MessagePackWriter(buffer)));
        _cluster.AwaitSameState();
    }

    [Fact]
    [Trait("Category", "Long")]
    public void AnIdleClusterTakesLargeStepsWithoutPauses()
    {
        BeginPurge();
        _cluster.RunFor(1_050); // The purge request itself counts as activity for a second.
        (long index, long reads, long begin) = (Store.AppliedIndex.Value, _reads, _cluster.Clock.MonotonicMicroseconds);
        Assert.True(Store.HasDueWork, $"the purge ended after only {_reads} reads");
        _cluster.RunUntil(() => !Store.HasDueWork, "the purge is done");
        Assert.Equal(0, Store.JobCount);
        reads = _reads - reads;
        Assert.InRange(reads / (Store.AppliedIndex.Value - index), 25, long.MaxValue);
        Assert.InRange((double)reads * ReadMicroseconds / (_cluster.Clock.MonotonicMicroseconds - begin), 0.7, 1);
    }

    private static string QueueOf(int shard, string prefix) =>
        Enumerable
            .Range(0, 100)
            .Select(i => $"{prefix}{i}")
            .First(name => QueueName.ShardOf(Encoding.UTF8.GetBytes(name), 2).Value == shard);

    private static void AssertMostWaitForFewPages(List<long> reads)
    {
        reads.Sort();
        Assert.True(reads.Count >= 20, $"only {reads.Count} requests were served: {string.Join(' ', reads)}");
        Assert.InRange(reads[reads.Count * 9 / 10], 0, 40);
    }

    /// <summary>Enqueues until no work is due, and returns how many pages the leader read while each request was open.</summary>
    private List<long> EnqueueDuringBackgroundWork(string queue, long gapMs)
    {
        List<long> reads = [];
        while (Store.HasDueWork)
        {
            long before = _reads;
            Assert.Equal(OutcomeKind.Applied, _cluster.Enqueue(_leader, queue, "1").Kind);
            reads.Add(_reads - before);
            Assert.True(reads.Count < Jobs, "the background work never finished");
            _cluster.RunFor(gapMs);
        }

        return reads;
    }

    private void BeginPurge()
    {
        var random = new SplitMix64(1);
        Load(() => MonthMs + random.NextBelow(MonthMs));
        Submit(CommandType.Purge, TestCommands.OfQueue(Encoding.UTF8.GetBytes(Large)));
        SlowDownReads();
    }

    private void Load(Func<long> delayMs)
    {
        using var body = new PooledBuffer();
        var writer = new MessagePackWriter(body);
        byte[] payload = Encoding.UTF8.GetBytes($"\"{new string('x', 100)}\"");
        EnqueueCommand.WriteStart(writer, default, Encoding.UTF8.GetBytes(Large), single: false, Jobs);
        for (int i = 0; i < Jobs; i++)
            new JobSpec
            {
                PayloadKind = PayloadKind.Json,
                Payload = payload,
                DelayMs = delayMs(),
            }.Write(writer);
        Submit(CommandType.Enqueue, body.WrittenSpan.ToArray());
    }

    private void Submit(CommandType type, byte[] body) =>
        Assert.Equal(ResultCode.Ok, _cluster.Await(_leader.Node!.SubmitAsync(new ShardId(0), type, body), $"{type}").Code);

    private void SlowDownReads() =>
        _leader.Disk.OnRead = () =>
        {
            if (_leader.Loops!.LastLoop != "apply")
                return;
            _reads++;
            _cluster.Clock.AdvanceTo(_cluster.Clock.MonotonicMicroseconds + ReadMicroseconds);
        };
}
