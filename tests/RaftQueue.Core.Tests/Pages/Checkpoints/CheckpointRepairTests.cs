using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

/// <summary>A corrupted checkpoint file is repaired with a peer's pages, and corrupted data is never reused.</summary>
public sealed class CheckpointRepairTests
{
    [Fact]
    public void OnlyCorruptedPagesAreFetchedAgain()
    {
        for (ulong seed = 1; seed <= 12; seed++)
        {
            (CheckpointWorld sender, CheckpointWorld corrupted) = Twins(seed);
            var random = new SplitMix64(seed);
            var hit = new HashSet<uint>();
            foreach ((uint page, uint slot) in PagesOf(corrupted))
            {
                if (random.NextBelow(9) > 0)
                    continue;
                corrupted.Disk.FlipBit(
                    CheckpointWorld.Path,
                    (slot * (long)PageStore.PageSize) + random.NextBelow(PageStore.PageSize),
                    3
                );
                hit.Add(page);
            }

            InstallProgress progress = CheckpointTransfer.Run(sender, corrupted, verifyOwn: true);
            Assert.Equal(hit.Count, progress.PagesFetched);
            CheckpointInstallTests.AssertSame(sender, corrupted);
        }
    }

    [Fact]
    public void APageIsRepairedInPlaceOnlyWithItsExactContent()
    {
        (CheckpointWorld sender, CheckpointWorld corrupted) = Twins(5);
        (uint page, uint slot) = PagesOf(corrupted).ElementAt(3);
        var name = new PageName(
            0,
            page,
            PageHash.OfPage(
                corrupted.Disk.ReadAll(CheckpointWorld.Path).AsSpan((int)slot * PageStore.PageSize, PageStore.PageSize)
            )
        );
        corrupted.Disk.FlipBit(CheckpointWorld.Path, (slot * (long)PageStore.PageSize) + 77, 3);
        using CheckpointReader good = sender.File.OpenReader()!;
        using CheckpointReader own = corrupted.File.OpenReader()!;
        byte[] content = new byte[PageStore.PageSize];
        bool[] found = new bool[1];
        Assert.Equal(0, own.Read([name], found, content));
        Assert.Equal([name], own.TakeCorruptPages());
        Assert.Empty(own.TakeCorruptPages());

        Assert.True(own.Has(name));
        Assert.False(own.Has(name with { Hash = name.Hash + 1 }));
        Assert.Equal(PageStore.PageSize, good.Read([name], found, content));
        Assert.False(own.TryRepair(name, content.AsSpan(1)));
        Assert.False(own.TryRepair(name with { Number = page + 1 }, content));
        content[5] ^= 1;
        Assert.False(own.TryRepair(name, content));
        content[5] ^= 1;
        Assert.False(corrupted.Check().IsClean);
        Assert.True(own.TryRepair(name, content));
        Assert.True(corrupted.Check().IsClean);
        Assert.Equal(PageStore.PageSize, own.Read([name], found, content));

        own.Revoke();
        Assert.False(own.TryRepair(name, content));
    }

    [Fact]
    public void OneSyncMakesAllRepairsDurable()
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            (CheckpointWorld sender, CheckpointWorld corrupted) = Twins(5);
            using CheckpointReader good = sender.File.OpenReader()!;
            using CheckpointReader own = corrupted.File.OpenReader()!;
            List<(uint Page, uint Slot)> pages = [.. PagesOf(corrupted)];
            byte[] file = corrupted.Disk.ReadAll(CheckpointWorld.Path);
            PageName[] names =
            [
                .. pages.Select(page => new PageName(
                    0,
                    page.Page,
                    PageHash.OfPage(file.AsSpan((int)page.Slot * PageStore.PageSize, PageStore.PageSize))
                )),
            ];
            foreach ((_, uint slot) in pages)
                corrupted.Disk.FlipBit(CheckpointWorld.Path, (slot * (long)PageStore.PageSize) + 77, 3);
            byte[] content = new byte[PageStore.PageSize];
            long syncs = corrupted.Disk.CountOf(DiskOperation.DataSync);
            foreach (PageName name in names)
            {
                good.Read([name], new bool[1], content);
                Assert.True(own.TryRepair(name, content));
            }

            own.SyncRepairs();
            Assert.Equal(syncs + 1, corrupted.Disk.CountOf(DiskOperation.DataSync));
            corrupted.Disk.Crash(CrashMode.PowerLoss, new SplitMix64(seed));
            Assert.True(corrupted.Check().IsClean);
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public void CorruptionOfAnySlotIsRepairedIncludingTheTable()
    {
        (CheckpointWorld sender, CheckpointWorld counted) = Twins(3);
        long slots = counted.File.FileBytes / PageStore.PageSize;
        for (long slot = 0; slot < slots; slot++)
        {
            (_, CheckpointWorld corrupted) = Twins(3);
            corrupted.Disk.FlipBit(CheckpointWorld.Path, (slot * PageStore.PageSize) + 40, 5);
            corrupted.ReopenFile();
            InstallProgress progress = CheckpointTransfer.Run(sender, corrupted, verifyOwn: true);
            Assert.InRange(progress.PagesFetched, 0, 1 + sender.Model.Pages.Count);
            CheckpointInstallTests.AssertSame(sender, corrupted);
        }
    }

    [Fact]
    public void TheIntactPartOfATableWithACorruptedLeafIsReused()
    {
        var sender = new CheckpointWorld(21);
        var corrupted = new CheckpointWorld(21);
        foreach (CheckpointWorld world in new[] { sender, corrupted })
        {
            for (int i = 0; i < 600; i++)
                world.Model.Allocate(world.Store);
            world.Churn(2000, 700);
            world.Checkpoint();
        }

        using (CheckpointReader reader = corrupted.File.OpenReader()!)
        {
            // A checkpoint writes its page table last: the leaves, then their parent, then the root. A leaf is therefore two
            // slots before the root.
            uint leaf = reader.State.Superblock.Root.Slot - 2;
            corrupted.Disk.FlipBit(CheckpointWorld.Path, (leaf * (long)PageStore.PageSize) + 9, 1);
        }

        corrupted.ReopenFile();
        Assert.Null(corrupted.File.Newest);
        InstallProgress progress = CheckpointTransfer.Run(sender, corrupted);
        Assert.InRange(progress.PagesFetched, 1, 256);
        CheckpointInstallTests.AssertSame(sender, corrupted);
    }

    [Fact]
    public void AFileOfNothingButGarbageIsAnEmptyNode()
    {
        (CheckpointWorld sender, CheckpointWorld corrupted) = Twins(4);
        long bytes = corrupted.File.FileBytes;
        for (long at = 0; at < bytes; at += 64)
            corrupted.Disk.FlipBit(CheckpointWorld.Path, at, 2);
        corrupted.ReopenFile();
        Assert.Equal(sender.Model.Pages.Count, CheckpointTransfer.Run(sender, corrupted).PagesFetched);
        CheckpointInstallTests.AssertSame(sender, corrupted);
    }

    [Fact]
    public void ASenderNeverSendsACorruptedPage()
    {
        (CheckpointWorld sender, CheckpointWorld intact) = Twins(5);
        (uint page, uint slot) = PagesOf(sender).ElementAt(7);
        sender.Disk.FlipBit(CheckpointWorld.Path, (slot * (long)PageStore.PageSize) + 100, 0);
        var receiver = new CheckpointWorld(6);
        using CheckpointInstaller installer = receiver.File.BeginInstall(verifyOwn: false);
        using (CheckpointReader reader = sender.File.OpenReader()!)
        {
            installer.SetTargetFrom(reader);
            CheckpointTransfer.FetchAll(reader, installer);
            Assert.Equal(new PageNumber(page), reader.Corruption!.Page);
        }

        Assert.False(installer.HasAll);
        Assert.Equal(installer.Progress.PagesNeeded - 1, installer.Progress.PagesFetched);
        using CheckpointReader other = intact.File.OpenReader()!;
        installer.SetTargetFrom(other);
        CheckpointTransfer.FetchAll(other, installer);
        Assert.Equal(CheckpointOutcome.Ready, installer.Assemble());
        installer.Commit();
        CheckpointInstallTests.AssertSame(intact, receiver);
    }

    [Fact]
    public void AReaderReturnsOnlyPagesThatMatchTheRequest()
    {
        (CheckpointWorld sender, _) = Twins(7);
        using CheckpointReader reader = sender.File.OpenReader()!;
        PageName[] names =
        [
            PageName.Root(reader.RootHash),
            PageName.Root(reader.RootHash + 1),
            new(2, 9, 4),
            new(1, 70_000, 4),
            new(0, 16_000_000, 4),
            new(0, 1, 4),
        ];
        bool[] found = new bool[names.Length];
        byte[] contents = new byte[names.Length * PageName.PageBytes];
        Assert.Equal(PageName.NodeBytes, reader.Read(names, found, contents));
        Assert.Equal([true, false, false, false, false, false], found);
    }

    /// <summary>Creates two checkpoint files with the same newest state.</summary>
    private static (CheckpointWorld Sender, CheckpointWorld Twin) Twins(ulong seed)
    {
        var sender = new CheckpointWorld(seed);
        var twin = new CheckpointWorld(seed);
        for (int i = 0; i < 4; i++)
        {
            sender.Churn(60);
            sender.Checkpoint();
            twin.Churn(60);
            twin.Checkpoint();
        }

        return (sender, twin);
    }

    private static List<(uint Page, uint Slot)> PagesOf(CheckpointWorld world)
    {
        using CheckpointReader reader = world.File.OpenReader()!;
        (TableNode? root, _) = TableReader.Read(
            world.Disk.Open(CheckpointWorld.Path, create: false),
            reader.State.Superblock,
            corruption => Assert.Fail(corruption.ToString())
        );
        var found = new List<(uint, uint)>();
        foreach ((TableNode leaf, uint firstPage) in root!.Leaves())
        {
            for (int i = leaf.NextUsed(0); i < TableNode.FanOut; i = leaf.NextUsed(i + 1))
                found.Add((firstPage + (uint)i, leaf[i].Slot));
        }

        return found;
    }
}
