using RaftQueue.Checkers;
using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.Storage;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// If corrupted checkpoints leave a node without the state that its log continues from, it discards the log and fetches
/// everything. Entries that it had acknowledged must stay safe in the meantime.
/// </summary>
[Trait("Category", "Long")]
public sealed class DiscardedLogTests
{
    private const string CheckpointPath = "/data/shard-0/checkpoint";
    private const string NamesPath = "/data/shard-0/names";
    private static readonly ShardId Shard = new(0);

    [Fact]
    public void ALeaderWithTheCompleteLogSendsIt()
    {
        var cluster = new SimulatedCluster(3, 1, 91, options => options with { CheckpointLogMiB = 1 });
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode victim = cluster.Nodes.Find(node => node != leader)!;
        leader.Loops!.Hold("checkpoint", long.MaxValue);
        Load(cluster, 24);
        Assert.Same(leader, cluster.AwaitLeader());
        Corrupt(cluster, victim);
        cluster.Start(victim);
        Assert.False(Raft(victim).CanVote);
        cluster.RunUntil(() => victim.Node!.IsReady && Raft(victim).CanVote, "the corrupted node has fully recovered", 20_000);
        cluster.AwaitSameState();
    }

    [Fact]
    public void ANodeThatCrashesWhileCatchingUpStillCannotVote()
    {
        var cluster = new SimulatedCluster(3, 1, 93, options =>
            options with
            {
                CheckpointLogMiB = 20,
                WalSegmentBytes = 64 << 20,
            }
        );
        cluster.StartAll();
        Load(cluster, 285);
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode victim = cluster.Nodes.Find(node => node != leader)!;
        LogIndex acknowledged = Raft(victim).LastIndex;
        Corrupt(cluster, victim);
        cluster.Start(victim);
        CrashWhileCatchingUp(cluster, leader, victim);
        cluster.Start(victim);
        Assert.True(Raft(victim).LastIndex < acknowledged, "the node must have crashed before it caught up");
        Assert.False(Raft(victim).CanVote);
        cluster.Network.Heal();
        cluster.RunUntil(() => Raft(victim).CanVote, "the node has fully recovered", 20_000);
        Assert.True(Raft(victim).LastIndex >= acknowledged);
    }

    [Theory]
    [InlineData(CrashMode.ProcessDeath)]
    [InlineData(CrashMode.PowerLoss)]
    public void AcknowledgedJobsAreNotLost(CrashMode mode)
    {
        var cluster = new SimulatedCluster(3, 1, 93, options =>
            options with
            {
                CheckpointLogMiB = 20,
                WalSegmentBytes = 64 << 20,
            }
        );
        cluster.StartAll();
        Load(cluster, 280);
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode victim = cluster.Nodes.Find(node => node != leader)!;
        SimulatedNode other = cluster.Nodes.Find(node => node != leader && node != victim)!;
        cluster.Network.Isolate(other.Id);
        Load(cluster, 5);
        Corrupt(cluster, victim);
        cluster.Start(victim);
        CrashWhileCatchingUp(cluster, leader, victim);
        cluster.Crash(leader, mode);
        cluster.Network.Heal();
        cluster.Start(victim);
        cluster.RunFor(5_000);
        Assert.DoesNotContain(new[] { victim, other }, node => Raft(node).Role == Role.Leader);
        Assert.True(victim.Node!.Status().Shards[0].IsLogIncomplete);
        cluster.Start(leader);
        cluster.RunUntil(() => cluster.Nodes.TrueForAll(node => node.Node!.IsReady), "all nodes are ready", 30_000);
        cluster.AwaitSameState();
        cluster.RunUntil(
            () => !victim.Node!.Status().Shards[0].IsLogIncomplete,
            "the node reports that its log is complete again"
        );
        Assert.Equal(285, victim.Node!.Parts.Applies[0].Store.JobCount);
    }

    [Fact]
    public void TheVoteFloorSurvivesCorruptionOfAFreshlyInstalledCheckpoint()
    {
        var cluster = new SimulatedCluster(3, 1, 95, options => options with { CheckpointLogMiB = 1 });
        cluster.StartAll();
        Load(cluster, 24);
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode victim = cluster.Nodes.Find(node => node != leader)!;
        ShardLink link = leader.Node!.Parts.Applies[0].Link;
        for (LogIndex before = link.CheckpointIndex; link.CheckpointIndex == before; )
            Load(cluster, 1);
        LogIndex acknowledged = Raft(victim).LastIndex;
        Assert.Equal(acknowledged, link.CheckpointIndex);
        Corrupt(cluster, victim);
        cluster.Start(victim);
        cluster.RunUntil(
            () => Wal(victim).Log(Shard).FirstIndex > acknowledged && Wal(victim).DurableIndex(Shard) == acknowledged,
            "the node's log restarts after the checkpoint"
        );

        // The fetched checkpoint is corrupted too, and the node crashes before it has recovered anything.
        Corrupt(cluster, victim);
        cluster.Network.Isolate(victim.Id);
        for (int run = 0; run < 3; run++)
        {
            cluster.Start(victim);
            cluster.RunFor(200);
            Assert.False(Raft(victim).CanVote);
            if (run > 0)
                Assert.Equal(acknowledged, Wal(victim).Recovered(Shard).VoteFloor?.Index);
            cluster.Crash(victim, CrashMode.PowerLoss);
        }

        cluster.Network.Heal();
        cluster.Start(victim);
        cluster.RunUntil(() => victim.Node!.IsReady && Raft(victim).CanVote, "the node has fully recovered", 20_000);
        cluster.AwaitSameState();
    }

    /// <summary>
    /// A stale read returns what this node has applied, so a node that has lost its state must reject the read instead of
    /// reporting that nothing exists.
    /// </summary>
    [Fact]
    public void ANodeWithoutItsStateServesNoStaleReads()
    {
        var cluster = new SimulatedCluster(3, 1, 94, options => options with { CheckpointLogMiB = 1 });
        cluster.StartAll();
        Load(cluster, 24);
        SimulatedNode victim = cluster.Nodes.Find(node => node != cluster.AwaitLeader())!;
        Assert.True(StaleRead(cluster, victim).Found);
        Corrupt(cluster, victim);
        cluster.Network.Isolate(victim.Id);
        cluster.Start(victim);
        cluster.RunFor(1_000);
        ReadOutcome read = StaleRead(cluster, victim);
        Assert.Equal((false, true), (read.Decided, read.LacksState));
        ReadOutcome job = cluster.Await(
            victim.Node!.ReadJobAsync(new JobId(1, Shard, 1), false, 0, ReadConsistency.Stale),
            "a stale read"
        );
        Assert.Equal((false, true), (job.Decided, job.LacksState));
        Assert.False(victim.Node!.IsReady);

        cluster.Network.Heal();
        cluster.RunUntil(() => StaleRead(cluster, victim) is { Decided: true, Found: true }, "the node has its state back");
        Assert.NotEqual(LogIndex.Zero, StaleRead(cluster, victim).Index);
    }

    /// <summary>
    /// The discarded log ended with uncommitted entries that only this node held. The node must not wait to reach that index
    /// again before it serves stale reads.
    /// </summary>
    [Fact]
    public void StaleReadsResumeEvenIfTheDiscardedLogWasLonger()
    {
        var cluster = new SimulatedCluster(3, 1, 97, options => options with { CheckpointLogMiB = 20 });
        cluster.StartAll();
        Load(cluster, 3);
        SimulatedNode victim = cluster.AwaitLeader();
        cluster.Network.Isolate(victim.Id);
        for (int i = 0; i < 10; i++)
        {
            _ = cluster.EnqueueAsync(victim, "work", "1").AsTask();
            cluster.RunFor(10);
        }

        LogIndex held = Raft(victim).LastIndex;
        cluster.Crash(victim, CrashMode.ProcessDeath);
        using (IDiskFile mark = victim.Disk.Open("/data/shard-0/repair", create: true))
            mark.DataSync();
        victim.Disk.SyncDirectory("/data/shard-0");
        cluster.Network.Heal();
        cluster.Start(victim);
        cluster.RunUntil(() => StaleRead(cluster, victim).Decided, "the node serves stale reads again");
        Assert.Equal(Raft(cluster.AwaitLeader()).CommitIndex, StaleRead(cluster, victim).Index);
        Assert.True(StaleRead(cluster, victim).Index < held);
    }

    private static ReadOutcome StaleRead(SimulatedCluster cluster, SimulatedNode node) =>
        cluster.Await(
            node.Node!.ReadAsync(Shard, ReadConsistency.Stale, 0, static (store, _, _) => store.LeasableCount("work"u8) > 0),
            "a stale read"
        );

    /// <summary>
    /// A follower with corrupted data crashes at various points of its recovery, and then the leader goes down. The third node
    /// lacks entries that those two committed together. No leader may be elected without those entries, and every acknowledged
    /// job must survive.
    /// </summary>
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(CrashMode.ProcessDeath, 1)]
    [InlineData(CrashMode.PowerLoss, 1)]
    [InlineData(CrashMode.PowerLoss, 3)]
    public void AcknowledgedJobsSurviveACrashAtAnyPointOfTheRecovery(CrashMode mode, int shards)
    {
        int crashes = 0;
        int recovered = 0;
        for (int at = 0; at < 400; at += 7)
        {
            using var cluster = new SimulatedCluster(3, shards, 96, options => options with { CheckpointLogMiB = 1 });
            cluster.StartAll();
            Load(cluster, 12);
            SimulatedNode leader = cluster.AwaitLeader();
            SimulatedNode victim = cluster.Nodes.Find(node => node != leader)!;
            SimulatedNode other = cluster.Nodes.Find(node => node != leader && node != victim)!;
            cluster.Network.Isolate(other.Id);
            Load(cluster, 8);
            Assert.Same(leader, cluster.AwaitLeader());
            LogIndex committed = Raft(leader).CommitIndex;
            var stored = new LogDurabilityChecker();
            stored.OnStored(Shard, victim.Node!.Parts.Shared.Incarnation, Wal(victim).DurableIndex(Shard).Value);
            Corrupt(cluster, victim);
            if (!CrashesDuringRecovery(cluster, victim, mode, at))
                break;
            crashes++;
            cluster.Crash(leader, mode);
            cluster.Network.Heal();
            cluster.Start(victim);
            stored.OnStart(
                Shard,
                victim.Node!.Parts.Shared.Incarnation,
                victim.Id,
                Raft(victim).LastIndex.Value,
                Raft(victim).CanVote
            );
            cluster.RunFor(2_000);
            if (Raft(victim).LastIndex < committed)
                Assert.DoesNotContain(new[] { victim, other }, node => Raft(node).Role == Role.Leader);
            else
                recovered++;
            cluster.Start(leader);
            cluster.RunUntil(
                () => cluster.Nodes.TrueForAll(node => node.Node!.IsReady),
                $"all nodes are ready after the crash at operation {at}",
                30_000
            );
            cluster.AwaitSameState();
            Assert.Equal(20, victim.Node!.Parts.Applies.Sum(apply => apply.Store.JobCount));
        }

        Assert.InRange(crashes, 15, 44);
        Assert.True(crashes - recovered >= 6, $"{recovered} of {crashes} crashes happened after the node had fully recovered");
    }

    /// <summary>Starts the node with a crash scheduled at a disk operation. Returns false if it recovers first.</summary>
    private static bool CrashesDuringRecovery(SimulatedCluster cluster, SimulatedNode victim, CrashMode mode, int at)
    {
        bool crashed = false;
        cluster.NodeFailed = (node, exception) =>
        {
            if (!IsPlanned(exception))
                return false;
            crashed = true;
            cluster.Crash(node, mode);
            return true;
        };
        victim.Disk.CrashAtOperation = victim.Disk.Operations + 1 + at;
        StartUnlessItDies(cluster, victim, mode, ref crashed);
        cluster.RunUntil(
            () => crashed || (victim.Node!.IsReady && Raft(victim).CanVote),
            "the node has crashed or fully recovered",
            20_000
        );
        victim.Disk.CrashAtOperation = null;
        return crashed;
    }

    private static void StartUnlessItDies(SimulatedCluster cluster, SimulatedNode node, CrashMode mode, ref bool died)
    {
        try
        {
            cluster.Start(node);
        }
        catch (Exception exception) when (IsPlanned(exception))
        {
            died = true;
            node.Disk.CrashAtOperation = null;
            cluster.Crash(node, mode);
        }
    }

    private static bool IsPlanned(Exception exception) =>
        exception is SimulatedCrashException || (exception.InnerException is { } inner && IsPlanned(inner));

    /// <summary>
    /// Crashes the node after it has installed the checkpoint and appended some later entries, but before it has recovered all
    /// entries it had.
    /// </summary>
    private static void CrashWhileCatchingUp(SimulatedCluster cluster, SimulatedNode leader, SimulatedNode victim)
    {
        long checkpoint = leader.Node!.Parts.Applies[0].Link.CheckpointIndex.Value;
        cluster.RunUntil(
            () =>
                cluster.History.Contains(" installed, ", StringComparison.Ordinal)
                && Raft(victim).LastIndex.Value > checkpoint + 1,
            "the node has partially caught up",
            60_000
        );
        cluster.Network.Isolate(victim.Id);
        cluster.RunFor(100);
        cluster.Crash(victim, CrashMode.ProcessDeath);
    }

    private static WriteAheadLog Wal(SimulatedNode node) => node.Node!.Parts.Shared.Wal;

    private static RaftNode Raft(SimulatedNode node) => node.Node!.Parts.Replica.Shards[0].Raft;

    private static void Corrupt(SimulatedCluster cluster, SimulatedNode victim)
    {
        cluster.Crash(victim, CrashMode.ProcessDeath);
        long length = victim.Disk.ReadAll(CheckpointPath).Length;
        for (long offset = 0; offset < length; offset += 4096)
            victim.Disk.FlipBit(CheckpointPath, offset + 100, 3);
        for (long place = 0; place < 2 && victim.Disk.FileExists(NamesPath); place++)
            victim.Disk.FlipBit(NamesPath, (place * 4096) + 100, 3);
        using IDiskFile mark = victim.Disk.Open("/data/shard-0/damaged", create: true);
        mark.DataSync();
        victim.Disk.SyncDirectory("/data/shard-0");
    }

    private static void Load(SimulatedCluster cluster, int jobs)
    {
        string big = $"\"{new string('x', 200_000)}\"";
        for (int i = 0; i < jobs; i++)
        {
            cluster.Enqueue(cluster.AwaitLeader(), "work", big);
            cluster.RunFor(300);
        }
    }
}
