using RaftQueue.Jobs;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Every release must restore the backups of all earlier releases to the same state.</summary>
public sealed class GoldenBackupTests
{
    private const string BackupName = "backup.br";
    private const string ExpectedName = "backup.txt";

    private static readonly string[] s_queues = ["a", "b", "c", "d"];

    [Theory]
    [MemberData(nameof(GoldenFiles.Versions), MemberType = typeof(GoldenFiles))]
    public void TheStoredBackupRestoresAndServesItsJobs(byte version)
    {
        var files = new GoldenFiles(version);
        if (files == GoldenFiles.ToGenerate)
            Generate(files);
        string[] expected = files.ReadLines(ExpectedName);
        byte[] backup = files.ReadCompressed(BackupName);

        List<string> actual = files.Run("the backup cannot be restored.", () => RestoreAndDescribe(backup, version));

        if (!actual.SequenceEqual(expected))
            throw files.Mismatch($"the restored cluster differs from {ExpectedName}:\n{string.Join('\n', actual)}");
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void ARestoredClusterReachesVersion4ByItselfAndServesTheSameJobs(byte version)
    {
        var files = new GoldenFiles(version);
        Assert.Equal(
            files
                .ReadLines(ExpectedName)
                .Select(line => line.Replace($"version {version}:", "version 4:", StringComparison.Ordinal)),
            RestoreAndDescribe(files.ReadCompressed(BackupName), ClusterVersions.Newest, waitMs: 2_000)
        );
    }

    /// <summary>The number is a literal, so that dropping a version cannot also drop the test of its backup.</summary>
    [Fact]
    public void EveryVersionSinceTheFirstReleaseIsSupported() => Assert.Equal(2, ClusterVersions.Oldest);

    /// <summary>Describes the restored state of each shard, and the jobs that the new cluster then hands out.</summary>
    /// <param name="maxVersion">The newest version that the node supports, which can keep the cluster at the backup's.</param>
    private static List<string> RestoreAndDescribe(byte[] backup, byte maxVersion, int waitMs = 0)
    {
        using var cluster = new SimulatedCluster(1, GoldenFiles.Shards, seed: 1);
        cluster[1].InstalledRelease = maxVersion;
        using (var file = new BackupFile(new MemoryStream(backup), "backup"))
            cluster.Clock.JumpWallMs(file.TakenAtMs - cluster.Clock.WallUnixMs);
        List<string> lines = [$"{cluster.Restore(cluster[1], backup)} jobs"];
        for (int shard = 0; shard < GoldenFiles.Shards; shard++)
        {
            using CheckpointFile file = OpenCheckpoint(cluster, shard);
            lines.Add($"shard {shard}: index {file.Newest!.Index}, state {file.Newest.StateHash:x16}, root {file.RootHash:x16}");
        }

        Start(cluster);
        cluster.RunFor(waitMs);
        foreach (string queue in s_queues)
        {
            CommandOutcome outcome = cluster.Await(cluster.LeaseAsync(cluster[1], queue, 10, 0), "leases");
            byte version = cluster[1].Node!.Parts.Applies[outcome.Shard.Value].Store.ClusterVersion;
            foreach ((JobId job, _, string payload) in TestCommands.Grants(outcome))
                lines.Add($"queue {queue}, cluster version {version}: job {job} with payload {payload}");
        }

        return lines;
    }

    /// <summary>Starts a node from the stored checkpoints, adds a job to each of the known queues, and takes a backup.</summary>
    private static void Generate(GoldenFiles files)
    {
        SimulatedCluster NewCluster() =>
            new(1, GoldenFiles.Shards, seed: 1, options => options with { MaxClusterVersion = files.Version });

        // Restoring an empty cluster prepares a directory in which a checkpoint needs no log.
        using SimulatedCluster empty = NewCluster();
        Start(empty);
        using SimulatedCluster cluster = NewCluster();
        cluster.Restore(cluster[1], BackUp(empty));
        for (int shard = 0; shard < GoldenFiles.Shards; shard++)
        {
            files.CopyTo(GoldenFiles.CheckpointName(shard), cluster[1].Disk, CheckpointPath(shard));
            using CheckpointFile file = OpenCheckpoint(cluster, shard);
            cluster.Clock.JumpWallMs(file.Newest!.TimestampMs - cluster.Clock.WallUnixMs);
        }

        Start(cluster);
        foreach (string queue in s_queues)
            cluster.Enqueue(cluster[1], queue, $"\"for {queue}\"");
        byte[] backup = BackUp(cluster);
        List<string> lines = RestoreAndDescribe(backup, files.Version);
        Assert.All(s_queues, queue =>
            Assert.Contains(lines, line => line.EndsWith($"\"for {queue}\"", StringComparison.Ordinal))
        );
        files.WriteCompressed(BackupName, backup);
        files.WriteLines(ExpectedName, lines);
    }

    private static string CheckpointPath(int shard) => $"/data/shard-{shard}/checkpoint";

    private static CheckpointFile OpenCheckpoint(SimulatedCluster cluster, int shard) =>
        CheckpointFile.OpenOrCreate(cluster[1].Disk, CheckpointPath(shard), new CheckpointOptions());

    private static void Start(SimulatedCluster cluster)
    {
        cluster.StartAll();
        cluster.RunUntil(() => cluster[1].Node!.IsReady, "the node is ready");
    }

    private static byte[] BackUp(SimulatedCluster cluster)
    {
        using var stream = new MemoryStream();
        Task<NotAppliedReason> written = cluster[1].Node!.WriteBackupAsync(stream, null, default);
        Assert.Equal(NotAppliedReason.None, cluster.Await(new ValueTask<NotAppliedReason>(written), "the backup is written"));
        return stream.ToArray();
    }
}
