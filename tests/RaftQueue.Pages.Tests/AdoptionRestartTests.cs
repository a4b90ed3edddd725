using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

/// <summary>Tests a node that stops while it installs a peer's checkpoint and then restarts.</summary>
public sealed class AdoptionRestartTests
{
    private const int Pages = 700;

    [Fact]
    public void WhatAKilledProcessFetchedIsNotFetchedAgain()
    {
        CheckpointWorld sender = Sender();
        var receiver = new CheckpointWorld(82, residentPages: 16);
        long before = TakeHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Continue();
        InstallProgress progress = Adoption.Run(sender, receiver);
        Assert.Equal(Pages, progress.PagesFetched);

        // The pages that were still in the process's buffer are fetched again, and so is the page table.
        long buffered = receiver.Options.SliceBytes / PageStore.PageSize;
        Assert.InRange(progress.BytesFetched / PageStore.PageSize, 1, Pages - before + buffered + 4);
        AssertSame(sender, receiver);
    }

    /// <summary>Jobs with the same payload produce identical pages.</summary>
    [Fact]
    public void PagesWithTheSameContentCountEach()
    {
        var sender = new CheckpointWorld(81);
        while (sender.Store.AllocatedPages < Pages) sender.Model.Allocate(sender.Store);
        for (uint page = 1; page <= Pages; page++) sender.Model.Write(sender.Store, page, new SplitMix64(page % 3));
        sender.Checkpoint();
        var receiver = new CheckpointWorld(82, residentPages: 16);
        long before = TakeHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Continue();
        long fetched = Adoption.Run(sender, receiver).BytesFetched / PageStore.PageSize;
        Assert.InRange(fetched, 1, Pages - before + (receiver.Options.SliceBytes / PageStore.PageSize) + 4);
        AssertSame(sender, receiver);
    }

    [Fact]
    public void WhatAPowerLossLeftIsTakenOnlyIfItIsWhole()
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            CheckpointWorld sender = Sender();
            var receiver = new CheckpointWorld(100 + seed, residentPages: 16);
            TakeHalf(sender, receiver);
            receiver.Disk.Crash(CrashMode.PowerLoss, new SplitMix64(seed));
            receiver.Continue();
            for (int i = 0; i < 20 && receiver.File.FileBytes > 0; i++)
                receiver.Disk.FlipBit(CheckpointWorld.Path, (long)(seed * 7919 * (ulong)(i + 3) % (ulong)receiver.File.FileBytes), i % 8);
            Assert.Equal(Pages, Adoption.Run(sender, receiver).PagesFetched);
            AssertSame(sender, receiver);
        }
    }

    /// <summary>The process is killed repeatedly, and each run resumes where the previous one stopped.</summary>
    [Fact]
    public void EveryLifeBringsItFurther()
    {
        CheckpointWorld sender = Sender();
        var receiver = new CheckpointWorld(83, residentPages: 16);
        long bytes = 0;
        for (int life = 0; life < 6; life++)
        {
            using CheckpointReader reader = sender.File.OpenReader()!;
            using CheckpointInstaller adopter = receiver.File.BeginAdopt(verifyOwn: false);
            adopter.Verify();
            adopter.AimAt(reader);
            for (int i = 0; i < 9; i++) Adoption.Step(reader, adopter);
            bytes += adopter.Progress.BytesFetched;
            receiver.Disk.Crash(CrashMode.ProcessDeath);
            receiver.Continue();
        }

        bytes += Adoption.Run(sender, receiver).BytesFetched;
        Assert.InRange(bytes / PageStore.PageSize, Pages, Pages + (7 * (4 + (receiver.Options.SliceBytes / PageStore.PageSize))));
        AssertSame(sender, receiver);
    }

    /// <summary>The node loads its own checkpoint and evicts pages before it learns that it is lagging.</summary>
    [Theory]
    [InlineData(CrashMode.ProcessDeath)]
    [InlineData(CrashMode.PowerLoss)]
    public void WhoHasACheckpointOfItsOwnGoesOnToo(CrashMode mode)
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = Behind(84);
        long before = TakeHalf(sender, receiver);
        if (mode == CrashMode.PowerLoss) receiver.File.Sync();
        receiver.Disk.Crash(mode);
        receiver.Reopen();
        Assert.Equal(2, receiver.File.Newest!.Index.Value);
        receiver.Churn(80);
        InstallProgress progress = Adoption.Run(sender, receiver);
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
    public void TheOtherSidesCheckpointMovedMeanwhile(bool hasOwn)
    {
        CheckpointWorld sender = Sender();
        for (uint page = 3; page < 9; page++) sender.Model.Free(sender.Store, page);
        sender.Checkpoint();
        CheckpointWorld receiver = hasOwn ? Behind(85) : new CheckpointWorld(85, residentPages: 16);
        long before = TakeHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        for (int i = 0; i < 6; i++) sender.Model.Allocate(sender.Store);
        for (uint page = 1; page <= 20; page++) sender.Model.Write(sender.Store, page, sender.Random);
        sender.Checkpoint();
        receiver.Reopen();
        long buffered = receiver.Options.SliceBytes / PageStore.PageSize;
        long bytes = Adoption.Run(sender, receiver).BytesFetched;
        Assert.InRange(bytes / PageStore.PageSize, 1, Pages - before + 20 + buffered + 4);
        AssertSame(sender, receiver);
    }

    /// <summary>The same process retries because the first attempt ran out of space or was abandoned.</summary>
    [Fact]
    public void AnotherAttemptOfTheSameProcessGoesOnToo()
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = Behind(86);
        long before = TakeHalf(sender, receiver, out CheckpointInstaller adopter);
        adopter.Dispose();
        long buffered = receiver.Options.SliceBytes / PageStore.PageSize;
        Assert.InRange(Adoption.Run(sender, receiver).BytesFetched / PageStore.PageSize, 1, Pages - before + buffered + 4);
        AssertSame(sender, receiver);
    }

    /// <summary>
    /// The first run's fsync failed, so the data that the second run reads exists only in the page cache. No later fsync would
    /// make it durable unless it is written again.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void WhatAFailedSyncLostIsDurableOnceItIsTaken(bool hasOwn)
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = hasOwn ? Behind(87) : new CheckpointWorld(87, residentPages: 16);
        TakeHalf(sender, receiver);
        receiver.Disk.FailNext(DiskOperation.DataSync);
        Assert.Throws<DiskException>(receiver.File.Sync);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Reopen();
        long bytes = Adoption.Run(sender, receiver).BytesFetched;
        Assert.InRange(bytes / PageStore.PageSize, 1, (Pages / 2) + 20);
        receiver.Disk.Crash(CrashMode.PowerLoss);
        receiver.Continue();
        AssertSame(sender, receiver);
    }

    /// <summary>
    /// Crashes at every operation of the second run, which reuses the pages that the first run left. Either the old or the new
    /// checkpoint must be intact, and the third run must complete.
    /// </summary>
    [Fact]
    public void ACrashAtAnyOperationOfTheSecondLife()
    {
        CheckpointWorld sender = Sender(120);
        long operations = SecondLife(sender, null, out _);
        Assert.InRange(operations, 10, 300);
        for (long at = 1; at <= operations; at++)
        {
            foreach (CrashMode mode in new[] { CrashMode.ProcessDeath, CrashMode.PowerLoss })
            {
                SecondLife(sender, at, out CheckpointWorld receiver);
                receiver.Disk.Crash(mode);
                receiver.Continue();
                long found = receiver.File.Newest!.Index.Value;
                Assert.DoesNotContain(receiver.File.Damage, damage => damage.CheckpointIndex is not null);
                receiver.File.Verify();
                Assert.True(found is 2 or 1, $"operation {at}, {mode}: {found}");
                Assert.Equal(found, receiver.File.Newest!.Index.Value);
                Adoption.Run(sender, receiver);
                AssertSame(sender, receiver);
            }
        }
    }

    /// <summary>Half of the pages that the first run left are corrupted before the second run checks them.</summary>
    [Fact]
    public void WhatTurnedBadMeanwhileIsFetched()
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = Behind(92);
        TakeHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Reopen();
        SlotFile slots = receiver.File.Slots;
        for (uint next = 0; slots.TryTakeLeft(ref next, out uint first, out ulong held); slots.HoldAgain(first, held))
        {
            for (uint slot = first; slot < next; slot += 2)
            {
                if ((held >> (int)(slot - first) & 1) != 0) receiver.Disk.FlipBit(CheckpointWorld.Path, (slot * (long)PageStore.PageSize) + 99, 2);
            }
        }

        long bytes = Adoption.Run(sender, receiver).BytesFetched;
        Assert.InRange(bytes / PageStore.PageSize, (Pages / 2) + (Pages / 6), Pages - (Pages / 6));
        AssertSame(sender, receiver);
    }

    /// <summary>
    /// The file is large and mostly free, with stale evicted pages throughout. Only the slots that the transfer used can hold
    /// useful pages.
    /// </summary>
    [Fact]
    public void OnlyWhereTheTransferWroteIsLookedAt()
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = Behind(93, 4_000);
        for (uint page = 4_000; page > 60; page--) receiver.Model.Free(receiver.Store, page);
        for (int i = 0; i < 2; i++) receiver.Checkpoint();
        Assert.True(receiver.File.Slots.FreeSlots > 6_000);
        long before = TakeHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Reopen();
        Assert.InRange(receiver.File.Slots.LeftCount, before - 8, before + (4 * 64));
        Assert.InRange(Adoption.Run(sender, receiver).BytesFetched / PageStore.PageSize, 1, Pages - before + 8 + 4);
        AssertSame(sender, receiver);
    }

    /// <summary>
    /// Each step reads at most 64 slots, leftover pages are read once, and determining the pages to fetch reads nothing.
    /// </summary>
    [Fact]
    public void WhatIsLeftIsReadOnceInSmallSteps()
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = Behind(94);
        long before = TakeHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.File.Dispose();
        var disk = new CountingDisk(receiver.Disk);
        using CheckpointFile file = CheckpointFile.OpenOrCreate(disk, CheckpointWorld.Path, receiver.Options);
        using CheckpointInstaller adopter = file.BeginAdopt(verifyOwn: false);
        long begin = disk.ReadBytes;
        long done = 0;
        for (long last = begin; adopter.VerifyNext(); last = disk.ReadBytes)
        {
            Assert.InRange(disk.ReadBytes - last, 1, 64 * PageStore.PageSize);
            Assert.InRange(adopter.Verified.Done, done + 1, adopter.Verified.Needed);
            done = adopter.Verified.Done;
        }

        Assert.Equal((done, done), adopter.Verified);
        Assert.InRange((disk.ReadBytes - begin) / PageStore.PageSize, before - 8, done + (4 * 64));
        begin = disk.ReadBytes;
        using CheckpointReader reader = sender.File.OpenReader()!;
        adopter.AimAt(reader);
        Adoption.FetchAll(reader, adopter);
        Assert.True(adopter.HasAll);
        Assert.Equal(begin, disk.ReadBytes);
    }

    /// <summary>If the leftover pages are never needed, the node's next own checkpoint frees their space.</summary>
    [Fact]
    public void WhatIsLeftIsForgottenWithTheNextCheckpoint()
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = Behind(89);
        long before = TakeHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Reopen();
        Assert.InRange(receiver.File.Slots.LeftCount, before - 8, receiver.File.FileBytes / PageStore.PageSize);
        receiver.Churn(10);
        receiver.Checkpoint();
        Assert.Equal(0, receiver.File.Slots.LeftCount);
        Assert.False(receiver.Disk.FileExists(CheckpointFile.FetchingPath(CheckpointWorld.Path)));
        receiver.Reopen();
        Assert.Equal(0, receiver.File.Slots.LeftCount);
    }

    /// <summary>
    /// All pages change and are evicted while the leftover pages are retained. The leftovers must be discarded before the file
    /// exceeds its bound.
    /// </summary>
    [Fact]
    public void WhatIsLeftIsGivenUpBeforeTheFileGrowsTooFar()
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = Behind(90, Pages);
        TakeHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Reopen();
        Assert.True(receiver.File.Slots.LeftCount > 0);
        long slack = 16 * receiver.Options.ExtentBytes / PageStore.PageSize;
        ChangeAll(receiver);
        using (receiver.Begin()) // Keeping everything would need four copies of the state.
        {
            for (uint page = 1; page <= Pages; page++)
            {
                receiver.Store.BeginStep();
                receiver.Model.Write(receiver.Store, page, receiver.Random);
                receiver.File.Tend();
                Assert.InRange(receiver.File.FileBytes / PageStore.PageSize, 1, Superblock.Places + (3 * (Pages + (Pages / 100) + 4)) + slack);
            }
        }

        Assert.Equal(0, receiver.File.Slots.LeftCount);
        Adoption.Run(sender, receiver);
        AssertSame(sender, receiver);
    }

    /// <summary>On a full disk, the space of the leftover pages is reused.</summary>
    [Fact]
    public void WhatIsLeftIsGivenUpOnAFullDisk()
    {
        CheckpointWorld sender = Sender();
        CheckpointWorld receiver = Behind(91);
        TakeHalf(sender, receiver);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Disk.CapacityBytes = receiver.Disk.UsedBytes;
        receiver.Reopen();
        receiver.Churn(60);
        receiver.Checkpoint();
        receiver.Reopen();
    }

    private static long SecondLife(CheckpointWorld sender, long? crashAt, out CheckpointWorld receiver)
    {
        receiver = Behind(88);
        TakeHalf(sender, receiver, 60, out _);
        receiver.Disk.Crash(CrashMode.ProcessDeath);
        receiver.Disk.CrashAtOperation = crashAt + receiver.Disk.Operations;
        long start = receiver.Disk.Operations;
        try
        {
            receiver.Reopen();
            receiver.Churn(20);
            Adoption.Run(sender, receiver);
        }
        catch (SimulatedCrashException)
        {
            Assert.NotNull(crashAt);
        }

        return receiver.Disk.Operations - start;
    }

    /// <summary>Creates a lagging node that has two checkpoints of a different state.</summary>
    private static CheckpointWorld Behind(ulong seed, int pages = 60)
    {
        var world = new CheckpointWorld(seed, residentPages: 16);
        while (world.Store.AllocatedPages < pages) world.Model.Allocate(world.Store);
        for (int i = 0; i < 2; i++)
        {
            ChangeAll(world);
            world.Checkpoint();
        }

        return world;
    }

    private static void ChangeAll(CheckpointWorld world)
    {
        foreach (uint page in world.Model.Pages.Keys.ToList()) world.Model.Write(world.Store, page, world.Random);
    }

    private static CheckpointWorld Sender(int pages = Pages)
    {
        var sender = new CheckpointWorld(81);
        while (sender.Store.AllocatedPages < pages) sender.Model.Allocate(sender.Store);
        for (uint page = 1; page <= pages; page++) sender.Model.Write(sender.Store, page, sender.Random);
        sender.Checkpoint();
        return sender;
    }

    /// <summary>Fetches half of the sender's pages and returns the number fetched.</summary>
    private static long TakeHalf(CheckpointWorld sender, CheckpointWorld receiver) => TakeHalf(sender, receiver, out _);

    private static long TakeHalf(CheckpointWorld sender, CheckpointWorld receiver, out CheckpointInstaller adopter) =>
        TakeHalf(sender, receiver, Pages / 2, out adopter);

    private static long TakeHalf(CheckpointWorld sender, CheckpointWorld receiver, int pages, out CheckpointInstaller adopter)
    {
        using CheckpointReader reader = sender.File.OpenReader()!;
        adopter = receiver.File.BeginAdopt(verifyOwn: false);
        adopter.Verify();
        adopter.AimAt(reader);
        while (adopter.Progress.PagesFetched < pages) Assert.True(Adoption.Step(reader, adopter));
        return adopter.Progress.PagesFetched;
    }

    private static void AssertSame(CheckpointWorld sender, CheckpointWorld receiver)
    {
        Assert.Equal(sender.File.RootHash, receiver.File.RootHash);
        using PageStore store = receiver.File.Load(new PageStoreOptions());
        sender.Model.AssertHeldBy(store);
        Assert.True(receiver.Check().IsClean);
    }
}
