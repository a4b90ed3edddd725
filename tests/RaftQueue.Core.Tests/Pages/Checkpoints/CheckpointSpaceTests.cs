using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

public sealed class CheckpointSpaceTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(32)]
    [Trait("Category", "Long")]
    public void AThousandCheckpointsOfChurnTakeBoundedSpace(int residentPages)
    {
        var world = new CheckpointWorld(21, residentPages: residentPages);
        for (int i = 0; i < 300; i++)
            world.Model.Allocate(world.Store);
        long largest = 0;
        for (int i = 0; i < 1000; i++)
        {
            world.Churn(60, 320);
            world.Checkpoint();
            largest = Math.Max(largest, world.Store.AllocatedPages);
        }

        // The file needs the newest checkpoint, at most 60 pages and 4 page table nodes each for the older and the next
        // checkpoint, and one preallocated extent. If pages are evicted, the file may grow to three copies of the state so that
        // they can be written to consecutive slots.
        long needed = largest + 5 + (2 * (60 + 5)) + (world.Options.ExtentBytes / PageStore.PageSize) + Superblock.SlotCount;
        long bound = residentPages == 0 ? needed : 3 * (largest + 5);
        Assert.InRange(world.File.FileBytes / PageStore.PageSize, 1, bound);
        CheckpointCheckReport report = world.Check();
        Assert.True(report.IsClean);
        world.Reopen();
    }

    [Fact]
    public void TheFileIsTruncatedInSmallSteps()
    {
        CheckpointWorld world = Purged(residentPages: 0);
        for (int i = 0; i < 4; i++)
            world.Checkpoint();
        long largestStep = 0;
        int steps = 0;
        for (bool more = true; more; steps++)
        {
            long before = world.File.FileBytes;
            more = world.File.Trim();
            largestStep = Math.Max(largestStep, before - world.File.FileBytes);
        }

        Assert.Equal(16 * world.Options.ExtentBytes, largestStep);
        Assert.True(steps > 2, $"{steps} steps");
        world.Model.AssertHeldBy(world.Store);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(16)]
    public void AfterAPurgeTheFileShrinksToThreeTimesTheState(int residentPages)
    {
        CheckpointWorld world = Purged(residentPages);
        for (int i = 0; i < 8; i++)
        {
            world.Churn(5, 60);
            world.Checkpoint(between: 1);
            while (world.File.Trim()) { }

            world.Model.AssertHeldBy(world.Store);
        }

        long extent = world.Options.ExtentBytes / PageStore.PageSize;
        long live = world.Store.AllocatedPages + 8;
        Assert.InRange(world.File.FileBytes / PageStore.PageSize, 1, (3 * live) + (7 * extent));
        Assert.True(world.Check().IsClean);
        Assert.Equal(world.File.Slots.Slots - Superblock.SlotCount - world.File.Slots.Busy.Count(), world.File.Slots.FreeSlots);
        world.Reopen();
        world.Churn(50, 60);
        world.Checkpoint();
        world.Reopen();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(16)]
    [Trait("Category", "Long")]
    public void ACrashDuringCompactionLeavesAnIntactCheckpoint(int residentPages)
    {
        for (long at = 1; at < 400; at++)
        {
            CheckpointWorld world = Purged(residentPages);
            world.Disk.CrashAtOperation = world.Disk.Operations + at;
            bool crashed = false;
            try
            {
                for (int i = 0; i < 4; i++)
                {
                    world.Churn(5, 60);
                    world.Checkpoint(between: 1);
                    while (world.File.Trim()) { }
                }
            }
            catch (SimulatedCrashException)
            {
                crashed = true;
            }

            world.Disk.Crash(at % 2 == 0 ? CrashMode.PowerLoss : CrashMode.ProcessDeath);
            long before = world.LastCommitted;
            world.Reopen();
            Assert.InRange(world.File.Newest!.Index.Value, before, before + 1);
            world.Checkpoint();
            Assert.True(world.Check().IsClean);
            if (!crashed)
            {
                Assert.InRange(at, 20, 399);
                return;
            }
        }

        Assert.Fail("the script never completed without a crash");
    }

    /// <summary>
    /// The checkpoint file has grown so that evicted pages can be written to consecutive slots. It must shrink again when other
    /// files use nearly all remaining disk space.
    /// </summary>
    [Fact]
    public void OnANearlyFullDiskTheFileIsTruncated()
    {
        const int Pages = 900;
        const long LogReserve = 400 * PageStore.PageSize;
        const long CopyBytes = (Pages + (Pages / 100) + 4) * (long)PageStore.PageSize;
        var world = new CheckpointWorld(29, CheckpointWorld.Small with { LogReserveBytes = LogReserve }, residentPages: 200);
        for (int i = 1; i < Pages; i++)
            world.Model.Allocate(world.Store);
        for (int i = 0; i < 12; i++)
            Round(300);
        Assert.True(world.File.FileBytes > 2 * CopyBytes, $"{world.File.FileBytes / PageStore.PageSize} slots");
        world.Disk.CapacityBytes = world.Disk.UsedBytes + (LogReserve / 4);
        for (int i = 0; i < 4; i++)
            Round(30);
        long tooLittleForACall = 2 * world.Options.ExtentBytes;
        Assert.InRange(world.Disk.CapacityBytes.Value - world.Disk.UsedBytes, LogReserve - tooLittleForACall, 2 * CopyBytes);
        world.Model.AssertHeldBy(world.Store);
        Assert.True(world.Check().IsClean);

        // The file does not grow again while the disk stays nearly full.
        long slots = world.File.Slots.Slots;
        for (int i = 0; i < 4; i++)
            Round(30);
        Assert.InRange(world.File.Slots.Slots, Pages, slots);
        world.Reopen();

        void Round(int changes)
        {
            for (int i = 0; i < changes; i++)
                Change();
            using (CheckpointWriter writer = world.Begin())
            {
                while (writer.RunOnce())
                    Change();
                Assert.Equal(CheckpointOutcome.Ready, writer.Outcome);
                writer.Commit();
            }

            while (world.File.Trim()) { }
        }

        void Change()
        {
            world.Store.BeginStep();
            world.Model.Write(world.Store, (uint)world.Random.NextBelow(Pages) + 1, world.Random);
        }
    }

    private static CheckpointWorld Purged(int residentPages)
    {
        var world = new CheckpointWorld(28, residentPages: residentPages);
        for (int i = 1; i < 900; i++)
            world.Model.Allocate(world.Store);
        world.Checkpoint();
        for (uint page = 1; page <= 900; page++)
            world.Model.Write(world.Store, page, world.Random);
        world.Checkpoint();
        for (uint page = 2; page <= 900; page++)
        {
            if (page % 30 != 0)
                world.Model.Free(world.Store, page);
        }

        return world;
    }

    [Fact]
    public void AReaderPinsItsCheckpointUntilDisposed()
    {
        var world = new CheckpointWorld(22);
        world.Churn(200, 100);
        world.Checkpoint();
        StateModel kept = world.ByIndex[world.LastIndex];
        CheckpointReader reader = world.File.OpenReader()!;
        for (int i = 0; i < 50; i++)
        {
            world.Churn(100, 100);
            world.Checkpoint();
        }

        long withReader = world.File.FileBytes;
        var receiver = new CheckpointWorld(23);
        using (CheckpointInstaller adopter = receiver.File.BeginInstall(verifyOwn: false))
        {
            adopter.SetTargetFrom(reader);
            CheckpointTransfer.FetchAll(reader, adopter);
            Assert.Equal(CheckpointOutcome.Ready, adopter.Assemble());
            adopter.Commit();
        }

        using PageStore received = receiver.File.Load(new PageStoreOptions());
        kept.AssertHeldBy(received);
        reader.Dispose();
        for (int i = 0; i < 50; i++)
        {
            world.Churn(100, 100);
            world.Checkpoint();
        }

        Assert.InRange(world.File.FileBytes, 1, withReader + world.Options.ExtentBytes);
    }

    [Fact]
    public void AFullDiskIsReportedAndLosesNothing()
    {
        var world = new CheckpointWorld(23);
        world.Churn(150);
        world.Checkpoint();
        world.Disk.CapacityBytes = world.File.FileBytes;
        for (int i = 0; i < 200; i++)
            world.Model.Allocate(world.Store);
        CheckpointWriter writer = world.Begin();
        while (writer.RunOnce()) { }

        Assert.Equal(CheckpointOutcome.DiskFull, writer.Outcome);
        Assert.False(world.Store.IsFrozen);
        Assert.Equal(1, world.File.Newest!.Index.Value);
        Assert.True(world.Check().IsClean);

        // Once space is available again, the next checkpoint contains both the earlier and the newer changes.
        world.Disk.CapacityBytes = null;
        world.Churn(50, 300);
        ulong hash = world.Store.ComputeRootHash();
        Assert.Equal(hash, world.Checkpoint());
        world.Reopen();
        Assert.Equal(3, world.File.Newest!.Index.Value);
    }

    [Theory]
    [InlineData(DiskOperation.Write)]
    [InlineData(DiskOperation.Allocate)]
    public void NoSpaceAtAnyWriterCallIsReportedAsDiskFull(DiskOperation kind)
    {
        const int NoSpace = 28;
        for (int nth = 1; ; nth++)
        {
            var world = new CheckpointWorld(27);
            world.Churn(100);
            world.Checkpoint();
            for (int i = 0; i < 60; i++)
                world.Model.Allocate(world.Store);
            world.Disk.FailNext(kind, nth, NoSpace);
            CheckpointWriter writer = world.Begin();
            while (writer.RunOnce()) { }

            if (writer.Outcome == CheckpointOutcome.Ready)
            {
                Assert.InRange(nth, 3, 100);
                return;
            }

            Assert.Equal(CheckpointOutcome.DiskFull, writer.Outcome);
            world.Churn(20, 100);
            Assert.Equal(world.Store.ComputeRootHash(), world.Checkpoint());
            world.Reopen();
            Assert.Equal(3, world.File.Newest!.Index.Value);
        }
    }

    [Fact]
    public void PreallocatedSpaceLetsTheNextCheckpointFinishOnAFullDisk()
    {
        var world = new CheckpointWorld(24);
        for (int i = 0; i < 100; i++)
            world.Model.Allocate(world.Store);
        world.Checkpoint();
        while (world.File.Preallocate()) { }

        world.Disk.CapacityBytes = world.File.FileBytes;
        for (uint page = 1; page <= 101; page++)
            world.Model.Write(world.Store, page, world.Random);
        world.Checkpoint();
        Assert.False(world.File.Preallocate());
        world.Reopen();
        Assert.Equal(2, world.File.Newest!.Index.Value);
    }
}
