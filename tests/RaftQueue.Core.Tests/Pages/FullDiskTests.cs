using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

/// <summary>
/// Grows a state until new work is rejected for lack of disk space, then keeps changing its existing pages. The space reserved in
/// the file must suffice for every checkpoint and for applying all entries.
/// </summary>
[Trait("Category", "Long")]
public sealed class FullDiskTests
{
    private const int Resident = 48;

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    [InlineData(4, true)]
    public void ExistingPagesCanBeChangedIndefinitelyOnAFullDisk(ulong seed, bool writesAhead)
    {
        var world = new CheckpointWorld(seed, residentPages: Resident, writesAhead: writesAhead);
        var random = new SplitMix64(seed * 31);
        world.Disk.CapacityBytes = 2_500L * PageStore.PageSize;
        uint pages = 1;
        while (!world.File.IsLowOnSpace)
        {
            for (int i = 0; i < 50; i++)
                world.Model.Allocate(world.Store);
            pages += 50;
            Checkpoint(world, random, pages, changes: 50);
        }

        Assert.InRange(pages, 600u, 1_600u);
        for (int i = 0; i < TestRuns.Times(10); i++)
            Checkpoint(world, random, pages, changes: (int)pages * 2);
        world.Model.AssertHeldBy(world.Store);
        Assert.True(world.Check().IsClean);

        world.Disk.CapacityBytes = null;
        Checkpoint(world, random, pages, changes: 50);
        Assert.False(world.File.IsLowOnSpace);
    }

    /// <summary>
    /// A nearly full disk must be detected as soon as the checkpoint file is opened. Otherwise every restart would accept new
    /// work and consume part of the space that is reserved for changing existing pages.
    /// </summary>
    [Fact]
    public void RestartsDoNotUseUpTheReserve()
    {
        var world = new CheckpointWorld(7, residentPages: Resident);
        var random = new SplitMix64(7);
        world.Disk.CapacityBytes = 2_500L * PageStore.PageSize;
        uint pages = 1;
        for (int start = 0; start < 40; start++)
        {
            while (!world.File.IsLowOnSpace)
            {
                for (int i = 0; i < 50; i++)
                    world.Model.Allocate(world.Store);
                pages += 50;
                Checkpoint(world, random, pages, changes: 50);
            }

            Checkpoint(world, random, pages, changes: (int)pages / 2);
            world.Reopen();
            pages = (uint)world.Store.AllocatedPages;
        }

        Assert.InRange(pages, 600u, 1_600u);
        for (int i = 0; i < 20; i++)
            Checkpoint(world, random, pages, changes: (int)pages * 2);
        Assert.True(world.Check().IsClean);
    }

    /// <summary>
    /// Checkpoints must keep succeeding after other processes have filled the disk, using only the free space reserved inside the
    /// checkpoint file.
    /// </summary>
    [Theory]
    [InlineData(5, false)]
    [InlineData(6, true)]
    public void TheReserveSufficesWhenOthersFillTheDisk(ulong seed, bool writesAhead)
    {
        var world = new CheckpointWorld(seed, residentPages: Resident, writesAhead: writesAhead);
        var random = new SplitMix64(seed * 31);
        uint pages = 1;
        while (pages < 1_000)
        {
            for (int i = 0; i < 50; i++)
                world.Model.Allocate(world.Store);
            pages += 50;
            Checkpoint(world, random, pages, changes: 50);
        }

        Assert.False(world.File.IsLowOnSpace);
        world.Disk.CapacityBytes = world.Disk.UsedBytes;
        for (int i = 0; i < 50; i++)
            Checkpoint(world, random, pages, changes: (int)pages / 2);
        world.Model.AssertHeldBy(world.Store);
        Assert.True(world.Check().IsClean);
    }

    private static void Checkpoint(CheckpointWorld world, SplitMix64 random, uint pages, int changes)
    {
        Change(world, random, pages, changes);
        using CheckpointWriter writer = world.Begin();
        for (int left = changes; writer.RunOnce(); left -= 8)
            Change(world, random, pages, Math.Clamp(left, 0, 8));
        Assert.Equal(CheckpointOutcome.Ready, writer.Outcome);
        writer.Commit();
        RunMaintenance(world);
        while (world.File.Trim()) { }

        while (world.File.Preallocate()) { }
    }

    private static void Change(CheckpointWorld world, SplitMix64 random, uint pages, int changes)
    {
        for (int i = 0; i < changes; i++)
        {
            world.Store.BeginStep();
            world.Model.Write(world.Store, 1 + (uint)random.NextBelow(pages), random);
            world.RunBackgroundWork();
            Assert.False(world.Store.IsOutOfSpace);
            if (i % 16 == 0)
                RunMaintenance(world);
        }
    }

    private static void RunMaintenance(CheckpointWorld world)
    {
        if (world.File.NeedsMaintenance)
            world.File.Maintain();
        world.Store.CleanUpStep();
        if (world.Store.IsShortOfSpace)
            world.Store.RetryEviction();
    }
}
