using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

/// <summary>The readers of a whole checkpoint announce its scattered pages, so that a network disk reads them together.</summary>
public sealed class CheckpointReadAheadTests : IDisposable
{
    private const int Pages = 1_000;
    private const int PagesPerRequest = 64;

    private readonly CountingDisk _disk;
    private readonly CheckpointFile _file;

    public CheckpointReadAheadTests()
    {
        var world = new CheckpointWorld(91);
        for (int i = 1; i < Pages; i++)
            world.Model.Allocate(world.Store);
        world.Checkpoint();
        for (uint page = 3; page < Pages; page += 3)
        {
            using PageHandle handle = world.Store.Pin(new PageNumber(page), PageIntent.Write);
            handle.Write[0]++;
        }

        world.Checkpoint();
        world.File.Dispose();
        _disk = new CountingDisk(world.Disk);
        _file = CheckpointFile.OpenOrCreate(_disk, CheckpointWorld.Path, world.Options);
        _disk.Calls.Clear();
    }

    public void Dispose() => _file.Dispose();

    [Fact]
    public void AVerificationAnnouncesEveryPageOnce()
    {
        _file.Verify();
        AssertEveryReadWasAnnounced();
        Assert.Equal(Pages, AnnouncedPages());
    }

    [Fact]
    public void AWholeTransferIsReadAheadOfItsRequests()
    {
        using CheckpointReader reader = _file.OpenReader()!;
        PageName[][] requests = [.. NamesOf(reader).Chunk(PagesPerRequest)];
        Read(reader, requests[..2]);
        Assert.InRange(AnnouncedPages(), 3 * PagesPerRequest, 4 * PagesPerRequest);
        Read(reader, requests[2..]);
        AssertEveryReadWasAnnounced();
        Assert.Equal(Pages, AnnouncedPages());
        Assert.InRange(_disk.Calls.Count(call => call.Advice is not null), Pages / 2, Pages * 3 / 4); // one for each run
    }

    [Fact]
    public void ATransferOfDifferencesReadsNoOtherPages()
    {
        using CheckpointReader reader = _file.OpenReader()!;
        Read(reader, NamesOf(reader).Where(name => name.Number % 5 == 0).Chunk(PagesPerRequest));
        AssertEveryReadWasAnnounced();
        Assert.Equal(Pages / 5, AnnouncedPages());
    }

    private static PageName[] NamesOf(CheckpointReader reader)
    {
        var names = new PageName[Pages + 1];
        uint next = 0;
        return names[..reader.ListNext(ref next, names)];
    }

    private static void Read(CheckpointReader reader, IEnumerable<PageName[]> requests)
    {
        byte[] contents = new byte[PagesPerRequest * PageStore.PageSize];
        foreach (PageName[] names in requests)
            Assert.Equal(names.Length * PageStore.PageSize, reader.Read(names, new bool[names.Length], contents));
    }

    private long AnnouncedPages() =>
        _disk.Calls.Where(call => call.Advice is not null).Sum(call => call.Length) / PageStore.PageSize;

    private void AssertEveryReadWasAnnounced()
    {
        HashSet<long> announced = [];
        foreach ((DiskAdvice? advice, long offset, long length) in _disk.Calls)
        {
            for (long at = offset; at < offset + length; at += PageStore.PageSize)
                Assert.True(advice == DiskAdvice.ReadSoon ? announced.Add(at) : announced.Contains(at), $"offset {at}");
        }
    }
}
