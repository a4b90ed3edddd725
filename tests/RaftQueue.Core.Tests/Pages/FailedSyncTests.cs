using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

/// <summary>
/// Several loops share one checkpoint file, so if an fsync fails on one loop, the others must not treat their own writes as
/// durable.
/// </summary>
public sealed class FailedSyncTests
{
    [Fact]
    public void AfterAFailedSyncNothingIsCommitted()
    {
        var world = new CheckpointWorld(9, residentPages: 80);
        for (int i = 1; i < 300; i++)
            world.Model.Allocate(world.Store);
        for (uint page = 1; page <= 300; page++)
            world.Model.Write(world.Store, page, world.Random);
        world.Checkpoint();
        for (uint page = 1; page <= 300; page++)
            world.Model.Write(world.Store, page, world.Random);
        Assert.True(world.File.Slots.UnsyncedBytes > 0);
        world.Disk.FailNext(DiskOperation.DataSync);
        // Sync the file as the background loop that evicts pages does. In a real node, this failure would make that loop stop the
        // node.
        Assert.Throws<DiskException>(() => world.File.Sync());

        Assert.Throws<DiskException>(() => world.Checkpoint()); // The checkpoint loop is still running at this point.
        world.Disk.Crash(CrashMode.PowerLoss);
        CheckpointCheckReport report = world.Check();
        Assert.True(report.IsClean, $"{report.CorruptionCount} corruptions found");
        Assert.Equal(new LogIndex(1), CheckpointFile.OpenOrCreate(world.Disk, CheckpointWorld.Path, world.Options).Newest?.Index);
    }
}
