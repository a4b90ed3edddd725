using System.Buffers.Binary;
using RaftQueue.TestKit;
using Xunit.Abstractions;

namespace RaftQueue.Pages.Tests;

/// <summary>Measures the store's per-page metadata in the worst case and compares it with the documented cost.</summary>
public sealed class TableMemoryTests(ITestOutputHelper output)
{
    private const int Pages = 262_000; // Nearly fills the capacity of the entry array at this size.
    private const int Resident = 3_000;

    /// <summary>
    /// Builds the worst case for metadata: every page is in a committed checkpoint, has changed for a second checkpoint that is
    /// nearly written, and has then changed again and been evicted. In addition, every block of the page table has a frozen page
    /// that was resident when it changed.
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
        long entries = (Pages + 72L) * sizeof(ulong); // The capacity of the entry array, which is off the managed heap.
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
