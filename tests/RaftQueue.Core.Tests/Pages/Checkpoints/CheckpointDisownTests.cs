using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

/// <summary>
/// Crashes at each disk operation while an invalidated checkpoint, whose state the node no longer trusts, is replaced. Either
/// that checkpoint or its replacement must exist afterwards.
/// </summary>
public sealed class CheckpointDisownTests
{
    private const long NewIndex = 100;

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Category", "Long")]
    public void ACrashWhileWritingALocalCheckpointIsSafe(int checkpoints) => CrashAtEveryOperation(checkpoints, WriteOwn);

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Category", "Long")]
    public void ACrashWhileInstallingAPeersCheckpointIsSafe(int checkpoints) => CrashAtEveryOperation(checkpoints, Install);

    /// <summary>
    /// A rollback abandons the newest checkpoint in favor of the older one, and the next checkpoint is then written. A crash at
    /// any disk operation of that write must leave one of these three checkpoints intact.
    /// </summary>
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Category", "Long")]
    public void ACrashWhileWritingACheckpointAfterARollbackIsSafe(int checkpoints)
    {
        CheckpointWorld counted = RolledBack(checkpoints, out long start);
        WriteNextCheckpoint(counted);
        Assert.InRange(counted.Disk.Operations - start, 5, 500);
        for (long at = start + 1; at <= counted.Disk.Operations; at++)
        {
            foreach (CrashMode mode in new[] { CrashMode.ProcessDeath, CrashMode.PowerLoss })
            {
                CheckpointWorld world = RolledBack(checkpoints, out _);
                world.Disk.CrashAtOperation = at;
                Assert.Throws<SimulatedCrashException>(() => WriteNextCheckpoint(world));
                world.Disk.Crash(mode);
                world.ReopenFile();
                world.File.Verify();
                long found = world.File.Newest!.Index.Value;
                Assert.True(
                    found == checkpoints - 1 || found == checkpoints || found == NewIndex,
                    $"operation {at - start}, {mode}: {found}"
                );
                using PageStore store = world.File.Load(world.StoreOptions);
                if (found != NewIndex)
                    world.ByIndex[found].AssertHeldBy(store);
            }
        }
    }

    [Fact]
    public void WithoutAnOlderCheckpointOnlyARollbackToTheEmptyStateWorks()
    {
        var world = new CheckpointWorld(12);
        WriteOwn(world);
        world.ReopenFile();
        world.File.RollBackTo(new LogIndex(NewIndex - 1));
        Assert.Equal(NewIndex, world.File.Newest!.Index.Value);
        world.File.RollBackTo(LogIndex.Zero);
        Assert.Null(world.File.Newest);
        world.ReopenFile();
        Assert.Null(world.File.Newest);
        Assert.Empty(world.File.Corruptions);
    }

    private static CheckpointWorld RolledBack(int checkpoints, out long operations)
    {
        var world = new CheckpointWorld(11);
        for (int i = 0; i < checkpoints; i++)
        {
            world.Churn(60);
            world.Checkpoint();
        }

        world.ReopenFile();
        world.File.RollBackTo(new LogIndex(checkpoints - 1));
        Assert.Equal(checkpoints - 1, world.File.Newest!.Index.Value);
        Assert.Null(world.File.Older);
        operations = world.Disk.Operations;
        return world;
    }

    private static void WriteNextCheckpoint(CheckpointWorld world)
    {
        using PageStore store = world.File.Load(world.StoreOptions);
        world.ByIndex[world.File.Newest!.Index.Value].AssertHeldBy(store);
        Write(store);
        using CheckpointWriter writer = world.File.BeginWrite(store.Freeze(CheckpointWorld.InfoFor(NewIndex)));
        while (writer.RunOnce()) { }

        writer.Commit();
    }

    private static void CrashAtEveryOperation(int checkpoints, Action<CheckpointWorld> replace)
    {
        CheckpointWorld counted = Disowned(checkpoints, out long start);
        replace(counted);
        Assert.InRange(counted.Disk.Operations - start, 5, 500);
        for (long at = start + 1; at <= counted.Disk.Operations; at++)
        {
            foreach (CrashMode mode in new[] { CrashMode.ProcessDeath, CrashMode.PowerLoss })
            {
                CheckpointWorld world = Disowned(checkpoints, out _);
                world.Disk.CrashAtOperation = at;
                Assert.Throws<SimulatedCrashException>(() => replace(world));
                world.Disk.Crash(mode);
                world.ReopenFile();
                Assert.True(
                    world.File.Newest is not null,
                    $"operation {at - start}, {mode}: {string.Join("; ", world.File.Corruptions)}"
                );
                long found = world.File.Newest.Index.Value;
                Assert.True(found == checkpoints || found == NewIndex, $"operation {at - start}, {mode}: {found}");
                world.File.Verify();
                Assert.Equal(found, world.File.Newest.Index.Value);
            }
        }
    }

    /// <summary>
    /// Creates a simulated disk and page store whose newest checkpoint is marked as untrusted. The number of checkpoints
    /// determines which of the file's two superblocks (header blocks) describes that checkpoint.
    /// </summary>
    private static CheckpointWorld Disowned(int checkpoints, out long operations)
    {
        var world = new CheckpointWorld(9);
        for (int i = 0; i < checkpoints; i++)
        {
            world.Churn(60);
            world.Checkpoint();
        }

        world.ReopenFile();
        world.File.Invalidate(isOnlyCorrupt: false);
        operations = world.Disk.Operations;
        return world;
    }

    private static void WriteOwn(CheckpointWorld world)
    {
        using PageStore store = PageStore.Create(world.StoreOptions, world.File);
        Write(store);
        using CheckpointWriter writer = world.File.BeginWrite(store.Freeze(CheckpointWorld.InfoFor(NewIndex)));
        while (writer.RunOnce()) { }

        writer.Commit();
    }

    private static void Install(CheckpointWorld world)
    {
        var sender = new CheckpointWorld(10);
        WriteOwn(sender);
        CheckpointTransfer.Run(sender, world);
    }

    private static void Write(PageStore store)
    {
        for (int i = 0; i < 90; i++)
        {
            using PageHandle handle = store.Pin(store.Allocate(), PageIntent.Write);
            handle.Write[3] = (byte)i;
        }
    }
}
