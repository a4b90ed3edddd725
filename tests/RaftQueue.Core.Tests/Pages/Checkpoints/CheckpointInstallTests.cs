using FsCheck;
using FsCheck.Fluent;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

public sealed class CheckpointInstallTests
{
    /// <summary>
    /// Gives two nodes histories with a common prefix, and checks that an installation fetches exactly the pages in which their
    /// reference models differ.
    /// </summary>
    [Fact]
    public void OnlyPagesThatDifferAreFetched() =>
        Prop.ForAll(ArbMap.Default.ArbFor<(ushort Seed, byte Common, byte Apart, byte Own, byte Pages)>(), item =>
            {
                int pages = 3 + (item.Pages * 5);
                CheckpointWorld sender = WithHistory(item.Seed, item.Common, pages);
                CheckpointWorld receiver = WithHistory(item.Seed, item.Common, pages);
                receiver.Churn(item.Own, pages);
                receiver.Checkpoint();
                for (int i = 0; i < 3; i++)
                {
                    sender.Churn(item.Apart, pages);
                    sender.Checkpoint();
                }

                long differ = sender.Model.Pages.Count(page =>
                    !receiver.Model.Pages.TryGetValue(page.Key, out byte[]? own) || !own.AsSpan().SequenceEqual(page.Value)
                );
                InstallProgress progress = CheckpointTransfer.Run(sender, receiver);
                Assert.Equal((differ, differ), (progress.PagesNeeded, progress.PagesFetched));
                Assert.InRange(
                    progress.BytesFetched,
                    differ * PageName.PageBytes,
                    (differ * PageName.PageBytes) + (7 * PageName.NodeBytes)
                );
                AssertSame(sender, receiver);
            })
            .Check(Config.QuickThrowOnFailure.WithMaxTest(TestRuns.Times(20)));

    [Fact]
    public void AnEmptyNodeFetchesEverythingAndAnIdenticalOneNothing()
    {
        CheckpointWorld sender = WithHistory(7, 200, 900);
        for (int i = 0; i < 700; i++)
            sender.Model.Allocate(sender.Store);
        sender.Checkpoint();
        var receiver = new CheckpointWorld(8);
        Assert.Equal(sender.Model.Pages.Count, CheckpointTransfer.Run(sender, receiver).PagesFetched);
        AssertSame(sender, receiver);
        Assert.Equal(0, CheckpointTransfer.Run(sender, receiver).BytesFetched);
        AssertSame(sender, receiver);
    }

    [Fact]
    public void AStateWithSeveralMiddleNodesIsInstalledAndCheckpointedAgain()
    {
        var sender = new CheckpointWorld(32, new CheckpointOptions());
        var receiver = new CheckpointWorld(33, new CheckpointOptions());
        for (int i = 0; i < 66_000; i++)
            sender.Store.Allocate();
        for (uint page = 300; page < 65_000; page++)
            sender.Store.Free(new PageNumber(page));
        sender.Checkpoint();
        Assert.Equal(1_301, CheckpointTransfer.Run(sender, receiver).PagesFetched);

        using (PageHandle last = sender.Store.Pin(new PageNumber(65_999), PageIntent.Write))
            last.Write.Fill(7);
        sender.Checkpoint();
        InstallProgress progress = CheckpointTransfer.Run(sender, receiver);
        Assert.Equal((1, PageName.PageBytes + (3L * PageName.NodeBytes)), (progress.PagesFetched, progress.BytesFetched));
        using PageStore store = receiver.File.Load(new PageStoreOptions());
        Assert.Equal(sender.Store.ComputeRootHash(), store.ComputeRootHash());
        Assert.Equal(new PageNumber(300), store.Allocate());
        using (CheckpointWriter next = receiver.File.BeginWrite(store.Freeze(CheckpointWorld.InfoFor(9))))
        {
            while (next.RunOnce()) { }

            next.Commit();
        }

        Assert.True(receiver.Check().IsClean);
    }

    [Fact]
    public void ATransferCompletesWhileTheSendersCheckpointKeepsChanging()
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            CheckpointWorld sender = WithHistory(seed, 300, 200);
            var receiver = new CheckpointWorld(seed);
            CheckpointReader reader = sender.File.OpenReader()!;
            using CheckpointInstaller installer = receiver.File.BeginInstall(verifyOwn: false);
            installer.SetTargetFrom(reader);
            for (int round = 0; round < 8; round++)
            {
                for (int i = 0; i < 3; i++)
                    CheckpointTransfer.Step(reader, installer, 9);

                // The checkpoint being read stays unchanged while the sender writes newer ones.
                for (int i = 0; i < 4; i++)
                {
                    sender.Churn(10, 200);
                    sender.Checkpoint();
                }

                reader.Dispose();
                reader = sender.File.OpenReader()!;
                installer.SetTargetFrom(reader);
            }

            CheckpointTransfer.FetchAll(reader, installer);
            Assert.Equal(CheckpointOutcome.Ready, installer.Assemble());
            installer.Commit();
            AssertSame(sender, receiver);

            // Pages that were fetched from an older checkpoint and have not changed are not fetched again.
            Assert.InRange(
                installer.Progress.BytesFetched / PageName.PageBytes,
                sender.Model.Pages.Count,
                sender.Model.Pages.Count + 200
            );
            reader.Dispose();
        }
    }

    [Fact]
    public void ATransferResumesFromAnotherPeer()
    {
        CheckpointWorld one = WithHistory(5, 400, 300);
        CheckpointWorld two = WithHistory(5, 0, 300);
        two.Churn(400, 300);
        two.Checkpoint(); // The same state, stored in different slots of the file.
        two.Checkpoint();
        var receiver = new CheckpointWorld(6);
        using CheckpointInstaller installer = receiver.File.BeginInstall(verifyOwn: false);
        using (CheckpointReader first = one.File.OpenReader()!)
        {
            installer.SetTargetFrom(first);
            for (int i = 0; i < 5; i++)
                CheckpointTransfer.Step(first, installer);
            installer.TakeWanted(new PageName[20]); // These pages are requested, but the connection breaks.
        }

        Assert.InRange(installer.Progress.PagesFetched, 1, installer.Progress.PagesNeeded - 20);
        using CheckpointReader second = two.File.OpenReader()!;
        installer.SetTargetFrom(second);
        CheckpointTransfer.FetchAll(second, installer);
        Assert.Equal(CheckpointOutcome.Ready, installer.Assemble());
        installer.Commit();
        AssertSame(two, receiver);
        Assert.InRange(
            installer.Progress.BytesFetched,
            0,
            (one.Model.Pages.Count * (long)PageName.PageBytes) + (4 * PageName.NodeBytes)
        );
    }

    [Fact]
    public void GarbageIsRejected()
    {
        CheckpointWorld sender = WithHistory(9, 300, 120);
        var receiver = new CheckpointWorld(10);
        receiver.Churn(30);
        receiver.Checkpoint();
        using CheckpointReader reader = sender.File.OpenReader()!;
        using CheckpointInstaller installer = receiver.File.BeginInstall(verifyOwn: false);
        installer.SetTargetFrom(reader);
        PageName[] name = new PageName[1];
        bool[] found = new bool[1];
        byte[] content = new byte[PageName.PageBytes];
        int bit = 0;
        while (installer.TakeWanted(name) > 0)
        {
            int length = reader.Read(name, found, content);
            content[bit * 13 % length] ^= 1;
            Assert.False(installer.Accept(name[0], content.AsSpan(0, length)));
            content[bit * 13 % length] ^= 1;
            Assert.False(installer.Accept(name[0], content.AsSpan(0, length - 1)));
            Assert.False(installer.Accept(name[0], []));

            // Unrequested pages are ignored.
            Assert.True(installer.Accept(name[0] with { Number = name[0].Number ^ 77 }, content.AsSpan(0, length)));
            Assert.True(installer.Accept(name[0] with { Hash = 5 }, content.AsSpan(0, length)));
            Assert.True(installer.Accept(name[0], content.AsSpan(0, length)));
            bit++;
        }

        Assert.Equal(CheckpointOutcome.Ready, installer.Assemble());
        installer.Commit();
        AssertSame(sender, receiver);
    }

    [Fact]
    public void AnInvalidTableIsRejectedAndAValidOneIsThenAccepted()
    {
        CheckpointWorld sender = WithHistory(11, 300, 120);
        var receiver = new CheckpointWorld(12);
        using CheckpointReader reader = sender.File.OpenReader()!;
        using CheckpointInstaller installer = receiver.File.BeginInstall(verifyOwn: false);
        installer.SetTarget(reader.Info, reader.RootHash, reader.Pages - 1);
        CheckpointTransfer.FetchAll(reader, installer);
        Assert.Equal(CheckpointOutcome.Corrupt, installer.Outcome);
        Assert.False(installer.HasAll);

        installer.SetTarget(reader.Info, reader.RootHash, reader.Pages + 1);
        CheckpointTransfer.FetchAll(reader, installer);
        Assert.Equal(CheckpointOutcome.Corrupt, installer.Assemble());
        installer.Dispose();

        using CheckpointInstaller again = receiver.File.BeginInstall(verifyOwn: false);
        again.SetTarget(reader.Info, 0, reader.Pages);
        Assert.Equal(CheckpointOutcome.Corrupt, again.Outcome);

        // An invalid table that has page 0 but no page 1.
        byte[] leaf = new byte[PageName.NodeBytes];
        leaf[0] = 1;
        SetTargetWithLeaf(again, reader.Info, leaf, 1);
        Assert.Equal(CheckpointOutcome.Corrupt, again.Outcome);
        SetTargetWithLeaf(again, reader.Info, new byte[PageName.NodeBytes], 1, isAccepted: false);
        again.SetTargetFrom(reader);
        CheckpointTransfer.FetchAll(reader, again);
        Assert.Equal(CheckpointOutcome.Ready, again.Assemble());
        again.Commit();
        AssertSame(sender, receiver);
    }

    [Fact]
    public void AFullDiskAbortsTheInstallAndKeepsTheOldCheckpoint()
    {
        CheckpointWorld sender = WithHistory(13, 900, 400);
        var receiver = new CheckpointWorld(14);
        receiver.Churn(100);
        receiver.Checkpoint();
        ulong hash = receiver.File.RootHash;
        receiver.Disk.CapacityBytes = receiver.File.FileBytes + (64 * PageStore.PageSize);
        using (CheckpointReader reader = sender.File.OpenReader()!)
        using (CheckpointInstaller installer = receiver.File.BeginInstall(verifyOwn: false))
        {
            installer.SetTargetFrom(reader);
            CheckpointTransfer.FetchAll(reader, installer);
            Assert.Equal(CheckpointOutcome.DiskFull, installer.Outcome);
        }

        Assert.Equal(hash, receiver.File.RootHash);
        receiver.Churn(20);
        receiver.Checkpoint();
        receiver.Reopen();
    }

    private static void SetTargetWithLeaf(
        CheckpointInstaller installer,
        CheckpointInfo info,
        byte[] leaf,
        long pages,
        bool isAccepted = true
    )
    {
        ulong hash = HashOf(leaf, 1);
        byte[] middle = new byte[PageName.NodeBytes];
        BitConverter.TryWriteBytes(middle, hash);
        byte[] root = new byte[PageName.NodeBytes];
        BitConverter.TryWriteBytes(root, HashOf(middle, 2));
        installer.SetTarget(info, HashOf(root, 3), pages);
        foreach ((int level, byte[] content) in new[] { (3, root), (2, middle), (1, leaf) })
        {
            PageName[] name = new PageName[1];
            Assert.Equal(1, installer.TakeWanted(name));
            Assert.Equal(level, name[0].Level);
            Assert.Equal(level > 1 || isAccepted, installer.Accept(name[0], content));
        }
    }

    private static ulong HashOf(byte[] node, int level) =>
        PageHash.Of(System.Runtime.InteropServices.MemoryMarshal.Cast<byte, ulong>(node), (ulong)level);

    private static CheckpointWorld WithHistory(ulong seed, int steps, int pages)
    {
        var world = new CheckpointWorld(seed);
        world.Churn(steps, pages);
        world.Checkpoint();
        return world;
    }

    internal static void AssertSame(CheckpointWorld sender, CheckpointWorld receiver)
    {
        Assert.Equal(sender.File.RootHash, receiver.File.RootHash);
        Assert.Null(receiver.File.Older);
        receiver.File.Dispose();
        using CheckpointFile file = CheckpointFile.OpenOrCreate(receiver.Disk, CheckpointWorld.Path, receiver.Options);
        Assert.Equal(sender.File.Newest, file.Newest);
        Assert.Empty(file.Corruptions);
        Assert.True(receiver.Check().IsClean);
        using (PageStore store = file.Load(new PageStoreOptions()))
        {
            sender.Model.AssertHeldBy(store);
            Assert.Equal(sender.File.RootHash, store.ComputeRootHash());
        }

        receiver.ReopenFile();
    }
}
