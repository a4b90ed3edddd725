using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

/// <summary>Tests which pages are evicted and how they are read back.</summary>
public sealed class EvictionTests
{
    [Fact]
    public void AScanLargerThanMemoryDoesNotEvictHotPages()
    {
        const int Hot = 12;
        CheckpointWorld world = Filled(51, pages: 2000, residentPages: 100);
        for (int i = 0; i < 400; i++)
            TouchHot(world, Hot);
        long before = world.Store.Counters.ColdReads;
        for (uint page = 100; page < 2000; page++)
        {
            world.Store.BeginStep();
            world.Model.Read(world.Store, page);
            world.Model.Read(world.Store, page); // A second access in the same step must not count as reuse.
            TouchHot(world, Hot);
        }

        Assert.Equal(before + 1900, world.Store.Counters.ColdReads);
        world.AssertBounded();
    }

    /// <summary>
    /// Per-page metadata counts against the memory budget, so fewer pages may stay resident as the state grows.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void AGrowingStateReleasesPageMemory()
    {
        const int ChunkPages = 512;
        CheckpointWorld world = Filled(54, pages: 8_000, residentPages: 4_096);
        Assert.InRange(world.Store.FilledBytes, 7 * ChunkPages * PageStore.PageSize, 8 * ChunkPages * PageStore.PageSize);
        while (world.Store.AllocatedPages < 60_000)
        {
            world.Store.BeginStep();
            world.Model.Allocate(world.Store);
        }

        Assert.InRange(world.Store.FilledBytes, 5 * ChunkPages * PageStore.PageSize, 6 * ChunkPages * PageStore.PageSize);
        for (uint page = 1; page < 60_000; page += 7)
            world.Model.Read(world.Store, page);
        Assert.InRange(world.Store.FilledBytes, 5 * ChunkPages * PageStore.PageSize, 6 * ChunkPages * PageStore.PageSize);
    }

    [Fact]
    public void OpeningReadsNoPageAndAPinReadsOne()
    {
        CheckpointWorld world = Filled(52, pages: 3000, residentPages: 64);
        world.File.Dispose();
        var disk = new CountingDisk(world.Disk);
        CheckpointFile file = CheckpointFile.OpenOrCreate(disk, CheckpointWorld.Path, world.Options);
        using PageStore store = file.Load(world.StoreOptions);
        Assert.InRange(disk.ReadBytes, 1, 40 * PageStore.PageSize);
        Assert.Equal(3000, store.AllocatedPages);
        Assert.Equal(0, store.Counters.ResidentPages);
        long before = disk.ReadBytes;
        using (store.Pin(new PageNumber(1234), PageIntent.Read))
            Assert.Equal(before + PageStore.PageSize, disk.ReadBytes);
        using (store.Pin(new PageNumber(1234), PageIntent.Write))
            Assert.Equal(before + PageStore.PageSize, disk.ReadBytes);
        Assert.Equal(3001u, store.Allocate().Value);
    }

    [Fact]
    public void ACorruptedPageIsReportedAndNotServed()
    {
        CheckpointWorld world = Filled(53, pages: 60, residentPages: 16);
        var reported = new List<Exception>();
        using PageStore store = world.File.Load(new PageStoreOptions { MaxResidentPages = 16, OnUnreadable = reported.Add });
        using (IDiskFile raw = world.Disk.Open(CheckpointWorld.Path, create: false))
        {
            for (long at = 2; at < raw.Length / PageStore.PageSize; at++)
                world.Disk.FlipBit(CheckpointWorld.Path, (at * PageStore.PageSize) + 9, 1);
        }

        CheckpointCorruptedException thrown = Assert.Throws<CheckpointCorruptedException>(() => Touch(store, 17));
        Assert.Equal(new PageNumber(17), thrown.Corruption.Page);
        Assert.Same(thrown, Assert.Single(reported));
        Assert.Equal(0, store.LivePins);
    }

    [Fact]
    public void CorruptionOfAnEvictedDirtyPageIsDetected()
    {
        CheckpointWorld world = Filled(54, pages: 60, residentPages: 16);
        for (uint page = 1; page <= 60; page++)
            world.Model.Write(world.Store, page, world.Random);
        Assert.True(world.Store.Counters.EvictionWrites > 0);
        world.Model.AssertHeldBy(world.Store);
        long slots = world.File.FileBytes / PageStore.PageSize;
        for (long at = 2; at < slots; at++)
            world.Disk.FlipBit(CheckpointWorld.Path, (at * PageStore.PageSize) + 9, 1);
        Assert.Throws<CheckpointCorruptedException>(() =>
        {
            for (uint page = 1; page <= 60; page++)
                Touch(world.Store, page);
        });
    }

    [Fact]
    public void AReadErrorIsNotCorruption()
    {
        CheckpointWorld world = Filled(55, pages: 60, residentPages: 16);
        world.File.Dispose();
        var reported = new List<Exception>();
        var disk = new CountingDisk(world.Disk) { FailReads = false };
        CheckpointFile file = CheckpointFile.OpenOrCreate(disk, CheckpointWorld.Path, world.Options);
        using PageStore store = file.Load(new PageStoreOptions { MaxResidentPages = 16, OnUnreadable = reported.Add });
        disk.FailReads = true;
        Assert.Throws<DiskException>(() => Touch(store, 17));
        Assert.IsType<DiskException>(Assert.Single(reported));
    }

    /// <summary>
    /// Every page in memory is dirty and changes again while a checkpoint is being written. The changed pages must be written to
    /// disk early, so that memory use stays bounded.
    /// </summary>
    [Fact]
    public void ChangesDuringACheckpointAreWrittenEarlyAndMemoryStaysBounded()
    {
        CheckpointWorld world = Filled(56, pages: 400, residentPages: 64);
        for (uint page = 1; page <= 400; page++)
            world.Model.Write(world.Store, page, world.Random);
        ulong expected = world.Store.ComputeRootHash();
        using CheckpointWriter writer = world.Begin();
        for (int round = 0; round < 3; round++)
        {
            for (uint page = 1; page <= 400; page++)
            {
                world.Store.BeginStep();
                world.Model.Write(world.Store, page, world.Random);
                world.AssertBounded();
            }

            if (writer.Outcome == CheckpointOutcome.Writing)
                writer.RunOnce();
        }

        while (writer.Outcome == CheckpointOutcome.Writing)
            writer.RunOnce();
        Assert.Equal(expected, writer.RootHash);
        writer.Commit();
        world.Model.AssertHeldBy(world.Store);
        Assert.True(world.Check().IsClean);
        world.Checkpoint();
        world.Reopen();
        Assert.Equal(0, world.File.Slots.EvictedSlots);
    }

    /// <summary>
    /// The state hash must be correct without loading any page into memory, whether a page is resident, in the last checkpoint,
    /// evicted since then, or part of a checkpoint that is in progress or was aborted.
    /// </summary>
    [Fact]
    public void TheInPlaceHashCoversAllPagesWithoutLoadingAny()
    {
        CheckpointWorld world = Filled(58, pages: 300, residentPages: 32);
        for (int round = 0; round < 40; round++)
        {
            for (uint page = 1; page <= 300; page += 1 + (uint)(round % 7))
                world.Model.Write(world.Store, page, world.Random);
            CheckpointWriter? writer = round % 3 == 0 ? world.Begin() : null;
            writer?.RunOnce();
            for (uint page = 2; page <= 300; page += 5)
                world.Model.Write(world.Store, page, world.Random);
            AssertHashInPlace(world.Store);
            writer?.Abort();
            AssertHashInPlace(world.Store);
            if (round % 5 == 4)
                world.Checkpoint();
        }

        world.Checkpoint();
        Assert.Equal(world.File.RootHash, world.Store.ComputeRootHashInPlace());
        Assert.True(world.Store.Counters.Evictions > 0);
    }

    private static void AssertHashInPlace(PageStore store)
    {
        PageCounters before = store.Counters;
        ulong hash = store.ComputeRootHashInPlace();
        Assert.Equal(before, store.Counters);
        Assert.Equal(store.ComputeRootHash(), hash);
    }

    [Fact]
    public void SlotsOfEvictedPagesAreReclaimed()
    {
        CheckpointWorld world = Filled(57, pages: 300, residentPages: 32);
        for (int round = 0; round < 60; round++)
        {
            for (uint page = 1; page <= 300; page++)
                world.Model.Write(world.Store, page, world.Random);
            if (round % 5 == 4)
                world.Begin().Abort();
            if (round % 7 == 6)
                world.Checkpoint();
        }

        // The file may hold three copies of the state (the newest checkpoint, the older one and the evicted dirty pages), plus
        // one preallocated extent.
        long bound = (3 * 306) + (world.Options.ExtentBytes / PageStore.PageSize) + Superblock.SlotCount;
        Assert.InRange(world.File.FileBytes / PageStore.PageSize, 1, bound);
        world.Checkpoint();
        Assert.True(world.Check().IsClean);
        CheckpointCheckReport report = world.Check();
        Assert.Equal(report.UsedSlots, world.File.Slots.Busy.Count());
        world.Model.AssertHeldBy(world.Store);
    }

    [Fact]
    public void OnAFullDiskMemoryGrowsOnlyUpToTheOvershootLimit()
    {
        CheckpointWorld world = Filled(58, pages: 100, residentPages: 32);
        while (world.File.Slots.FreeSlots > 0)
            world.File.Slots.TryTake(null, SlotUse.Checkpoint, 64, out _, out _);
        world.Disk.CapacityBytes = world.File.FileBytes;
        using PageStore store = world.File.Load(new PageStoreOptions { MaxResidentPages = 32, OvershootPages = 20 });
        uint written = 0;
        Assert.Throws<StateSpaceException>(() =>
        {
            for (uint page = 1; page <= 100; page++)
            {
                Touch(store, page, PageIntent.Write);
                written = page;
            }
        });
        Assert.True(store.IsShortOfSpace);
        Assert.InRange(written, 30u, 60u);
    }

    [Fact]
    public void MemoryReturnsToItsBoundWhenSpaceIsAvailableAgain()
    {
        CheckpointWorld world = Filled(59, pages: 100, residentPages: 32);
        while (world.File.Slots.FreeSlots > 0)
            world.File.Slots.TryTake(null, SlotUse.Checkpoint, 64, out _, out _);
        world.Disk.CapacityBytes = world.File.FileBytes;
        for (uint page = 1; page <= 80; page++)
            world.Model.Write(world.Store, page, world.Random);
        Assert.True(world.Store.IsShortOfSpace);
        Assert.True(world.Store.Counters.ResidentPages > 32);
        world.Disk.CapacityBytes = null;
        world.Model.AssertHeldBy(world.Store);
        world.AssertBounded();
        Assert.False(world.Store.IsShortOfSpace);
    }

    /// <summary>
    /// When a full disk prevents eviction, the store must report it before memory reaches its hard limit. The apply loop can then
    /// pause between two log entries and resume when space is available, instead of failing in the middle of one.
    /// </summary>
    [Fact]
    public void OutOfSpaceIsReportedBeforeTheHardLimit()
    {
        CheckpointWorld world = Filled(60, pages: 200, residentPages: 32);
        while (world.File.Slots.FreeSlots > 0)
            world.File.Slots.TryTake(null, SlotUse.Checkpoint, 64, out _, out _);
        world.Disk.CapacityBytes = world.File.FileBytes;
        using PageStore store = world.File.Load(new PageStoreOptions { MaxResidentPages = 32, OvershootPages = 40 });
        uint page = 1;
        for (; !store.IsOutOfSpace; page++)
            Touch(store, page, PageIntent.Write);
        Assert.InRange(store.Counters.ResidentPages, 32, 62);
        store.RetryEviction();
        Assert.True(store.IsOutOfSpace);

        world.Disk.CapacityBytes = null;
        store.RetryEviction();
        Assert.False(store.IsOutOfSpace);
        for (; page <= 200; page++)
            Touch(store, page, PageIntent.Write);
    }

    /// <summary>
    /// After a peer's checkpoint is installed, the old state stays in use until the apply loop switches over. The two states must
    /// therefore not share slots in the checkpoint file.
    /// </summary>
    [Fact]
    public void AStoreStaysUsableAfterAnInstalledCheckpointReplacesIt()
    {
        CheckpointWorld world = Filled(63, pages: 100, residentPages: 16);
        PageStore old = world.Store;
        for (uint page = 1; page <= 50; page++)
            world.Model.Write(old, page, world.Random);
        CheckpointWorld sender = Filled(64, pages: 120, residentPages: 0);
        using (CheckpointReader reader = sender.File.OpenReader()!)
        using (CheckpointInstaller installer = world.File.BeginInstall(verifyOwn: false))
        {
            installer.SetTargetFrom(reader);
            CheckpointTransfer.FetchAll(reader, installer);
            Assert.Equal(CheckpointOutcome.Ready, installer.Assemble());
            installer.Commit();
        }

        using PageStore fresh = world.File.Load(world.StoreOptions);
        for (uint page = 1; page <= 120; page++)
            sender.Model.Write(fresh, page, sender.Random);
        for (uint page = 40; page <= 100; page++)
            world.Model.Write(old, page, world.Random);
        world.Model.AssertHeldBy(old);
        sender.Model.AssertHeldBy(fresh);
        old.Dispose();
        for (uint page = 1; page <= 120; page++)
            sender.Model.Write(fresh, page, sender.Random);
        sender.Model.AssertHeldBy(fresh);
        Assert.True(world.Check().IsClean);
    }

    [Fact]
    public void InvalidMemoryLimitsAreRejected()
    {
        var world = new CheckpointWorld(62);
        Assert.Throws<InvariantViolationException>(() =>
            PageStore.Create(new PageStoreOptions { MaxResidentPages = PageStore.MinResidentPages - 1 }, world.File)
        );
        Assert.Throws<InvariantViolationException>(() => PageStore.Create(new PageStoreOptions { MaxResidentPages = 100 }));
    }

    private static CheckpointWorld Filled(ulong seed, int pages, int residentPages)
    {
        var world = new CheckpointWorld(seed, residentPages: residentPages);
        for (int i = 1; i < pages; i++)
            world.Model.Allocate(world.Store);
        for (uint page = 1; page <= pages; page++)
            world.Model.Write(world.Store, page, world.Random);
        world.Checkpoint();
        return world;
    }

    private static void TouchHot(CheckpointWorld world, int pages)
    {
        world.Store.BeginStep();
        for (uint page = 1; page <= pages; page++)
            world.Model.Read(world.Store, page);
    }

    private static void Touch(PageStore store, uint page, PageIntent intent = PageIntent.Read)
    {
        using PageHandle handle = store.Pin(new PageNumber(page), intent);
    }
}
