using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

/// <summary>
/// An open checkpoint reader is revoked if its checkpoint's space is needed. The revocation must complete before those file slots
/// are reused.
/// </summary>
public sealed class ReaderRevocationTests
{
    private const int Pages = 60;

    [Fact]
    public void AReadersSlotsAreNotReusedUntilItIsRevoked()
    {
        var world = new CheckpointWorld(81);
        var disk = new CountingDisk(world.Disk);
        world.File.Dispose();
        using CheckpointFile file = CheckpointFile.OpenOrCreate(disk, CheckpointWorld.Path, world.Options);
        using PageStore store = PageStore.Create(new PageStoreOptions(), file);
        for (int i = 0; i < Pages; i++)
            store.Allocate();
        Checkpoint(file, store, 1);
        using CheckpointReader reader = file.OpenReader()!;
        Checkpoint(file, store, 2);
        Checkpoint(file, store, 3);
        long busy = file.Slots.Busy.Count();

        using var reading = new ManualResetEventSlim();
        using var resume = new ManualResetEventSlim();
        disk.BeforeRead = () =>
        {
            reading.Set();
            resume.Wait();
        };
        var name = new PageName(0, 5, PageHash.OfPage(Content(1)));
        bool[] found = new bool[1];
        var readerThread = new Thread(() => reader.Read([name], found, new byte[PageStore.PageSize]));
        var reclaimThread = new Thread(() => file.TryReclaimSpace());
        readerThread.Start();
        reading.Wait();
        disk.BeforeRead = null;
        reclaimThread.Start();
        SpinWait.SpinUntil(() => reclaimThread.ThreadState.HasFlag(ThreadState.WaitSleepJoin));
        file.OpenReader()!.Dispose(); // Opening and closing a reader makes the file recompute which slots are still in use.
        long whileReading = file.Slots.Busy.Count();
        resume.Set();
        readerThread.Join();
        reclaimThread.Join();

        Assert.Equal(busy, whileReading);
        Assert.True(found[0]);
        Assert.True(reader.IsRevoked);
        Assert.True(file.Slots.Busy.Count() < busy - (Pages / 2), $"{file.Slots.Busy.Count()} of {busy} slots are busy");
    }

    private static byte[] Content(byte fill)
    {
        byte[] content = new byte[PageStore.PageSize];
        content[0] = fill;
        return content;
    }

    private static void Checkpoint(CheckpointFile file, PageStore store, byte fill)
    {
        for (uint page = 1; page <= Pages; page++)
        {
            using PageHandle handle = store.Pin(new PageNumber(page), PageIntent.Write);
            handle.Write[0] = fill;
        }

        using CheckpointWriter writer = file.BeginWrite(store.Freeze(CheckpointWorld.InfoFor(fill)));
        while (writer.RunOnce()) { }

        writer.Commit();
    }
}
