using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;
using RaftQueue.Transport;
using static RaftQueue.Runtime.Tests.PageRootTests;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// Tests the case in which two of three nodes have different states and the third cannot break the tie, which leaves both states
/// unconfirmed. Both nodes roll back, once, to the last checkpoint that a majority agreed on and replay the log.
/// </summary>
public sealed class UnconfirmedStateTests
{
    private const string Directory = "/data/shard-0";

    [Theory]
    // Two nodes disagree about the state, and must resolve this by replaying the log. If `thirdIsBack` is true, the third node is
    // running again but cannot break the tie: it needs a checkpoint to catch up, and the other two do not serve theirs.
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void ReplayingTheLogResolvesTheDisagreement(bool thirdIsBack)
    {
        SimulatedCluster cluster = Started(seed: thirdIsBack ? 401UL : 402UL);
        (SimulatedNode leader, SimulatedNode diverged, SimulatedNode third) = CauseDisagreement(cluster);
        List<SimulatedNode> stopped = RecordStops(cluster);
        if (thirdIsBack)
            cluster.Start(third);
        cluster.RunFor(20_000);
        Assert.Empty(stopped);
        Assert.All(new[] { leader, diverged }, node =>
        {
            Assert.True(node.Node!.Status().Shards[0].IsStateUnconfirmed);
            Assert.False(node.Node.IsReady);
        });
        cluster.RunUntil(() => stopped.Count == 2, "both nodes stop to roll back", 60_000);
        Assert.All(stopped, node => Assert.NotNull(ReplayMarker.Read(node.Disk, Directory)));
        foreach (SimulatedNode node in stopped)
            cluster.Start(node);
        cluster.RunUntil(() => cluster.Leader() is { } now && now.Node!.IsReady, "a leader is ready", 60_000);
        Enqueue(cluster, "served again");
        if (!thirdIsBack)
            cluster.Start(third);
        cluster.RunUntil(
            () => cluster.Nodes.TrueForAll(node => node.Node!.IsReady),
            "all nodes are ready, including the third",
            120_000
        );
        for (int i = 0; i < 3; i++)
            RunUntilNextCheckpoint(cluster);
        cluster.AwaitSameState();
        Assert.Single(cluster.Nodes.Select(node => PageRootTests.Pages(node).ComputeRootHashInPlace()).Distinct());
        Assert.Equal(2, stopped.Count);
        Assert.All(cluster.Nodes, node => Assert.Null(ReplayMarker.Read(node.Disk, Directory)));
    }

    /// <summary>
    /// Two nodes disagree about the state, roll back and replay the log, and then differ in the same page again. Another rollback
    /// would not help, so they must keep running without serving requests until an operator intervenes.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void ANodeThatDivergesAgainDoesNotRollBackAgain()
    {
        SimulatedCluster cluster = Started(seed: 403);
        (SimulatedNode leader, SimulatedNode diverged, _) = CauseDisagreement(cluster);
        List<SimulatedNode> stopped = RecordStops(cluster);
        cluster.RunUntil(() => stopped.Count == 2, "both nodes stop to roll back", 60_000);
        cluster.Start(leader);
        cluster.Start(diverged);
        Flip(diverged, 1);
        cluster.RunUntil(() => IsStateUnconfirmed(leader) && IsStateUnconfirmed(diverged), "the states differ again", 60_000);
        cluster.RunFor(200_000);
        Assert.Equal(2, stopped.Count);
        foreach (SimulatedNode node in new[] { leader, diverged })
            AssertServesNoRequests(cluster, node);
        Assert.True(leader.Node!.Status().Shards[0].IsStateUnconfirmed);
    }

    /// <summary>
    /// A node whose state differs from another voter's must be able to roll back to an earlier checkpoint even if it crashes and
    /// restarts first. After the restart, it reports the hashes of both of its checkpoints and learns again which one a majority
    /// agreed on.
    /// </summary>
    [Fact]
    public void AnUnconfirmedNodeRollsBackAfterARestartToo()
    {
        SimulatedCluster cluster = Started(seed: 404);
        (SimulatedNode leader, SimulatedNode diverged, _) = CauseDisagreement(cluster);
        foreach (SimulatedNode node in new[] { leader, diverged })
        {
            cluster.Crash(node, CrashMode.ProcessDeath);
            cluster.Start(node);
        }

        cluster.RunUntil(
            () => IsStateUnconfirmed(leader) && IsStateUnconfirmed(diverged),
            "both states are unconfirmed again",
            60_000
        );
        List<SimulatedNode> stopped = RecordStops(cluster);
        cluster.RunUntil(() => stopped.Count == 2, "both nodes stop to roll back", 60_000);
        foreach (SimulatedNode node in stopped)
            cluster.Start(node);
        cluster.RunUntil(() => cluster.Leader() is { } now && now.Node!.IsReady, "a leader is ready", 60_000);
        Enqueue(cluster, "served again");
    }

    /// <summary>
    /// The nodes are restarted repeatedly before the rollback timeout expires, and each time they write another checkpoint on
    /// which they disagree. These checkpoints must not replace the last one that a majority agreed on.
    /// </summary>
    [Theory]
    [InlineData(CrashMode.ProcessDeath)]
    [InlineData(CrashMode.PowerLoss)]
    [Trait("Category", "Long")]
    public void AnUnconfirmedNodeEventuallyRollsBackDespiteRepeatedRestarts(CrashMode mode)
    {
        SimulatedCluster cluster = Started(seed: 408);
        (SimulatedNode leader, SimulatedNode diverged, _) = CauseDisagreement(cluster);
        for (int run = 0; run < 4; run++)
        {
            LogIndex?[] before = [Newest(leader), Newest(diverged)];
            foreach (SimulatedNode node in new[] { leader, diverged })
            {
                cluster.Crash(node, mode);
                cluster.Start(node);
            }

            cluster.AwaitLeader().Node!.Parts.Replica.Post(new ForceCheckpointPosition(new ShardId(0)));
            cluster.RunUntil(
                () => Newest(leader) > before[0] && Newest(diverged) > before[1],
                "both nodes have another checkpoint",
                20_000
            );
            cluster.RunFor(3_000);
        }

        List<SimulatedNode> stopped = RecordStops(cluster);
        cluster.RunUntil(() => stopped.Count == 2, "both nodes stop to roll back", 60_000);
        foreach (SimulatedNode node in stopped)
            cluster.Start(node);
        cluster.RunUntil(() => cluster.Leader() is { } now && now.Node!.IsReady, "a leader is ready", 60_000);
        Enqueue(cluster, "served again");
        RunUntilNextCheckpoint(cluster);
        Assert.All(new[] { leader, diverged }, node => Assert.Equal(0, ReadUnusedByte(node)));
    }

    /// <summary>
    /// A restarted node does not remember that its state differed from another voter's. It must still not serve its checkpoint,
    /// because a wrong state would gain a majority if the third node installed it.
    /// </summary>
    [Fact]
    public void ARestartedUnconfirmedNodeDoesNotSendItsState()
    {
        SimulatedCluster cluster = Started(seed: 406);
        (_, SimulatedNode diverged, SimulatedNode third) = CauseDisagreement(cluster);
        cluster.Crash(diverged, CrashMode.ProcessDeath);
        cluster.Start(diverged);
        cluster.Start(third);
        cluster.RunUntil(() => IsStateUnconfirmed(diverged), "the state is unconfirmed again", 10_000);
        cluster.RunFor(5_000);
        Assert.Contains("a checkpoint at or above", cluster.History, StringComparison.Ordinal);
        Assert.DoesNotContain("installed", cluster.History, StringComparison.Ordinal);
        Assert.Equal(0, ReadUnusedByte(third));
        Assert.Equal(1, ReadUnusedByte(diverged));
    }

    /// <summary>
    /// A node stops sending its checkpoint mid-transfer when its state turns out to differ from another voter's. Otherwise a
    /// majority could hold a state that may be wrong.
    /// </summary>
    [Fact]
    public void ATransferStopsWhenTheSendersStateBecomesUnconfirmed()
    {
        SimulatedCluster cluster = Started(seed: 407);
        SimulatedNode sender = cluster.AwaitLeader();
        RunUntilNextCheckpoint(cluster);
        cluster.RunFor(5_000);
        using ITransferReader? reader = cluster.Network.Find(sender.Id)!.Source.Open(new ShardId(0), new LogIndex(1));
        Assert.NotNull(reader);
        Assert.True(reader.TryRead([], [], [], out _));
        sender.Node!.Parts.Files.SetInDoubt(new ShardId(0), true);
        Assert.False(reader.TryRead([], [], [], out _));
    }

    /// <summary>
    /// Two followers have different hashes for a checkpoint, so neither knows whether its state is correct. The leader skipped
    /// that checkpoint and keeps running. The followers must serve no requests, including ones that are already waiting.
    /// </summary>
    [Fact]
    public void AnUnconfirmedFollowerServesNoRequestsUnderAConfirmedLeader()
    {
        SimulatedCluster cluster = Started(seed: 405);
        SimulatedNode third = cluster.Nodes.Find(node => node != cluster.AwaitLeader())!;
        cluster.Enqueue(cluster.AwaitLeader(), "later", "1");
        (JobId job, _, _) = Assert.Single(
            TestCommands.Grants(
                cluster.Await(cluster.LeaseAsync(cluster.AwaitLeader(), "later", 1, waitMs: 0, leaseMs: 3_600_000), "a job")
            )
        );
        var waiting = cluster
            .Nodes.FindAll(node => node != third)
            .ConvertAll(node =>
                (
                    Lease: cluster.LeaseAsync(node, "none", 1, waitMs: 600_000).AsTask(),
                    Read: node.Node!.ReadJobAsync(job, withPayload: false, 600_000, ReadConsistency.Linearizable).AsTask()
                )
            );
        (SimulatedNode correct, SimulatedNode skips, SimulatedNode diverged) = CauseDisagreementAtSkippedPosition(cluster);
        Assert.Same(third, skips);
        cluster.RunUntil(
            () => waiting.TrueForAll(each => each.Lease.IsCompleted && each.Read.IsCompleted),
            "no request waits on an unconfirmed state",
            2_000
        );
        Assert.All(waiting, each =>
            Assert.Equal((OutcomeKind.Unknown, false), (each.Lease.Result.Kind, each.Read.Result.Decided))
        );
        for (int i = 0; i < 10 && cluster.Leader() != third; i++)
        {
            cluster.RunFor(500);
            if (cluster.Leader() is { } other && other != third)
                other.Node!.Parts.Replica.Post(new HandOver(new ShardId(0), third.Id));
            cluster.RunFor(500);
        }

        Assert.Same(third, cluster.Leader());
        Assert.False(IsStateUnconfirmed(third));
        foreach (SimulatedNode node in new[] { correct, diverged })
        {
            Assert.True(IsStateUnconfirmed(node));
            AssertServesNoRequests(cluster, node);
        }
    }

    /// <summary>
    /// A diverged node replaces its state with a peer's checkpoint. The disagreement about its old state must no longer count,
    /// because without load no later checkpoint would confirm the new state.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void InstallingACheckpointClearsAnEarlierDisagreement()
    {
        SimulatedCluster cluster = Started(seed: 409);
        (SimulatedNode correct, SimulatedNode third, SimulatedNode diverged) = CauseDisagreementAtSkippedPosition(cluster);
        cluster.Crash(diverged, CrashMode.ProcessDeath);
        third.Loops!.Hold("checkpoint", 0);
        cluster.RunUntil(() => !IsStateUnconfirmed(correct), "a majority confirms the correct state", 60_000);
        for (int i = 0; i < 4; i++)
            RunUntilNextCheckpoint(cluster);
        cluster.Start(diverged);
        cluster.RunUntil(() => diverged.Node!.IsReady, "it is back", 60_000);
        Assert.Contains("installed", cluster.History, StringComparison.Ordinal);
        Assert.Equal(0, ReadUnusedByte(diverged));
        cluster.AfterStep = () => Assert.False(IsStateUnconfirmed(diverged));
        cluster.RunFor(10_000);
    }

    private static List<SimulatedNode> RecordStops(SimulatedCluster cluster)
    {
        var stopped = new List<SimulatedNode>();
        cluster.NodeFailed = (node, exception) =>
        {
            Assert.Contains(
                "The next start replays the log",
                Assert.IsType<StateDivergedException>(exception).Message,
                StringComparison.Ordinal
            );
            stopped.Add(node);
            cluster.Crash(node, CrashMode.ProcessDeath);
            return true;
        };
        return stopped;
    }

    /// <summary>
    /// Stops the third node, lets it fall behind the retained log, and flips a bit on one of the other two, so that their states
    /// differ and no majority can confirm either.
    /// </summary>
    private static (SimulatedNode Leader, SimulatedNode Wrong, SimulatedNode Third) CauseDisagreement(SimulatedCluster cluster)
    {
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode third = cluster.Nodes.Find(node => node != leader)!;
        SimulatedNode diverged = cluster.Nodes.Find(node => node != leader && node != third)!;
        cluster.Crash(third, CrashMode.ProcessDeath);
        for (int i = 0; i < 4; i++)
            RunUntilNextCheckpoint(cluster);
        Flip(diverged, 1);
        RunUntilNextCheckpoint(cluster);
        cluster.RunUntil(() => IsStateUnconfirmed(leader) && IsStateUnconfirmed(diverged), "both states are unconfirmed");
        return (leader, diverged, third);
    }
}
