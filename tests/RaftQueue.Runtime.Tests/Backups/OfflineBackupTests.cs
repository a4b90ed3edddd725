using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests backups of a stopped node's data directory, in every condition in which it can be found.</summary>
public sealed class OfflineBackupTests
{
    private const string Queue = "q";
    private const string CheckpointPath = "/data/shard-0/checkpoint";

    [Fact]
    public void EntriesThatWereNeverCommittedAreIncluded()
    {
        using SimulatedCluster cluster = Started(nodes: 3);
        SimulatedNode leader = cluster.AwaitLeader();
        cluster.Enqueue(leader, Queue, "1");
        foreach (SimulatedNode follower in cluster.Nodes.Where(node => node != leader))
            cluster.Crash(follower, CrashMode.PowerLoss, silently: true);
        Task unconfirmed = cluster.EnqueueAsync(leader, Queue, "2").AsTask();
        cluster.RunFor(50);
        Assert.False(unconfirmed.IsCompleted);
        long stoppedAtMs = cluster.Clock.WallUnixMs;

        OfflineBackupReport report = AssertRecovers(cluster, leader, jobs: 2);
        Assert.Empty(report.Warnings);
        Assert.InRange(report.LastEntryMs, stoppedAtMs - 100, stoppedAtMs);
    }

    [Fact]
    public void ATornTailIsNotAProblem()
    {
        using SimulatedCluster cluster = Started();
        Enqueue(cluster, "first", "torn");
        cluster.Crash(cluster[1], CrashMode.ProcessDeath);
        CorruptLog(cluster[1].Disk, "torn");
        Assert.Empty(AssertRecovers(cluster, cluster[1], jobs: 1).Warnings);
    }

    [Fact]
    public void EntriesAfterACorruptOneAreLeftOutWithAWarning()
    {
        using SimulatedCluster cluster = Started();
        Enqueue(cluster, "first", "corrupt", "third", "fourth");
        cluster.RunFor(500);
        CorruptLog(cluster[1].Disk, "corrupt");
        Assert.Contains(AssertRecovers(cluster, cluster[1], jobs: 1).Warnings, warning =>
            warning.Contains("are left out", StringComparison.Ordinal)
        );
    }

    [Fact]
    public void CorruptionBeforeTheNewestCheckpointLosesNothing()
    {
        using SimulatedCluster cluster = Started();
        Checkpoint(cluster);
        Enqueue(cluster, "corrupt", "second");
        Checkpoint(cluster);
        Enqueue(cluster, "third");
        CorruptLog(cluster[1].Disk, "corrupt");
        Assert.StartsWith(
            "the log is corrupt",
            Assert.Single(AssertRecovers(cluster, cluster[1], jobs: 3).Warnings),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public void ACorruptNewestCheckpointIsReplacedByTheLog(int earlierCheckpoints)
    {
        using SimulatedCluster cluster = Started();
        for (int i = 0; i < earlierCheckpoints; i++)
            Checkpoint(cluster);
        Enqueue(cluster, "corrupt");
        Checkpoint(cluster);
        Enqueue(cluster, "second");
        Assert.True(Corrupt(cluster[1].Disk, CheckpointPath, "corrupt"));
        Assert.Contains(AssertRecovers(cluster, cluster[1], jobs: 2).Warnings, warning =>
            warning.Contains("corrupt checkpoint", StringComparison.Ordinal)
        );
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void AStateThatIsCorruptOrContradictedIsRejectedIfTheLogCannotRebuildIt(bool isCorrupt)
    {
        using SimulatedCluster cluster = Started();
        Enqueue(cluster, "corrupt");
        for (int i = 0; i < 4; i++)
        {
            Checkpoint(cluster);
            EnqueueLarge(cluster, cluster[1], 8);
        }

        cluster.Crash(cluster[1], CrashMode.ProcessDeath);
        Assert.True(
            isCorrupt
                ? Corrupt(cluster[1].Disk, CheckpointPath, "corrupt")
                : StateMark.Repair.TrySet(cluster[1].Disk, "/data/shard-0")
        );
        AssertRejected(cluster[1].Disk, "has no usable state for shard 0");
    }

    [Fact]
    public void AStateInDoubtIsRebuiltFromTheAgreedCheckpoint()
    {
        using SimulatedCluster cluster = Started();
        LogIndex agreed = Checkpoint(cluster);
        Enqueue(cluster, "doubtful");
        Checkpoint(cluster);
        Assert.True(ReplayMarker.TrySet(cluster[1].Disk, "/data/shard-0", agreed));
        // The corruption would be reported if the newest checkpoint were read.
        Assert.True(Corrupt(cluster[1].Disk, CheckpointPath, "doubtful"));
        Assert.Contains(
            "in doubt",
            Assert.Single(AssertRecovers(cluster, cluster[1], jobs: 1).Warnings),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void AnInterruptedStateTransferLeavesTheEarlierStateIfThereIsOne(bool wasWiped)
    {
        using SimulatedCluster cluster = Started(nodes: 3);
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode late = cluster.Nodes.First(node => node != leader);
        cluster.Enqueue(late, Queue, "1");
        cluster.AwaitSameState();
        cluster.Crash(late, CrashMode.ProcessDeath);
        if (wasWiped)
            cluster.Wipe(late);
        for (int i = 0; i < 4; i++)
        {
            EnqueueLarge(cluster, leader, 8);
            Checkpoint(cluster, leader);
            cluster.RunFor(20_000);
        }

        cluster.Start(late);
        cluster.RunUntil(() => late.Disk.FileExists(CheckpointPath + ".fetching"), "the transfer has begun");
        cluster.Crash(late, CrashMode.ProcessDeath);
        if (wasWiped)
            AssertRejected(late.Disk, "has no usable state for shard 0");
        else
            Assert.Contains(
                "was fetching",
                Assert.Single(AssertRecovers(cluster, late, jobs: 1).Warnings),
                StringComparison.Ordinal
            );
    }

    [Fact]
    public void ADirectoryWithoutDataIsRejected()
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 1);
        AssertRejected(cluster[1].Disk, "is not a data directory");
        cluster.Start(cluster[1]);
        cluster.RunFor(1_000);
        cluster.Crash(cluster[1], CrashMode.ProcessDeath);
        AssertRejected(cluster[1].Disk, "has no usable state for shard 0");
    }

    [Fact]
    public void ThePreviousReleaseRestoresABackupOfItsOwnDirectory()
    {
        static NodeOptions Previous(NodeOptions options) => options with { MaxClusterVersion = ClusterVersions.Oldest };
        using var cluster = new SimulatedCluster(1, 2, seed: 1, Previous);
        cluster.StartAll();
        Enqueue(cluster, "first", "second");
        cluster.RunFor(1_000);
        AssertRecovers(cluster, cluster[1], jobs: 2, Previous);
    }

    [Fact]
    public void AStateLargerThanMemoryNeedsDiskSpaceInstead()
    {
        using SimulatedCluster cluster = Started();
        EnqueueLarge(cluster, cluster[1], 10);
        AssertRecovers(cluster, cluster[1], jobs: 10);

        var full = new FakeDisk { CapacityBytes = 200_000 };
        Assert.Contains(
            "is full",
            Assert.ThrowsAny<IOException>(() => BackUp(cluster[1].Disk, 0, full)).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void ARecoveredClusterCanBeRecoveredAgain()
    {
        using var first = new SimulatedCluster(1, 2, seed: 1);
        first.StartAll();
        Enqueue(first, "first");
        first.RunFor(1_000);
        first.Crash(first[1], CrashMode.ProcessDeath);
        using var second = new SimulatedCluster(1, 2, seed: 2);
        second.Restore(second[1], BackUp(first[1].Disk, first.Clock.WallUnixMs).Backup);
        AssertRecovers(second, second[1], jobs: 1);
        second.StartAll();
        Enqueue(second, "second");
        AssertRecovers(second, second[1], jobs: 2);
    }

    private static SimulatedCluster Started(int nodes = 1)
    {
        var cluster = new SimulatedCluster(nodes, 1, seed: 1);
        cluster.StartAll();
        cluster.AwaitLeader();
        return cluster;
    }

    private static void Enqueue(SimulatedCluster cluster, params string[] words)
    {
        foreach (string word in words)
            cluster.Enqueue(cluster[1], Queue, $"\"{word}\"");
    }

    private static void EnqueueLarge(SimulatedCluster cluster, SimulatedNode node, int jobs)
    {
        for (int i = 0; i < jobs; i++)
            cluster.Enqueue(node, Queue, $"\"{new string('x', 200_000)}\"");
    }

    private static LogIndex Checkpoint(SimulatedCluster cluster, SimulatedNode? node = null)
    {
        Node running = (node ?? cluster[1]).Node!;
        LogIndex index = cluster.Await(running.RequestCheckpointAsync(default), "a checkpoint is requested").Index;
        cluster.RunUntil(() => running.Parts.Files[default].Newest?.Index >= index, "the checkpoint is written");
        cluster.RunFor(2_000);
        return index;
    }

    private static void CorruptLog(FakeDisk disk, string word) =>
        Assert.Contains(disk.ListFiles("/data/wal"), name => Corrupt(disk, $"/data/wal/{name}", word));

    /// <summary>Flips a bit in every copy of a job's payload, and returns whether there was one.</summary>
    private static bool Corrupt(FakeDisk disk, string path, string word)
    {
        byte[] content = disk.ReadAll(path);
        byte[] payload = Encoding.UTF8.GetBytes($"\"{word}\"");
        int start = 0;
        for (; content.AsSpan(start).IndexOf(payload) is >= 0 and var offset; start += offset + 1)
            disk.FlipBit(path, start + offset, 0);
        return start > 0;
    }

    private static (byte[] Backup, OfflineBackupReport Report) BackUp(FakeDisk disk, long nowMs, FakeDisk? scratch = null)
    {
        scratch ??= new FakeDisk();
        scratch.CreateDirectory("/scratch");
        using var output = new MemoryStream();
        var backup = new OfflineBackup(disk, "/data", scratch, "/scratch") { MaxResidentPages = 32 };
        // Nothing is asynchronous, because the output is in memory.
        OfflineBackupReport report = backup.WriteAsync(output, nowMs, CancellationToken.None).GetAwaiter().GetResult();
        return (output.ToArray(), report);
    }

    private static void AssertRejected(FakeDisk disk, string reason) =>
        Assert.Contains(reason, Assert.Throws<IOException>(() => BackUp(disk, 0)).Message, StringComparison.Ordinal);

    /// <summary>Stops the node, and asserts that a cluster restored from its directory has this many jobs and works.</summary>
    private static OfflineBackupReport AssertRecovers(
        SimulatedCluster lost,
        SimulatedNode survivor,
        int jobs,
        Func<NodeOptions, NodeOptions>? configure = null
    )
    {
        if (survivor.IsRunning)
            lost.Crash(survivor, CrashMode.ProcessDeath);
        (byte[] backup, OfflineBackupReport report) = BackUp(survivor.Disk, lost.Clock.WallUnixMs);
        Assert.Equal(jobs, report.Jobs);

        using var restored = new SimulatedCluster(1, report.Shards.Count, seed: 9, configure);
        Assert.Equal(jobs, restored.Restore(restored[1], backup));
        restored.StartAll();
        ShardId shard = restored.Enqueue(restored[1], Queue, "0").Shard;
        using var buffer = new PooledBuffer();
        JobStore store = restored[1].Node!.Parts.Applies[shard.Value].Store;
        Assert.True(store.TryWriteQueue(Encoding.UTF8.GetBytes(Queue), new MessagePackWriter(buffer)));
        var reader = new MessagePackReader(buffer.WrittenSpan);
        Assert.True(QueueView.TryRead(ref reader, out QueueView view));
        Assert.Equal(jobs + 1, view.CountOf(JobState.Ready));
        return report;
    }
}
