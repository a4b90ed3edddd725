using FsCheck;
using FsCheck.Fluent;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

public sealed class CheckpointModelTests
{
    /// <summary>
    /// Compares the page store with a dictionary under a random sequence of page operations, crashes, reloads and checkpoint
    /// steps (start, partial write, commit and abort).
    /// </summary>
    [Theory]
    [InlineData(0, false)]
    [InlineData(16, false)]
    [InlineData(40, false)]
    [InlineData(16, true)]
    [InlineData(40, true)]
    public void TheLoadedStateEqualsTheCommittedState(int residentPages, bool writesAhead) =>
        Prop.ForAll(ArbMap.Default.ArbFor<ushort[]>(), steps => Run(steps, residentPages, writesAhead))
            .Check(Config.QuickThrowOnFailure.WithMaxTest(TestRuns.Times(30)).WithStartSize(50).WithEndSize(600));

    [Fact]
    public void AllocationAndRootHashDoNotDependOnWhenCheckpointsWereTaken()
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            var often = new CheckpointWorld(seed, residentPages: (int)(seed % 3) * 16, writesAhead: seed % 2 == 0);
            var once = new CheckpointWorld(seed);
            var reloaded = new CheckpointWorld(seed, residentPages: 16);
            for (int round = 0; round < 12; round++)
            {
                often.Churn(25);
                once.Churn(25);
                reloaded.Churn(25);
                often.Checkpoint();
                if (round % 3 != 1)
                    continue;
                reloaded.Checkpoint();
                reloaded.Reopen();
            }

            ulong hash = once.Store.ComputeRootHash();
            Assert.Equal(hash, once.Checkpoint());
            Assert.Equal(hash, often.Checkpoint());
            Assert.Equal(hash, reloaded.Checkpoint());
            Assert.Equal(once.Store.FreePages, often.Store.FreePages);
            Assert.Equal(once.Store.FreePages, reloaded.Store.FreePages);
            PageNumber next = once.Store.Allocate();
            Assert.Equal(next, often.Store.Allocate());
            Assert.Equal(next, reloaded.Store.Allocate());
        }
    }

    [Fact]
    public void AnUnchangedStateCostsNoBlocks()
    {
        var world = new CheckpointWorld(5);
        world.Churn(200);
        ulong hash = world.Checkpoint();
        using (CheckpointWriter writer = world.Begin())
        {
            Assert.False(writer.RunOnce());
            Assert.Equal(0, writer.BlocksWritten);
            Assert.Equal(hash, writer.RootHash);
            writer.Commit();
        }

        world.Reopen();
        Assert.Equal(2, world.File.Newest!.Index.Value);
    }

    [Fact]
    public void OneChangedPageCostsItselfAndTheNodesAboveIt()
    {
        var world = new CheckpointWorld(6, new CheckpointOptions());
        for (int i = 0; i < 66_000; i++)
            world.Store.Allocate();
        for (uint page = 2; page <= 65_500; page++)
            world.Store.Free(new PageNumber(page));
        using (CheckpointWriter all = world.File.BeginWrite(world.Store.Freeze(CheckpointWorld.InfoFor(1))))
        {
            while (all.RunOnce()) { }

            // The 502 pages, plus the nodes of the page table's tree: four leaves, two middle nodes and the root.
            Assert.Equal(502 + 4 + 2 + 1, all.BlocksWritten);
            all.Commit();
        }

        using (PageHandle page = world.Store.Pin(new PageNumber(66_000), PageIntent.Write))
            page.Write[1] = 1;
        using CheckpointWriter one = world.File.BeginWrite(world.Store.Freeze(CheckpointWorld.InfoFor(2)));
        Assert.False(one.RunOnce());
        Assert.Equal(4, one.BlocksWritten);
        Assert.Equal(world.Store.ComputeRootHash(), one.RootHash);
    }

    /// <summary>
    /// Ranges of pages are freed and reallocated, so that entire leaves of the page table are emptied and refilled. Each
    /// checkpoint's hash must still equal the hash computed from the current pages.
    /// </summary>
    [Fact]
    public void LeavesThatEmptyAndFillAgainLeaveNoTrace()
    {
        var world = new CheckpointWorld(8);
        for (int i = 0; i < 1500; i++)
            world.Store.Allocate();
        for (int round = 0; round < 12; round++)
        {
            uint first = 2 + (uint)world.Random.NextBelow(1000);
            uint count = 200 + (uint)world.Random.NextBelow(400);
            for (uint page = first; page < first + count; page++)
            {
                if (world.Store.IsAllocated(new PageNumber(page)))
                    world.Store.Free(new PageNumber(page));
            }

            for (int i = (int)world.Random.NextBelow(300); i > 0; i--)
                world.Store.Allocate();
            ulong hash = world.Store.ComputeRootHash();
            Assert.Equal(hash, world.Checkpoint());
            CheckpointFile again = CheckpointFile.OpenOrCreate(world.Disk, CheckpointWorld.Path, world.Options);
            using PageStore loaded = again.Load(new PageStoreOptions());
            Assert.Equal(hash, loaded.ComputeRootHash());
            Assert.Equal(world.Store.FreePages, loaded.FreePages);
        }
    }

    [Fact]
    public void NoMoreThanTheBoundIsWrittenBetweenTwoSyncs()
    {
        var world = new CheckpointWorld(7);
        long unsynced = 0;
        long maxUnsynced = 0;
        world.Disk.OnOperation = (kind, _) =>
        {
            if (kind is DiskOperation.DataSync or DiskOperation.Allocate)
                unsynced = 0;
            if (kind != DiskOperation.Write)
                return;

            // The callback does not receive the size of a write, so assume the largest size that the checkpoint writer uses.
            maxUnsynced = Math.Max(maxUnsynced, unsynced += world.Options.SliceBytes);
        };
        for (int i = 0; i < 2000; i++)
            world.Model.Allocate(world.Store);
        world.Checkpoint();
        for (uint page = 1; page <= 2000; page++)
            world.Model.Write(world.Store, page, world.Random);
        world.Checkpoint();
        Assert.InRange(maxUnsynced, 1, world.Options.SyncBytes);
    }

    // Runs one random operation per element of `steps`. Each number alone seeds its operation, including its kind and the pages
    // it touches, so a failing case can be simplified by removing elements.
    private static void Run(ushort[] steps, int residentPages, bool writesAhead)
    {
        var world = new CheckpointWorld((ulong)steps.Length, residentPages: residentPages, writesAhead: writesAhead);
        CheckpointWriter? writer = null;
        long committed = 0;
        ulong hash = 0;
        foreach (ushort step in steps)
        {
            var random = new SplitMix64(step);
            long kind = random.NextBelow(40);
            if (kind < 30)
            {
                world.Model.Step(world.Store, random, 60);
                world.RunBackgroundWork();
                world.AssertBounded();
            }
            else if (kind < 37 && writer is null)
            {
                hash = world.Store.ComputeRootHash();
                writer = world.Begin();
            }
            else if (kind < 37)
            {
                if (Advance(writer!, hash, ref committed))
                    writer = null;
            }
            else if (kind < 38)
            {
                writer?.Abort();
                writer = null;
            }
            else
            {
                writer = null;
                if (kind == 38)
                    world.Disk.Crash(random.NextBelow(2) == 0 ? CrashMode.ProcessDeath : CrashMode.PowerLoss);
                world.Reopen();
                Assert.Equal(committed, world.File.Newest?.Index.Value ?? 0);
            }
        }

        world.Model.AssertHeldBy(world.Store);
        Assert.True(world.Check().IsClean);
    }

    /// <summary>
    /// Writes the next part of the checkpoint, or commits the checkpoint if it is completely written. Returns true after the
    /// commit.
    /// </summary>
    private static bool Advance(CheckpointWriter writer, ulong hash, ref long committed)
    {
        if (writer.Outcome == CheckpointOutcome.Writing)
        {
            writer.RunOnce();
            return false;
        }

        Assert.Equal(hash, writer.RootHash);
        writer.Commit();
        committed = writer.Info.Index.Value;
        return true;
    }
}
