namespace RaftQueue.Pages.Tests;

/// <summary>
/// Checks that no single step of the page store on the apply loop takes longer as the state or the number of dirty pages grows.
/// </summary>
public sealed class BoundedStepTests
{
    /// <summary>
    /// The search for a page to evict must visit a bounded number of pages. Here all resident pages were used repeatedly, so an
    /// unbounded search by the CLOCK algorithm would pass over them several times.
    /// </summary>
    [Fact]
    public void TheSearchForVictimsDoesNotGrowWithMemory()
    {
        const int Resident = 30_000;
        CheckpointWorld world = new(61, residentPages: Resident);
        for (int i = 0; i < Resident - 1_000; i++)
            world.Store.Allocate();
        for (int round = 0; round < 4; round++)
        {
            world.Store.BeginStep();
            for (uint page = 1; page <= world.Store.AllocatedPages; page++)
                Touch(world.Store, page);
        }

        while (world.Store.Counters.Evictions == 0)
            world.Store.Allocate();
        Assert.InRange(world.Store.MaxVisits, 1, 20 * 1024 + 1);
        Assert.InRange(world.Store.Counters.ResidentPages, 1, Resident);
    }

    /// <summary>
    /// Allocating one page waits for only one search for pages to evict, regardless of how many memory frames the store aims to
    /// keep free.
    /// </summary>
    [Fact]
    public void EachFrameAllocationSubmitsOneEvictionBatch()
    {
        const int Resident = 30_000;
        CheckpointWorld world = new(65, residentPages: Resident);
        int sent = 0;
        while (world.Store.AllocatedPages < Resident - 1_000)
            world.Store.Allocate();
        world.Store.AttachWriter(() => sent++);
        for (int i = 1; i <= 7; i++)
        {
            world.Store.Allocate();
            Assert.Equal(i, sent);
        }
    }

    /// <summary>
    /// Free slots are found one block of the file at a time, and slots that are allocated or released during the sweep are
    /// accounted for.
    /// </summary>
    [Fact]
    public void FreeSlotsAreFoundABlockAtATime()
    {
        const uint BlockSlots = SlotMap.BlockWords * 64;
        const uint Slots = 3 * BlockSlots;
        using var disk = new ShortPagesDisk((int)Slots);
        using CheckpointFile file = CheckpointFile.OpenOrCreate(disk, CheckpointWorld.Path, new CheckpointOptions());
        SlotFile slots = file.Slots;
        while (slots.Slots < Slots)
            slots.TryGrow(slots.Slots);
        var kept = new SlotMap();
        for (uint slot = Superblock.SlotCount; slot < Slots; slot++)
            kept.Add(slot);
        slots.SetKept([kept]);
        slots.Sweep();
        long free = slots.FreeSlots;
        slots.SetKept([]);
        int block = 0;
        Assert.True(slots.SweepNext(ref block));
        Assert.Equal(free + BlockSlots - Superblock.SlotCount, slots.FreeSlots);
        Assert.True(slots.Busy.Contains(BlockSlots));
        Assert.True(slots.TryTake(null, SlotUse.Checkpoint, 1, out uint taken, out _));
        Assert.Equal((uint)Superblock.SlotCount, taken);
        while (slots.SweepNext(ref block)) { }

        Assert.Equal(slots.Slots - Superblock.SlotCount - 1, slots.FreeSlots);
        Assert.Equal(1, slots.Busy.Count());
        slots.Release(null, taken, SlotUse.Checkpoint);
        Assert.Equal(0, slots.Busy.Count());
    }

    [Fact]
    [Trait("Category", "Long")]
    public void FramesOfACommittedCheckpointAreFreedInOneStep()
    {
        const int Pages = 20_000;
        CheckpointWorld world = new(62);
        using CheckpointWriter writer = ChangeAllWhileFrozen(world, Pages);
        while (writer.RunOnce()) { }

        writer.Commit();
        Assert.Equal(2 * Pages, world.Store.Counters.ResidentPages);
        Assert.False(world.Store.CleanUpStep());
        Assert.Equal(Pages, world.Store.Counters.ResidentPages);
        Assert.False(world.Store.NeedsCleanup);
        world.Checkpoint();
        Assert.Equal(Pages, world.Store.Counters.ResidentPages);
    }

    [Fact]
    public void FramesOfAnAbortedCheckpointAreReleasedIncrementally()
    {
        const int Pages = 20_000;
        CheckpointWorld world = new(62);
        using CheckpointWriter writer = ChangeAllWhileFrozen(world, Pages);
        while (writer.BlocksWritten < Pages / 4)
            writer.RunOnce();
        writer.Abort();
        int steps = 0;
        long before = world.Store.Counters.ResidentPages;
        while (world.Store.CleanUpStep())
        {
            long now = world.Store.Counters.ResidentPages;
            // Skip the first cleanup step, because it releases in one go the memory of all pages that the checkpoint writer has
            // already copied.
            if (steps++ > 0)
                Assert.InRange(before - now, 0, 1024 + 256);
            before = now;
        }

        Assert.InRange(steps, Pages / 1300, Pages / 500);
        Assert.Equal(Pages, world.Store.Counters.ResidentPages);
    }

    /// <summary>
    /// If memory is short, page buffers that the checkpoint writer has already copied must be reused before any page is evicted.
    /// </summary>
    [Fact]
    public void FramesThatTheWriterCopiedAreReusedWhileItWrites()
    {
        const int Resident = 600;
        CheckpointWorld world = new(65, residentPages: Resident);
        while (world.Store.AllocatedPages < 300)
            world.Store.Allocate();
        using CheckpointWriter writer = world.File.BeginWrite(world.Store.Freeze(CheckpointWorld.InfoFor(1)));
        for (uint page = 1; page <= 250; page++)
            Change(world.Store, page);
        long copies = world.Store.Counters.ResidentPages;
        while (writer.BlocksWritten < 200)
            writer.RunOnce();
        while (world.Store.Counters.ResidentPages >= copies - 150)
            world.Store.Allocate();
        Assert.Equal(0, world.Store.Counters.Evictions);
        while (writer.RunOnce()) { }

        writer.Commit();
    }

    /// <summary>
    /// Each checkpoint releases its memory frames gradually after it ends. Checks that the next checkpoint can start and be
    /// written, with pages being evicted, before that cleanup is complete.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(40)]
    public void CheckpointsFollowEachOtherBeforeEverythingIsSettled(int residentPages)
    {
        var world = new CheckpointWorld(63, residentPages: residentPages, stepPages: 2);
        for (int i = 0; i < 150; i++)
        {
            world.Churn(40, 900);
            world.Checkpoint(between: 7);
        }

        world.Model.AssertHeldBy(world.Store);
        Assert.Equal(world.Store.ComputeRootHash(), world.Checkpoint());
        while (world.Store.CleanUpStep()) { }

        if (residentPages == 0)
            Assert.Equal(world.Store.AllocatedPages, world.Store.Counters.ResidentPages);
        world.Reopen();
    }

    /// <summary>
    /// After a checkpoint is aborted, the pages that it should have saved must count as changed again. They are merged back into
    /// the store's changes page by page, while pages are written, freed, allocated and evicted.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(40)]
    [Trait("Category", "Long")]
    public void ChangesOfAnAbortedCheckpointAreMergedBackIncrementally(int residentPages)
    {
        var world = new CheckpointWorld(64, residentPages: residentPages, stepPages: 2);
        for (int i = 0; i < 120; i++)
        {
            world.Churn(60, 200);
            using (CheckpointWriter writer = world.Begin())
            {
                for (int slice = 0; slice < i % 5 && writer.RunOnce(); slice++)
                    world.Churn(5, 200);
                writer.Abort();
            }

            Assert.True(world.Store.CleanUpStep() || world.Store.DirtyPages < 4);
            for (int step = 0; step < 30 && world.Store.CleanUpStep(); step++)
                world.Churn(4, 200);
            world.Model.AssertHeldBy(world.Store);
            if (i % 3 != 0)
                continue;
            ulong hash = world.Store.ComputeRootHash();
            Assert.Equal(hash, world.Checkpoint());
        }

        while (world.Store.CleanUpStep()) { }

        Assert.Equal(world.Store.ComputeRootHash(), world.Checkpoint());
        world.Reopen();
        Assert.Equal(0, world.File.Slots.EvictedSlots);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void AfterAPurgeTrailingPagesAreReleasedIncrementally()
    {
        const int Pages = 50_000;
        using PageStore store = PageStore.Create(new PageStoreOptions());
        while (store.AllocatedPages < Pages)
            store.Allocate();
        for (uint page = 3; page < Pages; page++)
            store.Free(new PageNumber(page));
        store.Free(new PageNumber(Pages));
        Assert.InRange(store.FreePages, Pages - 2 - 1024, Pages - 3);
        for (int i = 0; i < 50; i++)
        {
            PageNumber page = store.Allocate();
            Assert.Equal(3u, page.Value);
            store.Free(page);
        }

        Assert.Equal(2, store.AllocatedPages);
    }

    /// <summary>Starts a checkpoint of the given number of pages and changes each page before it is written.</summary>
    private static CheckpointWriter ChangeAllWhileFrozen(CheckpointWorld world, int pages)
    {
        while (world.Store.AllocatedPages < pages)
            world.Store.Allocate();
        CheckpointWriter writer = world.File.BeginWrite(world.Store.Freeze(CheckpointWorld.InfoFor(1)));
        for (uint page = 1; page <= pages; page++)
            Change(world.Store, page);
        return writer;
    }

    private static void Touch(PageStore store, uint page)
    {
        using PageHandle handle = store.Pin(new PageNumber(page), PageIntent.Read);
    }

    private static void Change(PageStore store, uint page)
    {
        using PageHandle handle = store.Pin(new PageNumber(page), PageIntent.Write);
        handle.Write[5]++;
    }
}
