using System.Buffers.Binary;
using RaftQueue.TestKit;
using Xunit.Abstractions;

namespace RaftQueue.Pages.Tests;

/// <summary>Measures the store's per-page metadata in the worst case and compares it with the documented cost.</summary>
[Trait("Category", "Long")]
public sealed class TableMemoryTests(ITestOutputHelper output)
{
    // Nearly fills the store's array of per-page entries, so that the array has almost no unused capacity.
    private const int Pages = 262_000;
    private const int Resident = 3_000;

    /// <summary>
    /// Builds the worst case for per-page metadata: every page is in a committed checkpoint, has changed for a second checkpoint
    /// that is nearly written, and has then changed again and been evicted. In addition, every block of the page table has a page
    /// that changed in memory while the second checkpoint still needed its old content.
    /// </summary>
    [Fact]
    public void PageMetadataStaysWithinItsEstimateWhenAllPagesChangeDuringACheckpoint()
    {
        using var disk = new ShortPagesDisk(5 * Pages);
        var graph = new ObjectGraph();
        graph.Add(disk);
        using CheckpointFile file = CheckpointFile.OpenOrCreate(disk, "/checkpoint", new CheckpointOptions());
        long table = (long)Pages * PageStore.TableBytesPerPage / PageStore.PageSize;
        using PageStore store = PageStore.Create(new PageStoreOptions { MaxResidentPages = (int)table + Resident }, file);
        for (int i = 1; i < Pages; i++)
            store.Allocate();
        ChangeAll(store, 1);
        using (CheckpointWriter first = file.BeginWrite(store.Freeze(CheckpointWorld.InfoFor(1))))
        {
            while (first.RunOnce()) { }

            first.Commit();
        }

        while (store.CleanUpStep()) { }

        ChangeAll(store, 2);
        for (uint page = 40; page < Pages; page += 250)
            Change(store, page, 3); // These pages stay resident.
        using CheckpointWriter writer = file.BeginWrite(store.Freeze(CheckpointWorld.InfoFor(2)));
        ChangeAll(store, 4);
        while (writer.RunOnce()) { }

        Assert.Equal(CheckpointOutcome.Ready, writer.Outcome);
        // The size in bytes of the store's array of per-page entries. It is added separately because the array is off the managed
        // heap.
        long entries = (Pages + 72L) * sizeof(ulong);
        double bytes = (graph.Add(file, store, writer) + entries) / (double)Pages;
        output.WriteLine($"{bytes:F1} bytes per page");
        Assert.InRange(bytes, PageStore.TableBytesPerPage * 0.8, PageStore.TableBytesPerPage);
    }

    private static void ChangeAll(PageStore store, uint value)
    {
        for (uint page = 1; page <= Pages; page++)
            Change(store, page, value);
    }

    private static void Change(PageStore store, uint page, uint value)
    {
        store.BeginStep();
        using PageHandle handle = store.Pin(new PageNumber(page), PageIntent.Write);
        BinaryPrimitives.WriteUInt64LittleEndian(handle.Write, ((ulong)value << 32) | page);
    }
}
