using System.Buffers.Binary;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.Storage;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// Tests the offline check of a data directory. In addition to valid checksums, its files must be consistent with each other.
/// </summary>
public sealed class DirectoryCheckTests
{
    private const string Checkpoint = "/data/shard-0/checkpoint";

    [Fact]
    public void AStoppedNodesDirectoryHasNoProblems()
    {
        FakeDisk disk = Stopped();
        CheckReport report = DirectoryCheck.Check(disk, "/data", _ => { });
        Assert.Empty(report.Problems);
        Assert.Equal(2, report.Notes.Count(note => note.Contains("checkpoint at index", StringComparison.Ordinal)));
        Assert.True(Assert.Single(report.Logs).FirstIndex > new LogIndex(1));
    }

    [Fact]
    public void ALogWithoutItsCheckpointIsReported()
    {
        FakeDisk disk = Stopped();
        disk.Delete(Checkpoint);
        Assert.Matches("^shard 0: the log begins at [0-9]+, and no checkpoint precedes it$", SingleProblem(disk));
        Assert.False(disk.FileExists(Checkpoint));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void AGapBetweenCheckpointAndLogIsReported()
    {
        FakeDisk disk = Stopped();
        byte[] early = Stopped(jobs: 6).ReadAll(Checkpoint);
        Replace(disk, Checkpoint, early);
        Assert.Matches("^shard 0: the log begins at [0-9]+, and the newest checkpoint ends at [0-9]+$", SingleProblem(disk));
    }

    /// <summary>
    /// The newest checkpoint is lost, but the previous one is intact and the log covers the difference. No data is lost, but the
    /// check must report it, because there is no fallback left for the next failure.
    /// </summary>
    [Fact]
    public void ALostCheckpointIsReported()
    {
        FakeDisk disk = Stopped();
        byte[] content = disk.ReadAll(Checkpoint);
        int newest =
            BinaryPrimitives.ReadInt64LittleEndian(content.AsSpan(16))
            > BinaryPrimitives.ReadInt64LittleEndian(content.AsSpan(4096 + 16))
                ? 0
                : 4096;
        content.AsSpan(newest, 4096).Clear();
        Replace(disk, Checkpoint, content);
        Assert.Matches("^/data/shard-0/checkpoint: the checkpoint at index [0-9]+ is missing$", SingleProblem(disk));
    }

    [Theory]
    [InlineData("damaged")]
    [InlineData("repair")]
    [InlineData("again-17")]
    public void AMarkerFileOfAnUntrustedStateIsReported(string mark)
    {
        FakeDisk disk = Stopped();
        disk.Open($"/data/shard-0/{mark}", create: true).Dispose();
        Assert.StartsWith($"/data/shard-0/{mark}: ", SingleProblem(disk), StringComparison.Ordinal);
    }

    [Fact]
    public void AnInterruptedTransferIsNotAProblem()
    {
        FakeDisk disk = Stopped();
        disk.Open(Checkpoint + ".fetching", create: true).Dispose();
        CheckReport report = DirectoryCheck.Check(disk, "/data", _ => { });
        Assert.Empty(report.Problems);
        Assert.Contains(report.Notes, note => note.Contains("a peer's checkpoint was being fetched", StringComparison.Ordinal));
    }

    /// <summary>
    /// The checkpoint's header (superblock) and its pages all have valid checksums, but belong to different states. The check
    /// must report the mismatch.
    /// </summary>
    [Theory]
    [InlineData(12)] // the offset of the shard id in the superblock
    [InlineData(24)] // the offset of the log index
    [InlineData(48)] // the offset of the state hash
    [Trait("Category", "Long")]
    public void ASuperblockOfAnotherStateIsReported(int field)
    {
        FakeDisk disk = Stopped();
        byte[] content = disk.ReadAll(Checkpoint);
        int superblockOffset =
            BinaryPrimitives.ReadInt64LittleEndian(content.AsSpan(16))
            > BinaryPrimitives.ReadInt64LittleEndian(content.AsSpan(4096 + 16))
                ? 0
                : 4096;
        content[superblockOffset + field] ^= 1;
        uint crc = Crc32C.Compute(content.AsSpan(superblockOffset, 4092));
        BinaryPrimitives.WriteUInt32LittleEndian(content.AsSpan(superblockOffset + 4092), crc);
        Replace(disk, Checkpoint, content);
        Assert.Contains("the state does not match the superblock", SingleProblem(disk), StringComparison.Ordinal);
    }

    private static string SingleProblem(FakeDisk disk) => Assert.Single(DirectoryCheck.Check(disk, "/data", _ => { }).Problems);

    private static void Replace(FakeDisk disk, string path, byte[] content)
    {
        disk.Delete(path);
        using IDiskFile file = disk.Open(path, create: true);
        file.WriteAt(0, content);
        file.DataSync();
    }

    /// <summary>Returns the disk of a stopped node that has written checkpoints.</summary>
    private static FakeDisk Stopped(int jobs = 24)
    {
        var cluster = new SimulatedCluster(1, 1, seed: 71, options => options with { CheckpointLogMiB = 1 });
        cluster.StartAll();
        string big = $"\"{new string('x', 200_000)}\"";
        for (int i = 0; i < jobs; i++)
        {
            cluster.Enqueue(cluster.AwaitLeader(), "work", big);
            cluster.RunFor(300);
        }

        SimulatedNode node = cluster.Nodes[0];
        cluster.Crash(node, CrashMode.ProcessDeath);
        return node.Disk;
    }
}
