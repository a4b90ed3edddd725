using RaftQueue.Checkers;
using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation.Tests;

/// <summary>Tests nodes whose apply loop hangs or is slow.</summary>
public sealed class ApplyFaultTests
{
    [Fact]
    public void ALeaderWhoseApplyLoopHangsStepsDownAndRecovers()
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 71);
        cluster.StartAll();
        SimulatedNode hung = cluster.AwaitLeader();
        Hang(cluster, hung, 3_000);
        cluster.RunUntil(() => cluster.Leader() is { } leader && leader != hung, "another node is leader", 1_500);
        Assert.Equal("its apply loop is stuck", hung.Node!.Parts.Replica.Shards[0].Raft.LastStepDownReason);
        Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(cluster.AwaitLeader(), "work", "1").Kind);
        cluster.RunFor(3_000);
        Assert.Null(hung.Loops!.StalledSince(Loop.Apply));
        Assert.Equal(0, hung.Node.Parts.ApplyLoops[0].BusySinceMicroseconds);
        cluster.AwaitSameState();
    }

    [Fact]
    public void ALeaderThatStaysWithAHungApplyLoopIsDetected()
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 72);
        cluster.StartAll();
        SimulatedNode hung = cluster.AwaitLeader();
        var watch = new LeaderWatch(cluster);
        cluster.AfterStep = () => watch.Observe(hung, hung.Node!, cluster.Clock.MonotonicMicroseconds);
        Hang(cluster, hung, 3_000);
        // Keep resetting the time since which the apply loop has been busy, so that the leader never notices the stall. The
        // checker must report that it still leads.
        ApplyLoop apply = hung.Node!.Parts.ApplyLoops[0];
        var violated = Assert.Throws<PropertyViolatedException>(() =>
            cluster.RunUntil(
                () =>
                {
                    apply.BusySinceMicroseconds = 0;
                    return false;
                },
                "a checker reports a violation",
                2_000
            )
        );
        Assert.Contains("still leads", violated.Message, StringComparison.Ordinal);
    }

    /// <summary>
    /// When every apply loop hangs, as when all nodes wait for one shared disk, stepping down would not help, because a new
    /// leader would be stalled too.
    /// </summary>
    [Fact]
    public void IfAllApplyLoopsHangTheLeaderStaysUntilAnotherResumes()
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 74);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        var watch = new LeaderWatch(cluster);
        cluster.AfterStep = () => watch.Observe(leader, leader.Node!, cluster.Clock.MonotonicMicroseconds);
        ShardReplica replica = leader.Node!.Parts.Replica.Shards[0];
        Term term = replica.Raft.Term;
        List<SimulatedNode> others = cluster.Nodes.FindAll(node => node != leader);
        Hang(cluster, others[0], 9_000);
        Hang(cluster, others[1], 5_000);
        cluster.RunFor(120);
        Hang(cluster, leader, 9_000);
        cluster.RunFor(4_800);
        Assert.Equal((Role.Leader, term), (replica.Raft.Role, replica.Raft.Term));
        cluster.RunUntil(() => cluster.Leader() == others[1], "the node whose apply loop resumed is leader", 1_000);
        Assert.Equal("its apply loop is stuck", replica.Raft.LastStepDownReason);
        Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(others[1], "work", "1").Kind);
    }

    /// <summary>
    /// The apply loops of the leader and one follower hang, and the other follower is unreachable. The unreachable follower may
    /// be healthy and able to win an election, so the leader must eventually step down.
    /// </summary>
    [Fact]
    public void IfTheOthersHangOrAreSilentTheLeaderEventuallyStepsDown()
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 75);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        ShardReplica replica = leader.Node!.Parts.Replica.Shards[0];
        List<SimulatedNode> others = cluster.Nodes.FindAll(node => node != leader);
        var watch = new LeaderWatch(cluster);
        cluster.AfterStep = () => watch.Observe(leader, leader.Node!, cluster.Clock.MonotonicMicroseconds);
        Hang(cluster, others[0], 9_000);
        cluster.Network.Cut(leader.Id, others[1].Id);
        cluster.Network.Cut(others[1].Id, leader.Id);
        Hang(cluster, leader, 9_000);
        cluster.RunFor(2_900);
        Assert.Equal(Role.Leader, replica.Raft.Role);
        cluster.RunUntil(
            () => others[1].Node!.Parts.Replica.Shards[0].Raft.Role == Role.Leader,
            "the silent node is leader",
            1_500
        );
        Assert.Equal("its apply loop is stuck", replica.Raft.LastStepDownReason);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ALeaderThatStaysAlthoughAnotherCouldLeadIsDetected(bool isSilent)
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 76);
        cluster.StartAll();
        SimulatedNode hung = cluster.AwaitLeader();
        List<SimulatedNode> others = cluster.Nodes.FindAll(node => node != hung);
        var watch = new LeaderWatch(cluster);
        cluster.AfterStep = () => watch.Observe(hung, hung.Node!, cluster.Clock.MonotonicMicroseconds);
        Hang(cluster, others[0], 9_000);
        if (isSilent)
            cluster.Network.Isolate(others[1].Id);
        else
            Hang(cluster, others[1], 2_000);
        cluster.RunFor(100);
        Hang(cluster, hung, 9_000);
        ApplyLoop apply = hung.Node!.Parts.ApplyLoops[0];
        long begin = cluster.Clock.MonotonicMicroseconds;
        var violated = Assert.Throws<PropertyViolatedException>(() =>
            cluster.RunUntil(
                () =>
                {
                    apply.BusySinceMicroseconds = 0;
                    return false;
                },
                "a checker reports a violation",
                6_000
            )
        );
        Assert.Contains("still leads", violated.Message, StringComparison.Ordinal);
        Assert.InRange((cluster.Clock.MonotonicMicroseconds - begin) / 1000, isSilent ? 3_300 : 2_200, isSilent ? 3_900 : 2_600);
    }

    [Fact]
    public void SlowApplyOnAllNodesCausesNoLeaderChange()
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 73);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        Term term = leader.Node!.Parts.Replica.Shards[0].Raft.Term;
        long end = cluster.Clock.MonotonicMicroseconds + 5_000_000;
        foreach (SimulatedNode node in cluster.Nodes)
            node.Loops!.Slow(Loop.Apply, 120_000, end);
        int completed = 0;
        while (cluster.Clock.MonotonicMicroseconds < end)
        {
            Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(leader, "work", $"{completed++}").Kind);
        }

        // Few enqueues complete, because each one waits for the slowed apply loop.
        Assert.InRange(completed, 10, 60);
        Assert.Equal(
            (Role.Leader, term),
            (leader.Node.Parts.Replica.Shards[0].Raft.Role, leader.Node.Parts.Replica.Shards[0].Raft.Term)
        );
    }

    private static void Hang(SimulatedCluster cluster, SimulatedNode node, long ms) =>
        node.Loops!.Hold(Loop.Apply, cluster.Clock.MonotonicMicroseconds + (ms * 1000));
}
