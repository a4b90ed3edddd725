using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

/// <summary>
/// The last agreed checkpoint, whose hash a majority has confirmed, is kept regardless of what happens to later, unconfirmed
/// ones.
/// </summary>
public sealed class CheckpointRetentionTests
{
    private const int AgreedIndex = 2;

    [Theory]
    [InlineData(0)]
    [InlineData(24)]
    public void AnUnconfirmedCheckpointIsReplacedByTheNext(int residentPages)
    {
        CheckpointWorld world = WithUnconfirmedCheckpoint(residentPages);
        for (int i = 0; i < 6; i++)
        {
            Write(world);
            Assert.Equal((AgreedIndex, world.LastIndex), Kept(world));
            if (i % 2 == 0)
                world.Reopen();
            world.File.Agreed = new LogIndex(AgreedIndex);
        }

        long agreed = world.LastIndex;
        world.File.Agreed = new LogIndex(agreed);
        Write(world);
        Assert.Equal((agreed, agreed + 1), Kept(world));
        Assert.True(world.Check().IsClean);
        world.ReopenFile();
        world.File.RollBackTo(new LogIndex(agreed));
        using PageStore store = world.File.Load(world.StoreOptions);
        world.ByIndex[agreed].AssertHeldBy(store);
    }

    /// <summary>
    /// Crashes at each disk operation while a new checkpoint overwrites one whose hash no majority has confirmed. Afterwards, the
    /// last confirmed checkpoint must be intact, and the file's newest checkpoint must be the confirmed one, the unconfirmed one
    /// or the new one.
    /// </summary>
    [Fact]
    public void ACrashLeavesTheAgreedOne()
    {
        CheckpointWorld counted = WithUnconfirmedCheckpoint(0);
        long start = counted.Disk.Operations;
        Write(counted);
        for (long at = start + 1; at <= counted.Disk.Operations; at++)
        {
            foreach (CrashMode mode in new[] { CrashMode.ProcessDeath, CrashMode.PowerLoss })
            {
                CheckpointWorld world = WithUnconfirmedCheckpoint(0);
                world.Disk.CrashAtOperation = at;
                Assert.Throws<SimulatedCrashException>(() => Write(world));
                world.Disk.Crash(mode);
                world.ReopenFile();
                world.File.Verify();
                Assert.InRange(world.File.Newest!.Index.Value, AgreedIndex, AgreedIndex + 2);
                world.File.RollBackTo(new LogIndex(AgreedIndex));
                world.File.Verify();
                Assert.Equal(AgreedIndex, world.File.Newest.Index.Value);
                using PageStore store = world.File.Load(world.StoreOptions);
                world.ByIndex[AgreedIndex].AssertHeldBy(store);
            }
        }
    }

    /// <summary>
    /// Until a majority has confirmed the hash of some checkpoint, a node whose state diverges would roll back to the empty
    /// state. An older checkpoint is of no use for that, so the file must keep only the newest.
    /// </summary>
    [Fact]
    public void WithoutAnAgreedOneOnlyTheNewestIsKept()
    {
        var world = new CheckpointWorld(21);
        world.File.Agreed = LogIndex.Zero;
        for (int i = 0; i < 3; i++)
            Write(world);
        Assert.Null(world.File.Older);
        world.ReopenFile();
        Assert.Equal((0, 3), Kept(world));
    }

    /// <summary>
    /// The file has space for three copies of the state but needs a fourth, so the checkpoint in progress must be aborted, and
    /// the one that a majority agreed on must be kept. The next checkpoint succeeds because fewer pages change.
    /// </summary>
    [Fact]
    public void WithoutSpaceTheAgreedCheckpointIsKeptAndTheNewOneIsAborted()
    {
        const int Pages = 900;
        var world = new CheckpointWorld(73, residentPages: 24);
        for (int i = 1; i < Pages; i++)
            world.Model.Allocate(world.Store);
        world.Checkpoint();
        world.File.Agreed = new LogIndex(1);
        ChangeAll(world, Pages);
        world.Checkpoint();
        ChangeAll(world, Pages);
        using (CheckpointWriter writer = world.Begin())
        {
            ChangeAll(world, Pages);
            Assert.False(writer.RunOnce());
            Assert.Equal(CheckpointOutcome.DiskFull, writer.Outcome);
        }

        Assert.Equal((1, 2), Kept(world));
        while (world.Store.CleanUpStep()) { }

        world.Checkpoint();
        Assert.Equal((1, 4), Kept(world));
        world.Model.AssertHeldBy(world.Store);
        world.Reopen();
    }

    private static (long Older, long Newest) Kept(CheckpointWorld world) =>
        (world.File.Older?.Index.Value ?? 0, world.File.Newest!.Index.Value);

    private static void ChangeAll(CheckpointWorld world, uint pages)
    {
        for (uint page = 1; page < pages; page++)
        {
            world.Store.BeginStep();
            world.Model.Write(world.Store, page, world.Random);
        }
    }

    private static void Write(CheckpointWorld world)
    {
        world.Churn(60);
        world.Checkpoint(between: 3);
        world.Churn(20);
    }

    /// <summary>
    /// Creates a simulated disk and page store with two checkpoints that count as confirmed by a majority, followed by an
    /// unconfirmed one.
    /// </summary>
    private static CheckpointWorld WithUnconfirmedCheckpoint(int residentPages)
    {
        var world = new CheckpointWorld(20, residentPages: residentPages);
        for (int i = 0; i < AgreedIndex; i++)
            Write(world);
        world.File.Agreed = new LogIndex(AgreedIndex);
        Write(world);
        return world;
    }
}
