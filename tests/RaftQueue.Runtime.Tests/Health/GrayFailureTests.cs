using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests three nodes under steady load while some are slow or stalled. All times are virtual.</summary>
public sealed class GrayFailureTests : IDisposable
{
    private readonly SimulatedCluster _cluster = new(3, 1, seed: 79);
    private readonly SimulatedNode _leader;
    private readonly SimulatedNode _follower;
    private readonly SimulatedNode _other;

    public GrayFailureTests()
    {
        _cluster.StartAll();
        _leader = _cluster.AwaitLeader();
        _follower = _cluster.Nodes.First(node => node != _leader);
        _other = _cluster.Nodes.Last(node => node != _leader);
        _cluster.RunFor(1_000);
    }

    private long NowMs => _cluster.Clock.MonotonicMicroseconds / 1000;

    private long LeaderChanges => _other.Node!.Status().Shards[0].LeaderChanges;

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(200)]
    [InlineData(2_000)]
    [Trait("Category", "Long")]
    public void EquallySlowNodesKeepTheirLeaderAndStayReady(long syncMs)
    {
        // The disks do not slow down at the same instant, so one entry is committed without the first of them.
        _follower.DelaySyncs(() => syncMs);
        _cluster.Enqueue(_leader, "work", "1");
        _cluster.Nodes.ForEach(node => node.DelaySyncs(() => syncMs + node.Id.Value));
        _cluster.AfterStep = () => Assert.True(_cluster.Nodes.TrueForAll(node => node.Node!.IsReady));
        List<Task<CommandOutcome>> calls = Load(_follower, 15_000);
        Assert.All(calls, call => Assert.Equal(OutcomeKind.Applied, Await(call).Kind));
        Assert.Equal(0, LeaderChanges);
    }

    [Fact]
    public void OnlyThePeersLearnOfACpuShortageUntilItEnds()
    {
        foreach (bool isShort in (bool[])[true, false, true])
        {
            _leader.Node!.ReportCpuShortage(isShort);
            _cluster.RunFor(100);
            Assert.Equal((false, isShort), (_leader.Node.IsPeerShortOfCpu, _follower.Node!.IsPeerShortOfCpu));
        }

        _leader.Pause(10_000);
        _cluster.RunFor(4_000);
        Assert.False(_follower.Node!.IsPeerShortOfCpu);
    }

    [Fact]
    public void ARequestOutlastsItsTimeoutWhenEveryCommitDoes()
    {
        _cluster.Nodes.ForEach(node => node.DelaySyncs(() => 12_000));
        Load(_follower, 13_000);
        Assert.Equal(OutcomeKind.Applied, _cluster.Enqueue(_follower, "work", "1").Kind);
    }

    [Fact]
    public void ASlowVoterElectsALeaderInOneTerm()
    {
        _follower.DelaySyncs(() => 500);
        Load(_other, 2_000);
        Term before = _other.Node!.Status().Shards[0].Term;
        _cluster.Crash(_leader, CrashMode.ProcessDeath);
        _cluster.RunFor(100);
        _cluster.RunUntil(() => _other.Node.IsReady, "a new leader commits", 4_000);
        Assert.Equal(before.Next, _other.Node.Status().Shards[0].Term);
        AssertLogged($"because its connection to the leader, node {_leader.Id}, closed");
    }

    [Fact]
    public void ALeaderWhoseDiskStaysSlowIsReplacedWhenTheOthersRecover()
    {
        bool areAllSlow = true;
        _cluster.Nodes.ForEach(node => node.DelaySyncs(() => areAllSlow || node == _leader ? 500 : 0));
        Load(_follower, 3_000);
        Assert.Equal(0, LeaderChanges);
        areAllSlow = false;
        Load(_follower, 2_000);
        Assert.NotSame(_leader, _cluster.AwaitLeader());
    }

    [Fact]
    public void LeadershipCanBeTransferredOnSlowDisks()
    {
        _cluster.Nodes.ForEach(node => node.DelaySyncs(() => 1_000));
        Load(_leader, 5_000);
        ReplicaLoop loop = _leader.Node!.Parts.Replica;
        loop.Post(now => loop.Shards[0].Raft.TransferLeadership(_follower.Id, now / 1000));
        Load(_leader, 10_000);
        Assert.Same(_follower, _cluster.Leader());
    }

    [Theory]
    [InlineData(Loop.Log, NodeProblem.DiskStalled)]
    [InlineData(Loop.Apply, NodeProblem.ApplyStalled)]
    public void AStalledFollowerIsNamedByEveryNodeAndEndsItsRequests(string loop, NodeProblem problem)
    {
        Task<CommandOutcome> poll = _cluster.LeaseAsync(_follower, "idle", 1, waitMs: 60_000).AsTask();
        _follower.Loops!.Hold(loop, (NowMs + 5_000) * 1000);
        Task<ReadOutcome> read = Read(_follower);
        List<Task<CommandOutcome>> calls = Load(_follower, 2_500);
        Assert.True(poll.IsCompleted && read.IsCompleted && calls.TrueForAll(call => call.IsCompleted));
        Assert.Equal(NotAppliedReason.Stalled, Await(calls[^1]).Reason);
        Assert.All(_cluster.Nodes, node => Assert.Equal(problem, ProblemOf(_follower, seenBy: node)));
        AssertLogged($"node {_follower.Id} is not ready: {problem.Describe()}");

        _cluster.RunFor(4_000);
        Assert.All(_cluster.Nodes, node => Assert.Equal(NodeProblem.None, ProblemOf(_follower, seenBy: node)));
        Assert.Equal(OutcomeKind.Applied, _cluster.Enqueue(_follower, "work", "1").Kind);
    }

    [Fact]
    public void NoNodeIsReadyWhenTheOnlyFollowerHangs()
    {
        _cluster.Crash(_other, CrashMode.ProcessDeath);
        _follower.Loops!.Hold(Loop.Log, ManualLoopHost.Forever);
        Load(_leader, 11_000);
        Assert.Equal((NodeProblem.NotCommitting, NodeProblem.DiskStalled), (_leader.Node!.Problem, _follower.Node!.Problem));
    }

    [Fact]
    public void ARequestWaitsForAnElectionOnSlowDisks()
    {
        _cluster.Nodes.ForEach(node => node.DelaySyncs(() => 2_000));
        Load(_follower, 7_000);
        _cluster.Crash(_leader, CrashMode.ProcessDeath);
        CommandOutcome outcome = _cluster.Enqueue(_follower, "work", "1");
        Assert.Equal((OutcomeKind.Applied, NotAppliedReason.None), (outcome.Kind, outcome.Reason));
    }

    [Fact]
    public void APollThatWasAbandonedAtAFrozenNodeTakesNoJob()
    {
        _cluster.Enqueue(_leader, "work", "1");
        _follower.Pause(4_000);
        _cluster.RunFor(3_990);
        using var closed = new CancellationTokenSource();
        byte[] poll = TestCommands.Lease("work"u8, maxJobs: 1, leaseMs: 30_000, key: 1);
        _ = _follower.Node!.LeaseAsync([new LeaseSegment(default, poll)], 10_000, closed.Token).AsTask();
        _cluster.RunFor(100);
        closed.Cancel();
        _cluster.RunFor(1_000);
        Assert.Single(TestCommands.Grants(Await(_cluster.LeaseAsync(_leader, "work", 1, waitMs: 0).AsTask())));
    }

    [Fact]
    public void AFrozenPeerIsSilent()
    {
        _follower.Pause(10_000);
        _cluster.RunFor(4_000);
        Assert.Equal(NodeProblem.Silent, ProblemOf(_follower, seenBy: _other));
    }

    [Fact]
    public void ANodeWithoutALeaderEndsSentRequestsAndThenRejectsAtOnce()
    {
        Task<CommandOutcome> poll = _cluster.LeaseAsync(_follower, "idle", 1, waitMs: 60_000).AsTask();
        _cluster.Network.Isolate(_follower.Id);
        List<Task<CommandOutcome>> calls = Load(_follower, 4_000);
        Assert.True(poll.IsCompleted && calls.TrueForAll(call => call.IsCompleted));
        Assert.Equal((OutcomeKind.Unknown, NotAppliedReason.NoLeader), (Await(calls[0]).Kind, Await(calls[^1]).Reason));
    }

    [Fact]
    public void AReadSucceedsOverLinksThatAreSlowerThanItsResendInterval()
    {
        _cluster.Network.Path(_follower.Id, _leader.Id).DelayMs = 800;
        Assert.True(Await(Read(_follower)).Decided);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void ALeaderThatAppliesSlowlyIsReplacedAtMostOnceAMinute()
    {
        ApplySlowly(_leader, 6_000);
        Assert.Equal(1, LeaderChanges);
        SimulatedNode next = _cluster.AwaitLeader();
        ApplySlowly(next, 50_000);
        Assert.Equal(1, LeaderChanges);
        ApplySlowly(next, 15_000);
        Assert.Equal(2, LeaderChanges);
    }

    [Theory]
    [InlineData(Loop.Log)]
    [InlineData(Loop.Apply)]
    public void ShortStallsMoveLeadershipOnceButAHangAlwaysDoes(string loop)
    {
        for (int stall = 0; stall < 5; stall++)
        {
            _cluster.AwaitLeader().Loops!.Hold(loop, (NowMs + 800) * 1000);
            Load(_other, 2_000);
            Assert.Equal(1, LeaderChanges);
        }

        SimulatedNode hung = _cluster.AwaitLeader();
        hung.Loops!.Hold(loop, ManualLoopHost.Forever);
        Load(_leader, 3_500);
        Assert.NotSame(hung, _cluster.AwaitLeader());
    }

    /// <summary>Keeps the node from applying entries without ever stalling its apply loop.</summary>
    private void ApplySlowly(SimulatedNode node, long ms)
    {
        ShardApply apply = node.Node!.Parts.Applies[0];
        apply.HoldBelow(apply.Link.AppliedIndex + 2, Assert.True);
        Load(_cluster.Nodes.First(each => each != node), ms);
        apply.ReleaseHold();
        _cluster.RunFor(100);
    }

    private List<Task<CommandOutcome>> Load(SimulatedNode node, long ms)
    {
        var calls = new List<Task<CommandOutcome>>();
        for (long endMs = NowMs + ms; NowMs < endMs; _cluster.RunFor(50))
            calls.Add(_cluster.EnqueueAsync(node, "work", "1").AsTask());
        return calls;
    }

    private T Await<T>(Task<T> call) => _cluster.Await(new ValueTask<T>(call), "a response");

    private void AssertLogged(string text) => Assert.Contains(text, _cluster.History, StringComparison.Ordinal);

    private static Task<ReadOutcome> Read(SimulatedNode node) =>
        node.Node!.ReadJobAsync(new JobId(1, default, 1), withPayload: false, waitMs: 0, ReadConsistency.Linearizable).AsTask();

    private static NodeProblem ProblemOf(SimulatedNode node, SimulatedNode seenBy) =>
        seenBy.Node!.Status().Shards[0].Members.Single(member => member.Id == node.Id).Problem;
}
