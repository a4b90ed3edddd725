using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

/// <summary>
/// Checks that evicted pages are written to consecutive slots of the checkpoint file, even if the pages and the file's free slots
/// are scattered.
/// </summary>
public sealed class EvictionRunTests
{
    private const int Pages = 6000;

    [Fact]
    public void PagesAreEvictedInRuns()
    {
        var world = new CheckpointWorld(71, new CheckpointOptions { ExtentBytes = 64 * 4096 });
        var disk = new CountingDisk(world.Disk);
        world.File.Dispose();
        CheckpointFile file = CheckpointFile.OpenOrCreate(disk, CheckpointWorld.Path, world.Options);
        using PageStore store = PageStore.Create(new PageStoreOptions { MaxResidentPages = 1500 }, file);
        for (int i = 0; i < Pages; i++)
            store.Allocate();
        long index = 0;
        long writes = 0;
        long written = 0;
        for (int round = 0; round < 18; round++)
        {
            long writesBefore = disk.Writes;
            long writtenBefore = store.Counters.EvictionWrites;
            for (int i = 0; i < Pages / 3; i++)
                Change(store, world.Random);
            if (round >= 6)
                (writes, written) = (
                    writes + disk.Writes - writesBefore,
                    written + store.Counters.EvictionWrites - writtenBefore
                );
            using CheckpointWriter writer = file.BeginWrite(store.Freeze(CheckpointWorld.InfoFor(++index)));
            while (writer.RunOnce())
                Change(store, world.Random);

            writer.Commit();
            while (file.Trim()) { }
        }

        Assert.True(written > 3000, $"{written} pages were evicted");
        Assert.True(written >= 4 * writes, $"{written} pages were written with {writes} calls");
        Assert.InRange(file.FileBytes / PageStore.PageSize, Pages, 3 * (Pages + (Pages / 100) + 4));
    }

    [Fact]
    public void OnlyFreeSlotsAreDroppedFromTheOsCache()
    {
        var world = new CheckpointWorld(73, new CheckpointOptions { ExtentBytes = 64 * 4096 });
        var disk = new CountingDisk(world.Disk);
        world.File.Dispose();
        CheckpointFile file = CheckpointFile.OpenOrCreate(disk, CheckpointWorld.Path, world.Options);
        using PageStore store = PageStore.Create(new PageStoreOptions { MaxResidentPages = 1500 }, file);
        for (int i = 0; i < Pages; i++)
            store.Allocate();
        var dropped = new HashSet<uint>();
        for (int round = 1; round <= 6; round++)
        {
            for (int i = 0; i < Pages / 3; i++)
                Change(store, world.Random);
            using CheckpointWriter writer = file.BeginWrite(store.Freeze(CheckpointWorld.InfoFor(round)));
            while (writer.RunOnce()) { }
            writer.Commit();
            disk.Calls.Clear();
            while (file.DropFreeSlotsFromCache()) { }
            uint[] slots =
            [
                .. disk
                    .Calls.Where(call => call.Advice == DiskAdvice.NotReadAgain)
                    .SelectMany(call =>
                        Enumerable
                            .Range((int)(call.Offset / PageStore.PageSize), (int)(call.Length / PageStore.PageSize))
                            .Select(slot => (uint)slot)
                    ),
            ];
            Assert.Equal(slots.Length, slots.Distinct().Count());
            Assert.All(slots, slot => Assert.False(file.Slots.Busy.Contains(slot)));
            dropped.UnionWith(slots);
            // A second pass has nothing to drop from the OS page cache, because no file slot was used since the first.
            disk.Calls.Clear();
            while (file.DropFreeSlotsFromCache()) { }
            Assert.Empty(disk.Calls);
        }

        Assert.True(dropped.Count > Pages / 2, $"{dropped.Count} slots were dropped from the OS cache");
        foreach (PageNumber page in Enumerable.Range(1, Pages).Select(number => new PageNumber((uint)number)))
        {
            using PageHandle handle = store.Pin(page, PageIntent.Read);
        }
    }

    /// <summary>
    /// When the apply loop evicts pages, it must use scattered free slots instead of growing the file, because growing blocks on
    /// the disk. Only background threads may grow the file to get consecutive free slots.
    /// </summary>
    [Fact]
    public void TheApplyLoopDoesNotGrowTheFileForRuns()
    {
        var world = new CheckpointWorld(74, new CheckpointOptions { ExtentBytes = 64 * 4096 });
        for (int i = 1; i < Pages; i++)
            world.Store.Allocate();
        // How far the file may grow is proportional to the size of the state. This test's state is large enough that the file may
        // grow to provide consecutive free page slots.
        world.Checkpoint();
        SlotFile slots = world.File.Slots;
        StoreSlots store = slots.Open();
        var taken = new List<uint>();
        while (slots.FreeSlots > 0 && slots.TryTake(store, SlotUse.Evicted, 1, out uint slot, out _))
            taken.Add(slot);
        foreach (uint slot in taken.Where(slot => slot % 2 == 0))
            slots.Release(store, slot, SlotUse.Evicted);
        uint before = slots.Slots;
        Assert.True(slots.FreeSlots > 0 && slots.TryTake(store, SlotUse.Evicted, 8, out _, out int count) && count == 1);
        Assert.Equal(before, slots.Slots);
        Assert.True(slots.TryTake(store, SlotUse.WriteBehind, 8, out _, out count) && count == 8);
        Assert.True(slots.Slots > before);
    }

    /// <summary>
    /// The checkpoint file has enough free page slots, but few of them are contiguous. On a nearly full disk, the scattered slots
    /// must be used instead of growing the file into the space reserved for the log.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void OnANearlyFullDiskTheFileDoesNotGrowForRuns(bool isTight)
    {
        // Enough page slots in the file for two checkpoints, the pages being written and the evicted pages.
        const int MinSlots = 14_000;
        const int CopySlots = Pages + (Pages / 100) + 4;
        const long LogReserve = 64 * PageStore.PageSize;
        var world = new CheckpointWorld(
            73,
            new CheckpointOptions { ExtentBytes = 64 * 4096, LogReserveBytes = LogReserve },
            residentPages: 1500
        );
        if (isTight)
            world.Disk.CapacityBytes = (MinSlots * (long)PageStore.PageSize) + LogReserve;
        for (int i = 1; i < Pages; i++)
            world.Store.Allocate();
        for (int round = 0; round < 12; round++)
        {
            for (int i = 0; i < Pages / 3; i++)
                Change(world.Store, world.Random);
            using CheckpointWriter writer = world.File.BeginWrite(world.Store.Freeze(CheckpointWorld.InfoFor(round + 1)));
            while (writer.RunOnce())
                Change(world.Store, world.Random);
            Assert.Equal(CheckpointOutcome.Ready, writer.Outcome);
            writer.Commit();
        }

        long slots = world.File.FileBytes / PageStore.PageSize;
        if (isTight)
            Assert.InRange(world.Disk.CapacityBytes!.Value - world.Disk.UsedBytes, LogReserve, long.MaxValue);
        else
            Assert.InRange(slots, MinSlots + 1_000, 3 * CopySlots);
        Assert.True(world.Check().IsClean);
    }

    [Fact]
    public void TheLowestFreeRunMatchesALinearSearch()
    {
        var random = new SplitMix64(72);
        for (int i = 0; i < 3000; i++)
        {
            uint end = (uint)random.NextBelow(400) + 1;
            long fullness = random.NextBelow(100);
            var map = new SlotMap();
            for (uint slot = 0; slot < end; slot++)
            {
                if (random.NextBelow(100) < fullness)
                    map.Add(slot);
            }

            uint from = (uint)random.NextBelow((int)end + 70);
            int length = (int)random.NextBelow(12) + 1;
            uint? expected = null;
            for (uint first = from; expected is null && first + length <= end; first++)
            {
                if (Enumerable.Range(0, length).All(at => !map.Contains(first + (uint)at)))
                    expected = first;
            }

            Assert.Equal(expected, map.TryFindAbsent(from, end, length, out uint found) ? found : null);
        }
    }

    private static void Change(PageStore store, SplitMix64 random)
    {
        store.BeginStep();
        using PageHandle page = store.Pin(new PageNumber((uint)random.NextBelow(Pages) + 1), PageIntent.Write);
        page.Bytes[(int)random.NextBelow(PageStore.PageSize)]++;
    }
}
