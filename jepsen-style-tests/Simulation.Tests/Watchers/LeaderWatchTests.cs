using RaftQueue.Checkers;
using RaftQueue.Consensus;

namespace RaftQueue.Simulation.Tests;

/// <summary>
/// Tests when <c>LeaderWatch</c> reports a leader whose log writes hang for not stepping down. The tests pass it future
/// timestamps without running the cluster, so the leader never actually steps down.
/// </summary>
public sealed class LeaderWatchTests : IDisposable
{
    private const long TooLongMicroseconds = 401_000;

    private readonly SimulatedCluster _cluster = new(3, 1, seed: 64);
    private readonly LeaderWatch _watch;

    public LeaderWatchTests()
    {
        _watch = new LeaderWatch(_cluster);
        _cluster.StartAll();
        _cluster.Enqueue(_cluster.AwaitLeader(), "work", "0");
        _cluster.AwaitSameState();
    }

    private SimulatedNode Leader => _cluster.AwaitLeader();

    private long Now => _cluster.Clock.MonotonicMicroseconds;

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void ALeaderWithAHungLogIsAViolationIfAnotherDiskWorks()
    {
        HangLogAndEnqueue(Leader);
        Observe(Now);
        Observe(Now + TooLongMicroseconds - 2_000);
        var violated = Assert.Throws<PropertyViolatedException>(() => Observe(Now + TooLongMicroseconds));
        Assert.Equal("P11", violated.Property);
        Assert.Contains("after its disk or its apply loop stalled", violated.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void ALeaderWithNothingToWriteMayStay()
    {
        Leader.Loops!.Hold(Loop.Log, Leader.Clock.ToOwn(Now + 5_000_000));
        Observe(Now);
        Observe(Now + TooLongMicroseconds);
    }

    [Fact]
    public void ALeaderMayStayIfNoOtherDiskWorks()
    {
        foreach (SimulatedNode other in _cluster.Nodes.Where(node => node != Leader))
            other.Loops!.Hold(Loop.Log, other.Clock.ToOwn(Now + 5_000_000));
        HangLogAndEnqueue(Leader);
        Observe(Now);
        Observe(Now + TooLongMicroseconds);
    }

    [Fact]
    public void ALeaderMayStayIfNoOtherNodeApplies()
    {
        foreach (SimulatedNode other in _cluster.Nodes.Where(node => node != Leader))
            other.Loops!.Hold(Loop.Apply, other.Clock.ToOwn(Now + 5_000_000));
        HangLogAndEnqueue(Leader);
        Observe(Now);
        Observe(Now + TooLongMicroseconds);
    }

    [Fact]
    public void AnIsolatedLeaderMayStayUntilItNotices()
    {
        HangLogAndEnqueue(Leader);
        Observe(Now);
        _cluster.Network.Isolate(Leader.Id);
        Observe(Now + TooLongMicroseconds);
    }

    /// <summary>
    /// Under joint consensus, a new leader needs a majority of both the old and the new voters. There are only two old voters
    /// here, and the stalled leader is one of them, so no election can succeed without it.
    /// </summary>
    [Fact]
    public void ALeaderMayStayIfAnElectionNeedsItsDisk()
    {
        SimulatedNode leader = Leader;
        SimulatedNode other = _cluster.Nodes.Find(node => node != leader)!;
        RaftNode raft = leader.Node!.Parts.Replica.Shards[0].Raft;
        Change(leader, MembershipChange.Remove(other.Id));
        _cluster.RunUntil(
            () => raft.Membership is { IsJoint: false } now && !now.IsVoter(other.Id),
            "the node is removed",
            3_000
        );
        Change(
            leader,
            MembershipChange.AddLearner(
                new MemberInfo(other.Id, other.Node!.Parts.Shared.Incarnation, "node:9090", "http://node:8080")
            )
        );
        _cluster.AwaitSameState();
        leader.Loops!.Hold(Loop.Log, leader.Clock.ToOwn(Now + 5_000_000));
        Change(leader, MembershipChange.Promote(other.Id));
        _cluster.RunFor(20);
        Assert.True(raft.Membership!.IsJoint);
        Observe(Now);
        Observe(Now + TooLongMicroseconds);
    }

    private void Change(SimulatedNode leader, MembershipChange change)
    {
        RaftNode raft = leader.Node!.Parts.Replica.Shards[0].Raft;
        _cluster.RunUntil(
            () =>
                raft.ProposeMembershipChange(change, leader.Clock.MonotonicMicroseconds / 1000)
                == MembershipChangeResult.Accepted,
            "the change is accepted",
            3_000
        );
        leader.Node.Parts.Replica.Handle!.Wake();
    }

    private void HangLogAndEnqueue(SimulatedNode leader)
    {
        leader.Loops!.Hold(Loop.Log, leader.Clock.ToOwn(Now + 5_000_000));
        Task<Runtime.CommandOutcome> open = _cluster.EnqueueAsync(leader, "work", "1").AsTask();
        _cluster.RunFor(20);
        Assert.False(open.IsFaulted);
        Assert.Same(leader, _cluster.Leader());
    }

    private void Observe(long nowMicroseconds) => _watch.Observe(Leader, Leader.Node!, nowMicroseconds);
}
