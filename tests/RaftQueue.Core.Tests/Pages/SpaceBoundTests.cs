using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

/// <summary>
/// The file never exceeds three copies of the largest recent state (see CheckpointFile.Space.cs) plus a fixed slack, regardless
/// of changes, evictions, reads for peers, purges and the progress of a checkpoint.
/// </summary>
[Trait("Category", "Long")]
public sealed class SpaceBoundTests
{
    /// <summary>The number of checkpoints needed after a purge to compact the remaining pages and truncate the file.</summary>
    private const int RecentCheckpoints = 6;

    private const int SlackExtents = 16;

    [Theory]
    [InlineData(24)]
    [InlineData(200)]
    [InlineData(0)]
    public void TheFileStaysWithinThreeTimesTheState(int residentPages)
    {
        for (ulong seed = 1; seed <= (ulong)TestRuns.Times(2); seed++)
            new Churn(seed, residentPages).Run(150);
    }

    /// <summary>
    /// In the worst case, every page changes and is evicted before a checkpoint, between two checkpoints, and while one is
    /// written, which would put four copies of the state in the file. The file must discard the older checkpoint instead of
    /// growing that far.
    /// </summary>
    [Fact]
    public void TheOlderCheckpointIsDiscardedBeforeTheFileGrowsFurther()
    {
        CheckpointWorld world = FourCopies(null, out _);
        Assert.Null(world.File.Older);
        Assert.NotNull(world.File.Newest);
        world.Reopen();
        world.Churn(50, 900);
        world.Checkpoint();
        world.Reopen();
        Assert.NotNull(world.File.Older);
    }

    [Fact]
    public void ACrashWhileTheOlderIsDiscardedLeavesTheNewest()
    {
        FourCopies(null, out long discardedAt);
        bool gone = false;
        bool kept = false;
        for (long at = discardedAt - 12; at <= discardedAt + 4; at++)
        {
            foreach (CrashMode mode in new[] { CrashMode.PowerLoss, CrashMode.ProcessDeath })
            {
                CheckpointWorld world = FourCopies(at, out _);
                world.Disk.Crash(mode);
                world.Reopen();
                Assert.Equal(2, world.File.Newest!.Index.Value);
                Assert.DoesNotContain(world.File.Corruptions, corruption => corruption.CheckpointIndex is not null);
                gone |= world.File.Older is null;
                kept |= world.File.Older is not null;
            }
        }

        Assert.True(gone && kept, "the older checkpoint must be discarded between the first and the last of these crash points");
    }

    /// <summary>
    /// When space is needed, an old checkpoint is discarded even if a reader still has it open. The reader must then report its
    /// pages as missing, and never return the data that has overwritten them.
    /// </summary>
    [Fact]
    public void AReaderIsRevokedWhenItsCheckpointIsDiscarded()
    {
        var world = new CheckpointWorld(71, residentPages: 24);
        for (int i = 1; i < 900; i++)
            world.Model.Allocate(world.Store);
        world.Checkpoint();
        using CheckpointReader reader = world.File.OpenReader()!;
        var names = new PageName[1];
        bool[] found = new bool[1];
        byte[] content = new byte[PageStore.PageSize];
        using (CheckpointInstaller installer = new CheckpointWorld(72).File.BeginInstall(verifyOwn: false))
        {
            installer.SetTargetFrom(reader);
            names[0] = PageName.Root(reader.RootHash);
        }

        int rounds = 0;
        while (!reader.IsRevoked && rounds++ < 10)
        {
            Assert.Equal(PageName.NodeBytes, reader.Read(names, found, content));
            Assert.True(found[0]);
            ChangeAll(world);
            world.Checkpoint(between: 10);
        }

        Assert.True(reader.IsRevoked);
        Assert.Equal(0, reader.Read(names, found, content));
        Assert.False(found[0]);
        world.Model.AssertHeldBy(world.Store);
        world.Reopen();
    }

    /// <summary>
    /// Runs a workload that would need disk space for four copies of the state unless the older checkpoint is discarded.
    /// </summary>
    /// <param name="crashAt">The disk operation at which to crash, or null to run to completion.</param>
    /// <param name="discardedAt">The number of disk operations when the older checkpoint was first seen to be discarded.</param>
    private static CheckpointWorld FourCopies(long? crashAt, out long discardedAt)
    {
        discardedAt = 0;
        var world = new CheckpointWorld(73, residentPages: 24);
        world.Disk.CrashAtOperation = crashAt;
        try
        {
            for (int i = 1; i < 900; i++)
                world.Model.Allocate(world.Store);
            world.Checkpoint();
            ChangeAll(world);
            world.Checkpoint();
            ChangeAll(world);
            using CheckpointWriter writer = world.Begin();
            for (uint page = 1; page <= 900; page++)
            {
                world.Store.BeginStep();
                world.Model.Write(world.Store, page, world.Random);
                if (page % 8 == 0 && writer.Outcome == CheckpointOutcome.Writing)
                    writer.RunOnce();
                if (discardedAt == 0 && world.File.Older is null)
                    discardedAt = world.Disk.Operations;
            }

            while (writer.Outcome == CheckpointOutcome.Writing && writer.RunOnce()) { }

            writer.Abort();
        }
        catch (SimulatedCrashException)
        {
            Assert.NotNull(crashAt);
        }

        return world;
    }

    private static void ChangeAll(CheckpointWorld world)
    {
        for (uint page = 1; page <= 900; page++)
        {
            world.Store.BeginStep();
            if (world.Store.IsAllocated(new PageNumber(page)))
                world.Model.Write(world.Store, page, world.Random);
        }
    }

    /// <summary>Applies random operations of all kinds to a store. Each page stores the number of times it was changed.</summary>
    private sealed class Churn(ulong seed, int residentPages)
    {
        private const int MaxPages = 2_500;

        private readonly CheckpointWorld _world = new(seed, residentPages: residentPages);
        private readonly SplitMix64 _random = new(seed * 77);
        private readonly Dictionary<uint, int> _changes = [];
        private readonly List<uint> _pages = [];
        private readonly Queue<long> _recentSizes = new();
        private readonly List<CheckpointReader> _readers = [];
        private CheckpointWriter? _writer;
        private long _frozenPages;
        private long _largest; // The largest page count since the last commit.
        private long _index;

        public void Run(int actions)
        {
            Grow(800);
            for (int i = 0; i < actions; i++)
            {
                Act(_random.NextBelow(16));
                _world.File.Maintain();
                _world.Store.CleanUpStep();
                _largest = Math.Max(_largest, _world.Store.AllocatedPages);
                AssertBounded($"seed {seed}, action {i}");
            }

            foreach ((uint page, int changes) in _changes)
                AssertHolds(page, changes);
            foreach (CheckpointReader reader in _readers)
                reader.Dispose();
            _writer?.Dispose();
            Assert.True(_world.Check().IsClean);
        }

        private void Act(long kind)
        {
            switch (kind)
            {
                case 0:
                    Grow((int)Math.Min(600, MaxPages - _pages.Count));
                    break;
                case 1 when _random.NextBelow(3) == 0:
                    while (_pages.Count > 60)
                        Free((int)_random.NextBelow(_pages.Count));
                    break;
                case < 4:
                    foreach (uint page in _pages)
                        Write(page);
                    break;
                case < 7:
                    for (int i = 0; i < 300 && _pages.Count > 0; i++)
                        Write(_pages[(int)_random.NextBelow(_pages.Count)]);
                    break;
                case 7 when _readers.Count < 4:
                    if (_world.File.OpenReader() is { } reader)
                        _readers.Add(reader);
                    break;
                case 8 when _readers.Count > 0:
                    _readers[0].Dispose();
                    _readers.RemoveAt(0);
                    break;
                case 9 when _writer is not null && _random.NextBelow(4) == 0:
                    End(commits: false);
                    break;
                case < 13:
                    Begin();
                    for (int i = 0; i < 10 && _writer!.Outcome == CheckpointOutcome.Writing; i++)
                        _writer.RunOnce();
                    break;
                default:
                    Begin();
                    while (_writer!.Outcome == CheckpointOutcome.Writing)
                        _writer.RunOnce();
                    End(commits: true);
                    break;
            }
        }

        private void Begin()
        {
            if (_writer is not null)
                return;
            _frozenPages = _world.Store.AllocatedPages;
            _writer = _world.File.BeginWrite(_world.Store.Freeze(CheckpointWorld.InfoFor(++_index)));
        }

        private void End(bool commits)
        {
            if (commits)
            {
                _writer!.Commit();
                _recentSizes.Enqueue(Math.Max(_frozenPages, _largest));
                _largest = 0;
                if (_recentSizes.Count > RecentCheckpoints)
                    _recentSizes.Dequeue();
                while (_world.File.Trim()) { }

                while (_world.File.Preallocate()) { }
            }

            _writer!.Dispose();
            _writer = null;
        }

        private void AssertBounded(string where)
        {
            long largest = Math.Max(_largest, _recentSizes.Count > 0 ? _recentSizes.Max() : 0);
            if (_writer is not null)
                largest = Math.Max(largest, _frozenPages);
            long withTable = largest + (largest / 100) + 4;
            long slack = SlackExtents * (_world.Options.ExtentBytes / PageStore.PageSize);
            long slots = _world.File.FileBytes / PageStore.PageSize;
            Assert.True(
                slots <= Superblock.SlotCount + (3 * withTable) + slack,
                $"{where}: {slots} slots for states of at most {largest} pages"
            );
        }

        private void Grow(int pages)
        {
            for (int i = 0; i < pages; i++)
            {
                uint page = _world.Store.Allocate().Value;
                _pages.Add(page);
                _changes.Add(page, 0);
            }
        }

        private void Free(int at)
        {
            uint page = _pages[at];
            _pages[at] = _pages[^1];
            _pages.RemoveAt(_pages.Count - 1);
            _changes.Remove(page);
            _world.Store.Free(new PageNumber(page));
        }

        private void Write(uint page)
        {
            _world.Store.BeginStep();
            AssertHolds(page, _changes[page]);
            using PageHandle handle = _world.Store.Pin(new PageNumber(page), PageIntent.Write);
            BitConverter.TryWriteBytes(handle.Write[16..], ++_changes[page]);
        }

        private void AssertHolds(uint page, int changes)
        {
            using PageHandle handle = _world.Store.Pin(new PageNumber(page), PageIntent.Read);
            Assert.Equal(changes, BitConverter.ToInt32(handle.Read[16..]));
        }
    }
}
