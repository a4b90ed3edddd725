using RaftQueue.Consensus;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation.Tests;

public sealed class ClusterWatchTests
{
    /// <summary>
    /// The checkers see everything that a node did in its last simulation step, even if the process dies or a disk error stops it
    /// in the middle of a loop iteration.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void TheLastStepOfEveryProcessIsObserved()
    {
        int ended = 0;
        for (ulong seed = 1; seed <= 3; seed++)
        {
            SeedPlan plan = SeedPlan.Draw(new RandomStreams(seed)) with
            {
                Nodes = 3,
                Shards = 1,
                DurationMs = 12_000,
                FaultGapMs = 250,
                Weights = [(FaultPattern.Die, 1), (FaultPattern.LosePower, 1), (FaultPattern.HangLog, 1)],
                SkewedClocks = [1],
                NetworkConditions = new NetworkConditions(),
            };
            using SeedRun run = (RunCase.Draw(seed, plan) with { Workload = new Workload(1, 6, 2, 4, 0) }).Prepare();
            run.Run();
            Assert.Empty(run.Findings.All);
            Assert.Equal(0, run.Tally.LivesUnseen);
            ended += run.Tally.LivesEnded;
        }

        Assert.InRange(ended, 30, int.MaxValue);
    }

    /// <summary>
    /// The commit that removes a leader ends its leadership in the same step, but still needs a majority like any other commit.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void TheCommitThatRemovesTheLeaderIsCheckedForAQuorum(bool observesAcks)
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 82);
        var findings = new Findings(_ => "");
        cluster.AfterStep = new ClusterWatch(cluster, shards: 1, findings).AfterStep;
        cluster.StartAll();
        cluster.Enqueue(cluster.AwaitLeader(), "work", "1");
        cluster.AwaitSameState();
        SimulatedNode leader = cluster.AwaitLeader();
        ReplicaLoop replica = leader.Node!.Parts.Replica;
        RaftNode raft = replica.Shards[0].Raft;
        Assert.Equal(
            MembershipChangeResult.Accepted,
            raft.ProposeMembershipChange(MembershipChange.Remove(leader.Id), leader.Clock.MonotonicMicroseconds / 1000)
        );
        replica.Handle!.Wake();
        cluster.RunUntil(
            () =>
                raft.Membership is { IsJoint: false } members
                && !members.IsVoter(leader.Id)
                && raft.CommitIndex < raft.MembershipIndex,
            "the leader has appended the membership that excludes it",
            3_000
        );
        Assert.Equal(Role.Leader, raft.Role);

        // Hide the acknowledgements from the checker.
        if (!observesAcks)
            cluster.Network.Sent = null;
        cluster.RunUntil(() => raft.CommitIndex >= raft.MembershipIndex, "the membership is committed", 3_000);
        Assert.NotEqual(Role.Leader, raft.Role);
        if (observesAcks)
            Assert.Empty(findings.All);
        else
            Assert.Contains(findings.All, finding =>
                finding.Headline.Contains("as committed without a majority", StringComparison.Ordinal)
            );
    }

    /// <summary>
    /// Two of three clocks are briefly correct, and cluster time jumps forward to match them. The checker must accept the jump,
    /// even though the leader's clock is wrong again when the next entry is timestamped.
    /// </summary>
    [Fact]
    public void AStepOfClusterTimeIsCheckedAgainstTheClocksAtThatTime()
    {
        const long WrongMs = -60_000;
        using var cluster = new SimulatedCluster(3, 1, seed: 83);
        var findings = new Findings(_ => "");
        cluster.AfterStep = new ClusterWatch(cluster, shards: 1, findings).AfterStep;
        foreach (SimulatedNode node in cluster.Nodes)
            node.Clock.WallOffsetMs = WrongMs;
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode other = cluster.Nodes.First(node => node != leader);
        cluster.Enqueue(leader, "work", "1");
        long BehindMs() => cluster.Clock.WallUnixMs - leader.Node!.Parts.Replica.Shards[0].Clock.NowMs;
        Assert.InRange(BehindMs(), -WrongMs - 100, -WrongMs + 100);

        leader.Clock.WallOffsetMs = other.Clock.WallOffsetMs = 0;
        cluster.RunUntil(() => BehindMs() < 1_000, "cluster time steps forward", 3_000);
        leader.Clock.WallOffsetMs = WrongMs;
        cluster.RunFor(500);
        cluster.Enqueue(leader, "work", "2");
        Assert.Equal(leader, cluster.Leader());
        Assert.Empty(findings.All);
    }
}
