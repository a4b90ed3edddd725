using System.Buffers.Binary;
using RaftQueue.Jobs;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;
using RaftQueue.Transport;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// Tests replicas whose pages differ without affecting any command's result. The state hash cannot detect this, so nodes also
/// compare the root hash of their page tree at each checkpoint position, a log index at which all nodes write a checkpoint.
/// </summary>
public sealed class PageRootTests
{
    private const string RepairMarker = "/data/shard-0/repair";
    private const int UnusedByteOffset = 4_000;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Long")]
    public void AnOutvotedNodeStopsAndRecoversTheMajoritysPages(bool leader)
    {
        SimulatedCluster cluster = Started(seed: 201);
        SimulatedNode victim = leader ? cluster.AwaitLeader() : cluster.Nodes.Find(node => node != cluster.AwaitLeader())!;
        Flip(victim, 1);
        for (int i = 0; i < 5; i++)
            Enqueue(cluster, "small");
        cluster.AwaitSameState(); // The flipped bit affects no result, so the state hashes still match.
        StateDivergedException stopped = Assert.Throws<StateDivergedException>(() => RunUntilNextCheckpoint(cluster));
        Assert.Contains("page tree of the checkpoint at index", stopped.Message, StringComparison.Ordinal);
        Assert.Contains("a majority of the voters has a different one", stopped.Message, StringComparison.Ordinal);
        Assert.True(victim.Node!.Completion.IsCompleted);
        Assert.True(victim.Disk.FileExists(RepairMarker));

        cluster.Crash(victim, CrashMode.ProcessDeath);
        cluster.RunUntil(() => cluster.Leader() is not null, "the other nodes continue");
        Enqueue(cluster, "without it");
        cluster.Start(victim);
        cluster.RunUntil(() => victim.Node!.IsReady, "it is back");
        Assert.Contains("pages of the checkpoint", cluster.History, StringComparison.Ordinal);
        Assert.False(victim.Disk.FileExists(RepairMarker));
        RunUntilNextCheckpoint(cluster);
        cluster.AwaitSameState();
        Assert.Single(cluster.Nodes.Select(node => Pages(node).ComputeRootHashInPlace()).Distinct());
    }

    [Fact]
    public void WithoutAnAgreeingMajorityNoNodeServes()
    {
        SimulatedCluster cluster = Started(seed: 202);
        var stopped = new List<SimulatedNode>();
        cluster.NodeFailed = (node, exception) =>
        {
            string message = Assert.IsType<StateDivergedException>(exception).Message;
            Assert.Contains("no majority of the voters agrees on any", message, StringComparison.Ordinal);
            stopped.Add(node);
            cluster.Crash(node, CrashMode.ProcessDeath);
            return true;
        };
        foreach (SimulatedNode node in cluster.Nodes)
            Flip(node, (byte)node.Id.Value);
        SimulatedNode leader = cluster.AwaitLeader();
        for (int i = 0; i < 12; i++)
            _ = cluster.EnqueueAsync(leader, "work", Big).AsTask();
        cluster.RunFor(10_000);
        Assert.NotEmpty(stopped);
        Assert.All(cluster.Nodes, node => Assert.False(node.Disk.FileExists(RepairMarker)));

        // All three nodes have different states, and each must eventually stop. A node stops only after it has seen the state
        // hashes of both others, and the hash of the first node to stop may be lost, even after that node restarts. Meanwhile,
        // the running nodes cannot determine which state is correct and must serve no requests.
        for (int i = 0; i < 10 && stopped.Distinct().Count() < 3; i++)
        {
            foreach (SimulatedNode node in cluster.Nodes.FindAll(node => node.IsRunning))
                AssertServesNoRequests(cluster, node);
            foreach (SimulatedNode node in cluster.Nodes.FindAll(node => !node.IsRunning))
                cluster.Start(node);
            cluster.RunFor(10_000);
        }

        Assert.Equal(cluster.Nodes, stopped.Distinct().OrderBy(node => node.Id));
    }

    [Fact]
    public void OnATieTheLeaderStepsDownAndServiceStopsUntilTheThirdNodeReports()
    {
        SimulatedCluster cluster = Started(seed: 203);
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode third = cluster.Nodes.Find(node => node != leader)!;
        SimulatedNode diverged = cluster.Nodes.Find(node => node != leader && node != third)!;
        cluster.Crash(third, CrashMode.ProcessDeath);
        Flip(diverged, 1);
        RunUntilNextCheckpoint(cluster);
        cluster.RunUntil(() => IsStateUnconfirmed(leader) && IsStateUnconfirmed(diverged), "both states are unconfirmed");
        Assert.Equal("its state differs from other voters'", leader.Node!.Parts.Replica.Shards[0].Raft.LastStepDownReason);
        Assert.Contains("no majority is known to agree on any", cluster.History, StringComparison.Ordinal);
        cluster.RunUntil(() => cluster.Leader() is not null, "one of them leads and can replicate the log to the third node");
        foreach (SimulatedNode node in new[] { leader, diverged })
            AssertServesNoRequests(cluster, node);

        StateDivergedException? stopped = null;
        cluster.NodeFailed = (node, exception) =>
        {
            Assert.Same(diverged, node);
            stopped = Assert.IsType<StateDivergedException>(exception);
            cluster.Crash(node, CrashMode.ProcessDeath);
            return true;
        };
        cluster.Start(third);
        cluster.RunUntil(() => stopped is not null, "the diverged node stops");
        cluster.RunUntil(() => !IsStateUnconfirmed(leader), "the other node's state is confirmed");
        cluster.RunUntil(() => leader.Node!.IsReady && third.Node!.IsReady, "the remaining two nodes are ready");
        Enqueue(cluster, "served again");
    }

    [Fact]
    public void AnUnconfirmedLeaderTriggersACheckpointForANodeThatSkippedTheLast()
    {
        SimulatedCluster cluster = Started(seed: 205);
        (SimulatedNode leader, SimulatedNode third, SimulatedNode diverged) = CauseDisagreementAtSkippedPosition(cluster);

        // Make the node with the correct state the leader. Because its state hash is disputed, it serves no requests, so no
        // client load can trigger another checkpoint.
        cluster.RunUntil(() => cluster.Leader() is not null, "a leader is elected");
        cluster.RunFor(500);
        cluster.AwaitLeader().Node!.Parts.Replica.Post(new HandOver(new ShardId(0), leader.Id));
        cluster.RunUntil(() => cluster.Leader() == leader, "the node with the correct state leads again");
        third.Loops!.Hold("checkpoint", 0);
        var stopped = new List<SimulatedNode>();
        cluster.NodeFailed = (node, exception) =>
        {
            Assert.IsType<StateDivergedException>(exception);
            stopped.Add(node);
            cluster.Crash(node, CrashMode.ProcessDeath);
            return true;
        };
        cluster.RunUntil(() => stopped.Contains(diverged), "the diverged node stops");
        cluster.RunUntil(() => !IsStateUnconfirmed(leader), "the other node's state is confirmed");
        Enqueue(cluster, "served again");
        Assert.Equal([diverged], stopped);
    }

    /// <summary>
    /// Two nodes report different state hashes for a checkpoint that the third node skipped. When the third node leads, it must
    /// break the tie even in an idle cluster, and only the node whose state diverged may stop.
    /// </summary>
    [Theory]
    [InlineData(208)]
    [InlineData(209)]
    [InlineData(210)]
    [Trait("Category", "Long")]
    public void ALeaderThatSkippedTheDisputedPositionBreaksTheTie(ulong seed)
    {
        SimulatedCluster cluster = Started(seed);
        (_, SimulatedNode third, SimulatedNode diverged) = CauseDisagreementAtSkippedPosition(cluster);
        var stopped = new List<SimulatedNode>();
        cluster.NodeFailed = (node, exception) =>
        {
            Assert.IsType<StateDivergedException>(exception);
            stopped.Add(node);
            cluster.Crash(node, CrashMode.ProcessDeath);
            return true;
        };
        for (int i = 0; i < 10 && cluster.Leader() != third && stopped.Count == 0; i++)
        {
            cluster.RunFor(500);
            if (cluster.Leader() is { } other && other != third)
                other.Node!.Parts.Replica.Post(new HandOver(new ShardId(0), third.Id));
            cluster.RunFor(500);
        }

        Assert.Same(third, cluster.Leader());
        third.Loops!.Hold("checkpoint", 0);
        cluster.RunFor(25_000);
        Assert.Equal([diverged], stopped);
        Enqueue(cluster, "served by the majority");
    }

    /// <summary>
    /// The leader's checkpoint hash differs from that of a diverged node, which is now down. The third node skipped that
    /// checkpoint, so it cannot break the tie. The leader must resume service once the third node reports the same hash as the
    /// leader for the next checkpoint.
    /// </summary>
    [Fact]
    public void AnUnconfirmedLeaderResumesOnceAMajorityAgreesOnALaterPosition()
    {
        SimulatedCluster cluster = Started(seed: 305);
        (SimulatedNode leader, SimulatedNode third, SimulatedNode diverged) = CauseDisagreementAtSkippedPosition(cluster);
        cluster.Crash(diverged, CrashMode.ProcessDeath);
        cluster.RunUntil(() => cluster.Leader() is not null, "a leader is elected");
        if (cluster.Leader() != leader)
        {
            cluster.RunFor(500);
            cluster.AwaitLeader().Node!.Parts.Replica.Post(new HandOver(new ShardId(0), leader.Id));
            cluster.RunUntil(() => cluster.Leader() == leader, "the unconfirmed node leads");
        }

        third.Loops!.Hold("checkpoint", 0);
        cluster.RunUntil(() => !IsStateUnconfirmed(leader), "both nodes have reported their page roots", 60_000);
        Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(cluster.AwaitLeader(), "work", "1").Kind);
    }

    /// <summary>
    /// A voter reports a checkpoint that the leader does not have, so the leader has no hash to compare. The voter may be waiting
    /// for a majority to confirm its state, after an earlier hash mismatch with a node that has since been reset. The leader must
    /// trigger exactly one more checkpoint so that all nodes can compare hashes.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void APositionThatOnlyOneVoterHasTriggersAnotherWithoutLoad()
    {
        SimulatedCluster cluster = Started(seed: 306);
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode voter = cluster.Nodes.Find(node => node != leader)!;
        cluster.RunFor(30_000);
        long before = Newest(leader)!.Value.Value;
        cluster.RunFor(30_000);
        Assert.Equal(before, Newest(leader)!.Value.Value);

        byte[] reported = ForwardBytes.Of(NodeMessageKind.CheckpointRoots, [(ulong)before + 1, 0]);
        Assert.True(cluster.Network.Send(voter.Id, leader.Id, FrameKind.Forward, new ShardId(0), urgent: true, reported));
        cluster.RunFor(30_000);
        long after = Newest(leader)!.Value.Value;
        Assert.InRange(after, before + 1, long.MaxValue);
        cluster.RunFor(30_000);
        Assert.Equal(after, Newest(leader)!.Value.Value);
    }

    [Fact]
    public void ANodeReportsTheCheckpointsThatItStartedWith()
    {
        SimulatedCluster cluster = Started(seed: 206);
        SimulatedNode node = cluster.Nodes.Find(each => each != cluster.AwaitLeader())!;
        CheckpointFile file = node.Node!.Parts.Files[new ShardId(0)];
        long[] kept = [file.Older!.Index.Value, file.Newest!.Index.Value];
        var reported = new List<long[]>();
        cluster.Network.Sent = (from, _, kind, _, payload) =>
        {
            if (from == node.Id && kind == FrameKind.Forward && payload[0] == (byte)NodeMessageKind.CheckpointRoots)
            {
                var indexes = new List<long>();
                for (int at = ForwardBytes.NumbersOffset; at < payload.Length; at += 16)
                    indexes.Add(BinaryPrimitives.ReadInt64LittleEndian(payload[at..]));
                reported.Add([.. indexes]);
            }
        };
        cluster.Crash(node, CrashMode.ProcessDeath);
        cluster.Start(node);
        cluster.RunFor(5_000);
        Assert.NotEmpty(reported);
        Assert.All(reported, indexes => Assert.Equal(kept, indexes));
    }

    [Fact]
    public void AnUnconfirmedCheckpointIsNotServed()
    {
        SimulatedCluster cluster = Started(seed: 204);
        RunUntilNextCheckpoint(cluster);
        CheckpointFiles files = cluster.AwaitLeader().Node!.Parts.Files;
        var shard = new ShardId(0);
        files.SetInDoubt(shard, true);
        Assert.Null(files.OpenReader(shard));
        files.SetInDoubt(shard, false);
        using CheckpointReader? reader = files.OpenReader(shard);
        Assert.NotNull(reader);
    }

    internal static string Big => $"\"{new string('x', 150_000)}\"";

    /// <summary>
    /// Makes the leader's pages differ from one follower's at a checkpoint that the third node skips because it is still writing
    /// an earlier one, so that no majority can break the tie.
    /// </summary>
    internal static (SimulatedNode Leader, SimulatedNode Third, SimulatedNode Wrong) CauseDisagreementAtSkippedPosition(
        SimulatedCluster cluster
    )
    {
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode third = cluster.Nodes.Find(node => node != leader)!;
        SimulatedNode diverged = cluster.Nodes.Find(node => node != leader && node != third)!;
        third.Loops!.Hold("checkpoint", cluster.Clock.MonotonicMicroseconds + 3_600_000_000);
        RunUntilNextCheckpoint(cluster, leader, diverged);
        Flip(diverged, 1);
        RunUntilNextCheckpoint(cluster, leader, diverged);
        cluster.RunUntil(() => IsStateUnconfirmed(leader) && IsStateUnconfirmed(diverged), "both states are unconfirmed");
        Assert.False(IsStateUnconfirmed(third));
        return (leader, third, diverged);
    }

    internal static SimulatedCluster Started(ulong seed)
    {
        var cluster = new SimulatedCluster(3, 1, seed, options => options with { CheckpointLogMiB = 1 });
        cluster.StartAll();
        cluster.AwaitLeader();
        RunUntilNextCheckpoint(cluster);
        cluster.RunFor(2_000);
        RunUntilNextCheckpoint(cluster);
        cluster.AwaitSameState();
        return cluster;
    }

    /// <summary>Flips bits in an unused byte of the root page.</summary>
    internal static void Flip(SimulatedNode node, byte bits)
    {
        using PageHandle page = Pages(node).Pin(PageNumber.Root, PageIntent.Write);
        page.Write[UnusedByteOffset] ^= bits;
    }

    internal static int ReadUnusedByte(SimulatedNode node)
    {
        using PageHandle page = Pages(node).Pin(PageNumber.Root, PageIntent.Read);
        return page.Read[UnusedByteOffset];
    }

    internal static bool IsStateUnconfirmed(SimulatedNode node) => node.Node!.Parts.Replica.Shards[0].IsStateUnconfirmed;

    internal static PageStore Pages(SimulatedNode node) => node.Node!.Parts.Applies[0].State.Pages;

    internal static void Enqueue(SimulatedCluster cluster, string payload)
    {
        CommandOutcome outcome = cluster.Enqueue(cluster.AwaitLeader(), "work", $"\"{payload}\"");
        Assert.Equal((OutcomeKind.Applied, ResultCode.Ok), (outcome.Kind, outcome.Code));
    }

    internal static void AssertServesNoRequests(SimulatedCluster cluster, SimulatedNode node)
    {
        CommandOutcome outcome = cluster.Enqueue(node, "work", "1");
        Assert.Equal((OutcomeKind.NotApplied, NotAppliedReason.NoLeader), (outcome.Kind, outcome.Reason));
        CommandOutcome lease = cluster.Await(cluster.LeaseAsync(node, "work", 1, waitMs: 0), "a lease");
        Assert.Equal((OutcomeKind.NotApplied, NotAppliedReason.NoLeader), (lease.Kind, lease.Reason));
        ReadOutcome read = cluster.Await(
            node.Node!.ReadAsync(new ShardId(0), ReadConsistency.Linearizable, 0, static (_, _, _) => true),
            "a read"
        );
        Assert.False(read.Decided);
    }

    /// <summary>
    /// Enqueues jobs until the given nodes, or all running nodes, have a new checkpoint, then gives them time to compare the root
    /// hashes of their checkpoints.
    /// </summary>
    internal static void RunUntilNextCheckpoint(SimulatedCluster cluster, params SimulatedNode[] nodes)
    {
        List<SimulatedNode> running = nodes.Length > 0 ? [.. nodes] : cluster.Nodes.FindAll(node => node.IsRunning);
        List<LogIndex?> before = [.. running.Select(Newest)];
        while (running.Where((node, place) => Newest(node) == before[place]).Any())
        {
            cluster.Enqueue(cluster.AwaitLeader(), "work", Big);
            cluster.RunFor(200);
        }

        cluster.RunFor(1_000);
    }

    internal static LogIndex? Newest(SimulatedNode node) => node.Node!.Parts.Files[new ShardId(0)].Newest?.Index;
}
