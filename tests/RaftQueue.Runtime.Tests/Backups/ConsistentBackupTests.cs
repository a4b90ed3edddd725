using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>After a restore, every cross-shard effect has happened exactly once or is still pending.</summary>
[Trait("Category", "Long")]
public sealed class ConsistentBackupTests
{
    private const long DayMs = 86_400_000;

    /// <summary>
    /// Every step of a workflow that spans shards must happen exactly once after a restore. This must hold even if the backup is
    /// restored a day later, long after a shard would normally have forgotten which messages it has received.
    /// </summary>
    [Theory]
    [InlineData(1, 1_000)]
    [InlineData(2, 1_000)]
    [InlineData(3, DayMs)]
    [InlineData(4, DayMs)]
    public void EveryEffectHappensOnceAfterARestore(ulong seed, long restoredAfterMs)
    {
        using SimulatedCluster cluster = BusyCluster(seed, out CrossShardFlows flows);
        using var backup = new MemoryStream();
        Finish(cluster, Start(cluster[2], backup));
        AssertRestores(cluster, backup, restoredAfterMs);
        flows.AssertEveryStepHappensOnce();
    }

    [Fact]
    public void ABackupSurvivesLeaderChanges()
    {
        using SimulatedCluster cluster = BusyCluster(5, out CrossShardFlows flows);
        Assert.Contains(cluster[3], Enumerable.Range(0, CrossShardFlows.Shards).Select(cluster.Leader));
        using var backup = new MemoryStream();
        Task<NotAppliedReason> written = Start(cluster[2], backup);
        cluster.RunUntil(() => PausedShards(cluster) > 0, "delivery is paused");
        cluster.Crash(cluster[3], CrashMode.ProcessDeath);
        Finish(cluster, written);
        AssertRestores(cluster, backup);
        flows.AssertEveryStepHappensOnce();
    }

    [Fact]
    public void ConcurrentBackupsAreEachConsistent()
    {
        using SimulatedCluster cluster = BusyCluster(6, out _);
        MemoryStream[] backups = [new(), new(), new()];
        Task<NotAppliedReason>[] written =
        [
            Start(cluster[2], backups[0]),
            Start(cluster[2], backups[1]),
            Start(cluster[3], backups[2]),
        ];
        foreach (Task<NotAppliedReason> each in written)
            Finish(cluster, each);
        foreach (MemoryStream backup in backups)
            AssertRestores(cluster, backup);
    }

    /// <summary>
    /// A cut is a set of checkpoints, one per shard, taken while message delivery between shards is paused. Here the node stalls
    /// until the pause has expired for some shards, so it must take a new cut.
    /// </summary>
    [Fact]
    public void ACutIsRepeatedIfItsPauseExpired()
    {
        using SimulatedCluster cluster = BusyCluster(7, out _);
        cluster[2].Loops!.Hold(Loop.Checkpoint, cluster.Clock.MonotonicMicroseconds + 500_000);
        foreach (ShardId shard in cluster[2].Node!.Shards.Where(shard => shard.Value % 2 == 0))
            cluster.Await(cluster[2].Node!.RequestCheckpointAsync(shard), "a checkpoint");
        using var backup = new MemoryStream();
        Task<NotAppliedReason> written = Start(cluster[2], backup);
        cluster.RunFor(900);
        Assert.Equal(CrossShardFlows.Shards / 2, PausedShards(cluster));
        cluster[2].Pause(8_000);
        Finish(cluster, written);
        AssertRestores(cluster, backup);
    }

    [Fact]
    public void ThePauseOutlastsSlowCommits()
    {
        using var cluster = new SimulatedCluster(1, 2, seed: 13);
        cluster.StartAll();
        cluster.RunFor(2_000);
        cluster[1].DelaySyncs(static () => 6_000);
        _ = Start(cluster[1], Stream.Null);
        ShardApply shard = cluster[1].Node!.Parts.Applies[0];
        LogIndex before = shard.Link.Applied.StartedCheckpointIndex;
        cluster.RunUntil(() => shard.Link.Applied.StartedCheckpointIndex > before, "a checkpoint starts", ms: 120_000);
        Assert.True(shard.Store.DeliveryPausedUntilMs > shard.Store.LastTimestampMs);
    }

    [Fact]
    public void ABackupWaitsForSlowCheckpoints()
    {
        using var cluster = new SimulatedCluster(1, 8, seed: 14);
        cluster.StartAll();
        cluster.RunFor(2_000);
        cluster[1].Loops!.Slow(Loop.Checkpoint, microsecondsPerSlice: 5_000_000, ManualLoopHost.Forever);
        foreach (ShardId shard in cluster[1].Node!.Shards)
            cluster.Await(cluster[1].Node!.RequestCheckpointAsync(shard), "a checkpoint");
        var written = new ValueTask<NotAppliedReason>(Start(cluster[1], Stream.Null));
        Assert.Equal(NotAppliedReason.None, cluster.Await(written, "a backup", 1_800_000));
    }

    [Fact]
    public void DeliveryResumesAfterTheNodeThatTakesABackupDies()
    {
        using SimulatedCluster cluster = BusyCluster(8, out CrossShardFlows flows);
        _ = Start(cluster[2], Stream.Null);
        cluster.RunUntil(() => PausedShards(cluster) == CrossShardFlows.Shards, "delivery is paused");
        cluster.Crash(cluster[2], CrashMode.PowerLoss);
        flows.AssertEveryStepHappensOnce();
    }

    [Fact]
    public void DeliveryResumesAtOnceWhenTheClientLeaves()
    {
        using SimulatedCluster cluster = BusyCluster(9, out _);
        using var clientLeft = new CancellationTokenSource();
        Task<NotAppliedReason> written = cluster[2].Node!.WriteBackupAsync(Stream.Null, null, clientLeft.Token);
        cluster.RunUntil(() => PausedShards(cluster) == CrossShardFlows.Shards, "delivery is paused");
        clientLeft.Cancel();
        cluster.RunUntil(() => PausedShards(cluster) == 0, "delivery resumes before the pause expires", ms: 1_000);
        Assert.True(written.IsCanceled);
    }

    [Fact]
    public void ANodeThatCannotWriteCheckpointsGivesUpAndResumesDelivery()
    {
        using SimulatedCluster cluster = BusyCluster(10, out _);
        cluster[2].Loops!.Hold(Loop.Checkpoint, ManualLoopHost.Forever);
        cluster.Await(cluster[2].Node!.RequestCheckpointAsync(default), "a checkpoint");
        using var backup = new MemoryStream();
        var written = new ValueTask<NotAppliedReason>(Start(cluster[2], backup));
        Assert.Equal(NotAppliedReason.CannotRespond, cluster.Await(written, "the backup fails", 60_000));
        Assert.Equal(0, backup.Length);
        cluster.RunUntil(() => PausedShards(cluster) == 0, "delivery resumes", ms: 1_000);
    }

    /// <summary>
    /// While a slow client reads, the checkpoints that its backup started from are discarded. The backup must continue with a
    /// newer consistent set for all shards, without pausing message delivery in the meantime.
    /// </summary>
    [Fact]
    public void ASlowClientReceivesANewerCutOfAllShards()
    {
        using SimulatedCluster cluster = BusyCluster(11, out CrossShardFlows flows);
        using var backup = new StallingStream(afterWrites: 20);
        LogIndex firstCut = default;
        Task<NotAppliedReason> written = cluster[2]
            .Node!.WriteBackupAsync(backup, positions => firstCut = positions[0].Index, default);
        flows.AssertAllOrdersAreDone();
        for (int i = 0; i < 3; i++)
        {
            foreach (ShardId shard in cluster[2].Node!.Shards)
                cluster.Await(cluster[2].Node!.RequestCheckpointAsync(shard), "a checkpoint");
            cluster.RunFor(21_000);
        }

        backup.Resumed.SetResult();
        Finish(cluster, written);
        using (var file = new BackupFile(new MemoryStream(backup.ToArray()), "backup"))
            Assert.True(file.CheckpointOf(default).Info.Index > firstCut);
        AssertRestores(cluster, backup);
    }

    [Fact]
    public void ANodeRunsALimitedNumberOfBackups()
    {
        using SimulatedCluster cluster = BusyCluster(12, out _);
        Task<NotAppliedReason>[] admitted = [.. Enumerable.Range(0, 4).Select(_ => Start(cluster[2], Stream.Null))];
        var oneTooMany = new ValueTask<NotAppliedReason>(Start(cluster[2], Stream.Null));
        Assert.Equal(NotAppliedReason.Overloaded, cluster.Await(oneTooMany, "a rejection"));
        foreach (Task<NotAppliedReason> each in admitted)
            Finish(cluster, each);
        Finish(cluster, Start(cluster[2], Stream.Null));
    }

    /// <summary>
    /// Creates a cluster that is partway through the <c>CrossShardFlows</c> order workload, on a network with varying latency.
    /// </summary>
    private static SimulatedCluster BusyCluster(ulong seed, out CrossShardFlows flows)
    {
        var cluster = new SimulatedCluster(3, CrossShardFlows.Shards, seed, CrossShardFlows.Configure);
        cluster.StartAll();
        for (int shard = 0; shard < CrossShardFlows.Shards; shard++)
            cluster.AwaitLeader(shard);
        cluster.RunFor(6_000); // Let rebalancing spread the shard leaders across the nodes.
        cluster.Network.Conditions = new NetworkConditions { LatePerMille = 200, LateMs = 20 };
        CrossShardFlows started = flows = new CrossShardFlows(cluster);
        started.Enqueue();
        started.StartWorkers();
        cluster.RunUntil(() => started.HasShipped(5), "the first orders are shipped");
        return cluster;
    }

    private static Task<NotAppliedReason> Start(SimulatedNode node, Stream to) => node.Node!.WriteBackupAsync(to, null, default);

    private static void Finish(SimulatedCluster cluster, Task<NotAppliedReason> written) =>
        Assert.Equal(NotAppliedReason.None, cluster.Await(new ValueTask<NotAppliedReason>(written), "a backup", 60_000));

    private static int PausedShards(SimulatedCluster cluster) =>
        cluster[1].Node!.Parts.Applies.Count(shard => shard.Store.DeliveryPausedUntilMs > shard.Store.LastTimestampMs);

    private static void AssertRestores(SimulatedCluster original, MemoryStream backup, long afterMs = DayMs)
    {
        using var restored = new SimulatedCluster(1, CrossShardFlows.Shards, seed: 1, CrossShardFlows.Configure);
        restored.Clock.JumpWallMs(original.Clock.WallUnixMs + afterMs - restored.Clock.WallUnixMs);
        restored.Restore(restored[1], backup.ToArray());
        restored.StartAll();
        new CrossShardFlows(restored).AssertEveryStepHappensOnce();
    }

    /// <summary>A client that stops reading until the test resumes it.</summary>
    private sealed class StallingStream(int afterWrites) : MemoryStream
    {
        private int _writes;

        public TaskCompletionSource Resumed { get; } = new();

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (++_writes > afterWrites)
                await Resumed.Task.ConfigureAwait(false);
            Write(buffer.Span);
        }
    }
}
