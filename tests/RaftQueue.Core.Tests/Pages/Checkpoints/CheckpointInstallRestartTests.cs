using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

/// <summary>Tests a node that stops while it installs a peer's checkpoint and then restarts.</summary>
public sealed class CheckpointInstallRestartTests
{
    private const int Pages = 700;

    [Fact]
    public void PagesFetchedByAKilledProcessAreNotFetchedAgain()
    {
        CheckpointWorld sender = Sender();
        var receiver = new CheckpointWorld(82, residentPages: 16);
        long before = FetchHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.ReopenFile();
        InstallProgress progress = CheckpointTransfer.Run(sender, receiver);
        Assert.Equal(Pages, progress.PagesFetched);

        // The pages that were still in the process's buffer are fetched again, and so is the page table.
        long buffered = receiver.Options.SliceBytes / PageStore.PageSize;
        Assert.InRange(progress.BytesFetched / PageStore.PageSize, 1, Pages - before + buffered + 4);
        AssertSame(sender, receiver);
    }

    /// <summary>
    /// Jobs with the same payload produce pages with the same hash, and a resumed transfer must reuse every one of them.
    /// </summary>
    [Fact]
    public void IdenticalPagesAreEachReused()
    {
        var sender = new CheckpointWorld(81);
        while (sender.Store.AllocatedPages < Pages)
            sender.Model.Allocate(sender.Store);
        for (uint page = 1; page <= Pages; page++)
            sender.Model.Write(sender.Store, page, new SplitMix64(page % 3));
        sender.Checkpoint();
        var receiver = new CheckpointWorld(82, residentPages: 16);
        long before = FetchHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.ReopenFile();
        long fetched = CheckpointTransfer.Run(sender, receiver).BytesFetched / PageStore.PageSize;
        Assert.InRange(fetched, 1, Pages - before + (receiver.Options.SliceBytes / PageStore.PageSize) + 4);
        AssertSame(sender, receiver);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void PagesLeftByAPowerLossAreReusedOnlyIfIntact()
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            CheckpointWorld sender = Sender();
            var receiver = new CheckpointWorld(100 + seed, residentPages: 16);
            FetchHalf(sender, receiver);
            receiver.Disk.Crash(CrashMode.PowerLoss, new SplitMix64(seed));
            receiver.ReopenFile();
            for (int i = 0; i < 20 && receiver.File.FileBytes > 0; i++)
                receiver.Disk.FlipBit(
                    CheckpointWorld.Path,
                    (long)(seed * 7919 * (ulong)(i + 3) % (ulong)receiver.File.FileBytes),
                    i % 8
                );
            Assert.Equal(Pages, CheckpointTransfer.Run(sender, receiver).PagesFetched);
            AssertSame(sender, receiver);
        }
    }

    /// <summary>
    /// The process is killed repeatedly while it installs a peer's checkpoint. After each restart, the installation must resume
    /// where it stopped.
    /// </summary>
    [Fact]
    public void EveryRestartMakesProgress()
    {
        CheckpointWorld sender = Sender();
        var receiver = new CheckpointWorld(83, residentPages: 16);
        long bytes = 0;
        for (int run = 0; run < 6; run++)
        {
            using CheckpointReader reader = sender.File.OpenReader()!;
            using CheckpointInstaller installer = receiver.File.BeginInstall(verifyOwn: false);
            installer.Verify();
            installer.SetTargetFrom(reader);
            for (int i = 0; i < 9; i++)
                CheckpointTransfer.Step(reader, installer);
            bytes += installer.Progress.BytesFetched;
            receiver.Disk.Crash(CrashMode.ProcessDeath);
            receiver.ReopenFile();
        }

        bytes += CheckpointTransfer.Run(sender, receiver).BytesFetched;
        Assert.InRange(bytes / PageStore.PageSize, Pages, Pages + (7 * (4 + (receiver.Options.SliceBytes / PageStore.PageSize))));
        AssertSame(sender, receiver);
    }

    /// <summary>
    /// An interrupted checkpoint transfer must also resume if the restarted node first loads its own checkpoint and evicts pages
    /// to the file, and only then learns that it needs the peer's checkpoint.
    /// </summary>
    [Theory]
    [InlineData(CrashMode.ProcessDeath)]
    [InlineData(CrashMode.PowerLoss)]
    public void ANodeWithItsOwnCheckpointAlsoResumes(CrashMode mode)
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = LaggingNode(84);
        long before = FetchHalf(sender, receiver);
        if (mode == CrashMode.PowerLoss)
            receiver.File.Sync();
        receiver.Disk.Crash(mode);
        receiver.Reopen();
        Assert.Equal(2, receiver.File.Newest!.Index.Value);
        receiver.Churn(80);
        InstallProgress progress = CheckpointTransfer.Run(sender, receiver);
        Assert.Equal(Pages, progress.PagesFetched);
        long buffered = receiver.Options.SliceBytes / PageStore.PageSize;
        Assert.InRange(progress.BytesFetched / PageStore.PageSize, 1, Pages - before + buffered + 4);
        AssertSame(sender, receiver);
        Assert.False(receiver.Disk.FileExists(CheckpointFile.FetchingPath(CheckpointWorld.Path)));
    }

    /// <summary>
    /// The sender's new checkpoint has additional pages at the beginning and some changed pages. The other pages are not fetched
    /// again.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ATransferResumesAfterTheSendersCheckpointChanged(bool hasOwn)
    {
        CheckpointWorld sender = Sender();
        for (uint page = 3; page < 9; page++)
            sender.Model.Free(sender.Store, page);
        sender.Checkpoint();
        CheckpointWorld receiver = hasOwn ? LaggingNode(85) : new CheckpointWorld(85, residentPages: 16);
        long before = FetchHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        for (int i = 0; i < 6; i++)
            sender.Model.Allocate(sender.Store);
        for (uint page = 1; page <= 20; page++)
            sender.Model.Write(sender.Store, page, sender.Random);
        sender.Checkpoint();
        receiver.Reopen();
        long buffered = receiver.Options.SliceBytes / PageStore.PageSize;
        long bytes = CheckpointTransfer.Run(sender, receiver).BytesFetched;
        Assert.InRange(bytes / PageStore.PageSize, 1, Pages - before + 20 + buffered + 4);
        AssertSame(sender, receiver);
    }

    /// <summary>
    /// A second attempt to install a checkpoint in the same process, as after the first ran out of space or was abandoned, must
    /// resume where the first stopped.
    /// </summary>
    [Fact]
    public void ARetryInTheSameProcessAlsoResumes()
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = LaggingNode(86);
        long before = FetchHalf(sender, receiver, out CheckpointInstaller installer);
        installer.Dispose();
        long buffered = receiver.Options.SliceBytes / PageStore.PageSize;
        Assert.InRange(
            CheckpointTransfer.Run(sender, receiver).BytesFetched / PageStore.PageSize,
            1,
            Pages - before + buffered + 4
        );
        AssertSame(sender, receiver);
    }

    /// <summary>
    /// The first run's fsync failed, so its fetched pages exist only in the OS page cache. The second run must write them again,
    /// because no later fsync would make them durable otherwise.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void PagesLostByAFailedSyncAreDurableOnceReused(bool hasOwn)
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = hasOwn ? LaggingNode(87) : new CheckpointWorld(87, residentPages: 16);
        FetchHalf(sender, receiver);
        receiver.Disk.FailNext(DiskOperation.DataSync);
        Assert.Throws<DiskException>(receiver.File.Sync);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Reopen();
        long bytes = CheckpointTransfer.Run(sender, receiver).BytesFetched;
        Assert.InRange(bytes / PageStore.PageSize, 1, (Pages / 2) + 20);
        receiver.Disk.Crash(CrashMode.PowerLoss);
        receiver.ReopenFile();
        AssertSame(sender, receiver);
    }

    /// <summary>
    /// A checkpoint installation is interrupted, and a second attempt reuses the pages that the first one fetched. The test
    /// crashes that second attempt at each disk operation in turn. Either the old or the new checkpoint must be intact, and a
    /// third attempt must complete.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void ACrashAtAnyOperationOfTheSecondRunIsSafe()
    {
        CheckpointWorld sender = Sender(120);
        long operations = SecondRun(sender, null, out _);
        Assert.InRange(operations, 10, 300);
        for (long at = 1; at <= operations; at++)
        {
            foreach (CrashMode mode in new[] { CrashMode.ProcessDeath, CrashMode.PowerLoss })
            {
                SecondRun(sender, at, out CheckpointWorld receiver);
                receiver.Disk.Crash(mode);
                receiver.ReopenFile();
                long found = receiver.File.Newest!.Index.Value;
                Assert.DoesNotContain(receiver.File.Corruptions, corruption => corruption.CheckpointIndex is not null);
                receiver.File.Verify();
                Assert.True(found is 2 or 1, $"operation {at}, {mode}: {found}");
                Assert.Equal(found, receiver.File.Newest!.Index.Value);
                CheckpointTransfer.Run(sender, receiver);
                AssertSame(sender, receiver);
            }
        }
    }

    /// <summary>
    /// A checkpoint transfer is interrupted by a crash, and half of the pages fetched so far are then corrupted. The next
    /// transfer must fetch those pages again.
    /// </summary>
    [Fact]
    public void CorruptedLeftoverPagesAreFetchedAgain()
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = LaggingNode(92);
        FetchHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Reopen();
        SlotFile slots = receiver.File.Slots;
        for (uint next = 0; slots.TryTakeLeftovers(ref next, out uint first, out ulong held); slots.HoldAgain(first, held))
        {
            for (uint slot = first; slot < next; slot += 2)
            {
                if ((held >> (int)(slot - first) & 1) != 0)
                    receiver.Disk.FlipBit(CheckpointWorld.Path, (slot * (long)PageStore.PageSize) + 99, 2);
            }
        }

        long bytes = CheckpointTransfer.Run(sender, receiver).BytesFetched;
        Assert.InRange(bytes / PageStore.PageSize, (Pages / 2) + (Pages / 6), Pages - (Pages / 6));
        AssertSame(sender, receiver);
    }

    /// <summary>
    /// The file is large and mostly free, with stale evicted pages throughout. To find reusable pages, the restarted node must
    /// read only the slots that the interrupted transfer wrote.
    /// </summary>
    [Fact]
    public void OnlySlotsWrittenByTheTransferAreInspected()
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = LaggingNode(93, 4_000);
        for (uint page = 4_000; page > 60; page--)
            receiver.Model.Free(receiver.Store, page);
        for (int i = 0; i < 2; i++)
            receiver.Checkpoint();
        Assert.True(receiver.File.Slots.FreeSlots > 6_000);
        long before = FetchHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Reopen();
        Assert.InRange(receiver.File.Slots.LeftoverCount, before - 8, before + (4 * 64));
        Assert.InRange(CheckpointTransfer.Run(sender, receiver).BytesFetched / PageStore.PageSize, 1, Pages - before + 8 + 4);
        AssertSame(sender, receiver);
    }

    /// <summary>
    /// When a restarted node checks the pages left by an interrupted transfer, it reads each page once and at most 64 per step.
    /// Determining which pages to fetch then reads nothing.
    /// </summary>
    [Fact]
    public void LeftoverPagesAreReadOnceInSmallSteps()
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = LaggingNode(94);
        long before = FetchHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.File.Dispose();
        var disk = new CountingDisk(receiver.Disk);
        using CheckpointFile file = CheckpointFile.OpenOrCreate(disk, CheckpointWorld.Path, receiver.Options);
        using CheckpointInstaller installer = file.BeginInstall(verifyOwn: false);
        long begin = disk.ReadBytes;
        long done = 0;
        for (long last = begin; installer.VerifyNext(); last = disk.ReadBytes)
        {
            Assert.InRange(disk.ReadBytes - last, 1, 64 * PageStore.PageSize);
            Assert.InRange(installer.Verified.Done, done + 1, installer.Verified.Needed);
            done = installer.Verified.Done;
        }

        Assert.Equal((done, done), installer.Verified);
        Assert.InRange((disk.ReadBytes - begin) / PageStore.PageSize, before - 8, done + (4 * 64));
        begin = disk.ReadBytes;
        using CheckpointReader reader = sender.File.OpenReader()!;
        installer.SetTargetFrom(reader);
        CheckpointTransfer.FetchAll(reader, installer);
        Assert.True(installer.HasAll);
        Assert.Equal(begin, disk.ReadBytes);
    }

    /// <summary>
    /// If an interrupted transfer is never resumed, the node's next local checkpoint frees the pages that the transfer left.
    /// </summary>
    [Fact]
    public void LeftoverPagesAreDiscardedByTheNextCheckpoint()
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = LaggingNode(89);
        long before = FetchHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Reopen();
        Assert.InRange(receiver.File.Slots.LeftoverCount, before - 8, receiver.File.FileBytes / PageStore.PageSize);
        receiver.Churn(10);
        receiver.Checkpoint();
        Assert.Equal(0, receiver.File.Slots.LeftoverCount);
        Assert.False(receiver.Disk.FileExists(CheckpointFile.FetchingPath(CheckpointWorld.Path)));
        receiver.Reopen();
        Assert.Equal(0, receiver.File.Slots.LeftoverCount);
    }

    /// <summary>
    /// The file still holds pages from an interrupted checkpoint transfer while all of the node's own pages change and are
    /// evicted to it. The leftover pages must be discarded before the file grows beyond three copies of the state.
    /// </summary>
    [Fact]
    public void LeftoverPagesAreDiscardedBeforeTheFileExceedsItsBound()
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = LaggingNode(90, Pages);
        FetchHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Reopen();
        Assert.True(receiver.File.Slots.LeftoverCount > 0);
        long slack = 16 * receiver.Options.ExtentBytes / PageStore.PageSize;
        ChangeAll(receiver);
        using (receiver.Begin()) // Keeping everything would need four copies of the state.
        {
            for (uint page = 1; page <= Pages; page++)
            {
                receiver.Store.BeginStep();
                receiver.Model.Write(receiver.Store, page, receiver.Random);
                receiver.File.Maintain();
                Assert.InRange(
                    receiver.File.FileBytes / PageStore.PageSize,
                    1,
                    Superblock.SlotCount + (3 * (Pages + (Pages / 100) + 4)) + slack
                );
            }
        }

        Assert.Equal(0, receiver.File.Slots.LeftoverCount);
        CheckpointTransfer.Run(sender, receiver);
        AssertSame(sender, receiver);
    }

    [Fact]
    public void LeftoverPagesAreDiscardedOnAFullDisk()
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = LaggingNode(91);
        FetchHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Disk.CapacityBytes = receiver.Disk.UsedBytes;
        receiver.Reopen();
        receiver.Churn(60);
        receiver.Checkpoint();
        receiver.Reopen();
    }

    private static long SecondRun(CheckpointWorld sender, long? crashAt, out CheckpointWorld receiver)
    {
        receiver = LaggingNode(88);
        FetchHalf(sender, receiver, 60, out _);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Disk.CrashAtOperation = crashAt + receiver.Disk.Operations;
        long start = receiver.Disk.Operations;
        try
        {
            receiver.Reopen();
            receiver.Churn(20);
            CheckpointTransfer.Run(sender, receiver);
        }
        catch (SimulatedCrashException)
        {
            Assert.NotNull(crashAt);
        }

        return receiver.Disk.Operations - start;
    }

    /// <summary>Creates a lagging node that has two checkpoints of a different state.</summary>
    private static CheckpointWorld LaggingNode(ulong seed, int pages = 60)
    {
        var world = new CheckpointWorld(seed, residentPages: 16);
        while (world.Store.AllocatedPages < pages)
            world.Model.Allocate(world.Store);
        for (int i = 0; i < 2; i++)
        {
            ChangeAll(world);
            world.Checkpoint();
        }

        return world;
    }

    private static void ChangeAll(CheckpointWorld world)
    {
        foreach (uint page in world.Model.Pages.Keys.ToList())
            world.Model.Write(world.Store, page, world.Random);
    }

    private static CheckpointWorld Sender(int pages = Pages)
    {
        var sender = new CheckpointWorld(81);
        while (sender.Store.AllocatedPages < pages)
            sender.Model.Allocate(sender.Store);
        for (uint page = 1; page <= pages; page++)
            sender.Model.Write(sender.Store, page, sender.Random);
        sender.Checkpoint();
        return sender;
    }

    /// <summary>Fetches half of the sender's pages and returns the number fetched.</summary>
    private static long FetchHalf(CheckpointWorld sender, CheckpointWorld receiver) => FetchHalf(sender, receiver, out _);

    private static long FetchHalf(CheckpointWorld sender, CheckpointWorld receiver, out CheckpointInstaller installer) =>
        FetchHalf(sender, receiver, Pages / 2, out installer);

    private static long FetchHalf(CheckpointWorld sender, CheckpointWorld receiver, int pages, out CheckpointInstaller installer)
    {
        using CheckpointReader reader = sender.File.OpenReader()!;
        installer = receiver.File.BeginInstall(verifyOwn: false);
        installer.Verify();
        installer.SetTargetFrom(reader);
        while (installer.Progress.PagesFetched < pages)
            Assert.True(CheckpointTransfer.Step(reader, installer));
        return installer.Progress.PagesFetched;
    }

    private static void AssertSame(CheckpointWorld sender, CheckpointWorld receiver)
    {
        Assert.Equal(sender.File.RootHash, receiver.File.RootHash);
        using PageStore store = receiver.File.Load(new PageStoreOptions());
        sender.Model.AssertHeldBy(store);
        Assert.True(receiver.Check().IsClean);
    }
}
