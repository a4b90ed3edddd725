using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Holds each shard's checkpoint file and page cache options. The checkpoint loop writes and replaces the files; readers for
/// peers may be opened from any thread.
/// </summary>
/// <param name="options">
/// Provides the data directory, the shard count and the memory budget, which the shards share equally.
/// </param>
/// <param name="clock">Measures how long page evictions block their callers.</param>
/// <param name="log">Receives errors about unreadable pages.</param>
internal sealed class CheckpointFiles(IDisk disk, NodeOptions options, IClock clock, INodeLog log) : IDisposable
{
    private const int ReservedSegments = 2;

    private readonly Lock _gate = new();

    // guards the files that mark a state as corrupt or diverged; taken rarely, also by the thread that stops the process
    private readonly Lock _marking = new();
    private readonly HashSet<(ShardId Shard, StateMark Mark)> _found = []; // problems found since the process started
    private readonly HashSet<(ShardId Shard, StateMark Mark)> _marked = []; // the subset of _found that has a marker file
    private readonly CheckpointFile?[] _files = new CheckpointFile?[options.Shards];
    private readonly bool[] _needRepair = new bool[options.Shards];

    // per shard; true at startup, until the state's hash has been compared with the peers'
    private readonly bool[] _inDoubt = [.. Enumerable.Repeat(true, options.Shards)];
    private readonly LogIndex?[] _replayFrom = new LogIndex?[options.Shards];

    /// <inheritdoc cref="NodeOptions.IsOnlyCopy"/>
    public bool IsOnlyCopy => options.IsOnlyCopy;
    private readonly bool[] _agreedSince = new bool[options.Shards];
    private readonly bool[] _awaitsCheckpoint = new bool[options.Shards];

    public IDisk Disk => disk;

    /// <inheritdoc cref="NodeOptions.MaxClusterVersion"/>
    public byte MaxClusterVersion => options.MaxClusterVersion;

    public string DirectoryOf(ShardId shard) => Path.Combine(options.DataDirectory, $"shard-{shard.Value}");

    public string PathOf(ShardId shard) => Path.Combine(DirectoryOf(shard), "checkpoint");

    public CheckpointFile this[ShardId shard]
    {
        get
        {
            lock (_gate)
            {
                CheckpointFile? file = _files[shard.Value];
                Invariant.That(file is not null, "a shard's checkpoint file is open");
                return file;
            }
        }
    }

    public PageStoreOptions StoreOptions(ShardId shard) =>
        new()
        {
            MaxResidentPages = options.ResidentPagesPerShard ?? SharedPages(),
            Microseconds = () => clock.MonotonicMicroseconds,
            OnUnreadable = exception =>
            {
                log.Error(
                    $"shard {shard}: a state page cannot be read; stopping the node. "
                        + $"The next start verifies the entire checkpoint and,"
                        + " if no local checkpoint is intact, fetches the corrupt pages from a peer",
                    exception
                );
                TryMark(shard, StateMark.Corrupt);
            },
        };

    /// <summary>Opens a shard's file, closing the previous instance.</summary>
    public CheckpointFile Open(ShardId shard)
    {
        lock (_gate)
        {
            _files[shard.Value]?.Dispose();
            var checkpointOptions = new CheckpointOptions
            {
                LogReserveBytes = ReservedSegments * options.WalSegmentBytes,
                Shards = options.Shards,
            };
            return _files[shard.Value] = CheckpointFile.OpenOrCreate(disk, PathOf(shard), checkpointOptions);
        }
    }

    /// <summary>
    /// Returns whether a shard's checkpoint file was found to be corrupt or to differ from the other nodes' state. If so, none of
    /// its pages may be reused without verification.
    /// </summary>
    public bool NeedsRepair(ShardId shard)
    {
        lock (_gate)
            return _needRepair[shard.Value];
    }

    /// <summary>Records that a shard's file is corrupt or diverged (see <see cref="NeedsRepair"/>).</summary>
    public void SetNeedsRepair(ShardId shard)
    {
        lock (_gate)
            _needRepair[shard.Value] = true;
    }

    /// <summary>
    /// Creates a marker file that records a problem with the shard's state, so that the node finds it at its next start. Returns
    /// false and logs an error if the disk is too full to create the file; a caller that keeps running must retry. Any other
    /// failure throws, and the process must then stop. Thread-safe.
    /// </summary>
    public bool TryMark(ShardId shard, StateMark mark)
    {
        lock (_marking)
        {
            _found.Add((shard, mark));
            if (_marked.Contains((shard, mark)))
                return true;
            if (!mark.TrySet(disk, DirectoryOf(shard)))
            {
                log.Error($"shard {shard}: cannot create {mark.PathIn(DirectoryOf(shard))}: the disk is full");
                return false;
            }

            _marked.Add((shard, mark));
            return true;
        }
    }

    /// <summary>
    /// Clears the shard's in-memory corruption flags, after every page of its remaining checkpoints has been verified as intact.
    /// Called at startup, before the node's loops run.
    /// </summary>
    public void AllPagesVerified(ShardId shard)
    {
        lock (_marking)
        {
            _found.Remove((shard, StateMark.Corrupt));
            _marked.Remove((shard, StateMark.Corrupt));
        }
    }

    /// <summary>Checks whether markers of an earlier process remain after the shard's state was loaded at startup.</summary>
    public void Loaded(ShardId shard)
    {
        bool isMarked = StateMark.Corrupt.IsSet(disk, DirectoryOf(shard)) || StateMark.Repair.IsSet(disk, DirectoryOf(shard));
        lock (_gate)
            _awaitsCheckpoint[shard.Value] = isMarked;
    }

    /// <summary>
    /// Returns whether the shard started with a corrupt or diverged checkpoint that no new checkpoint has replaced yet.
    /// Thread-safe.
    /// </summary>
    public bool AwaitsCheckpoint(ShardId shard)
    {
        lock (_gate)
            return _awaitsCheckpoint[shard.Value];
    }

    /// <summary>
    /// Clears the markers left by earlier processes, now that a new checkpoint has replaced the corrupt or diverged state.
    /// Markers set by this process remain, because the new checkpoint may still contain those problems.
    /// </summary>
    public void Repaired(ShardId shard)
    {
        bool clearsReplay;
        lock (_gate)
        {
            clearsReplay = _agreedSince[shard.Value] || _needRepair[shard.Value];
            _needRepair[shard.Value] = false;
            _agreedSince[shard.Value] = false;
            _awaitsCheckpoint[shard.Value] = false;
            if (clearsReplay)
                _replayFrom[shard.Value] = null;
        }

        lock (_marking)
        {
            if (clearsReplay)
                ReplayMarker.Clear(disk, DirectoryOf(shard));
            if (!_found.Contains((shard, StateMark.Repair)))
                StateMark.Repair.Clear(disk, DirectoryOf(shard));
            if (!_found.Contains((shard, StateMark.Corrupt)))
                StateMark.Corrupt.Clear(disk, DirectoryOf(shard));
        }
    }

    /// <summary>
    /// Prepares a shard's checkpoint file at startup. <paramref name="agreed"/> is the index of the checkpoint from which the log
    /// continues. If a <see cref="ReplayMarker"/> indicates that the state may have diverged, this method rolls back to that
    /// checkpoint, or to a later one that the marker names, and returns true. The state is then rebuilt by replaying the log.
    /// </summary>
    public bool Begin(ShardId shard, LogIndex agreed)
    {
        LogIndex? replayFrom = ReplayMarker.Read(disk, DirectoryOf(shard));
        lock (_gate)
            _replayFrom[shard.Value] = replayFrom;
        CheckpointFile file = this[shard];
        file.Agreed = agreed;
        if (replayFrom is not { } index)
            return false;
        file.RollBackTo(LogIndex.Max(agreed, index));
        file.Agreed = file.Newest?.Index ?? LogIndex.Zero;
        return true;
    }

    /// <summary>
    /// Returns whether this node has already rebuilt a possibly diverged state by replaying the log, and no majority has agreed
    /// on a checkpoint's hash since. Another replay would not help then.
    /// </summary>
    public bool HasReplayed(ShardId shard)
    {
        lock (_gate)
            return _replayFrom[shard.Value] is not null;
    }

    /// <summary>
    /// Writes a marker file that makes the next start roll back to the last checkpoint whose hash a majority agreed on, and
    /// replay the log from there. Returns false if the node already rolled back when it last started, or if the disk is too full
    /// for the marker.
    /// </summary>
    public bool TryMarkForReplay(ShardId shard)
    {
        if (HasReplayed(shard))
            return false;
        lock (_marking)
            return ReplayMarker.TrySet(disk, DirectoryOf(shard), this[shard].Agreed);
    }

    /// <summary>
    /// Records that a majority has the same state as the checkpoint at this index. That checkpoint and the log after it are
    /// retained until a later one is agreed. If the node rolled back to an earlier checkpoint to rebuild its state from the log,
    /// the next checkpoint clears the on-disk marker of that rebuild.
    /// </summary>
    public void Agreed(ShardId shard, LogIndex index)
    {
        lock (_gate)
        {
            _agreedSince[shard.Value] |= _replayFrom[shard.Value] < index;
            if (_files[shard.Value] is { } file && index > file.Agreed)
                file.Agreed = index;
        }
    }

    /// <summary>
    /// Returns whether the checkpoint at this index is the shard's newest one or its older fallback. The file keeps these two,
    /// whereas any other checkpoint lasts only while a reader has it open.
    /// </summary>
    public bool Retains(ShardId shard, LogIndex index)
    {
        lock (_gate)
            return _files[shard.Value] is { } file && (file.Newest?.Index == index || file.Older?.Index == index);
    }

    /// <summary>
    /// Sets whether a shard's state may differ from the majority's, or has not been compared with it since startup. Such a state
    /// is not served to peers, because a peer that copied it would report the same hash and could help a wrong state to win the
    /// comparison.
    /// </summary>
    public void SetInDoubt(ShardId shard, bool inDoubt)
    {
        lock (_gate)
            _inDoubt[shard.Value] = inDoubt;
    }

    /// <summary>
    /// Returns whether the shard's state may differ from the majority's, or has not been compared with it since startup.
    /// Thread-safe.
    /// </summary>
    public bool IsInDoubt(ShardId shard)
    {
        lock (_gate)
            return _inDoubt[shard.Value];
    }

    /// <summary>
    /// Opens a shard's newest checkpoint for a peer. Returns null if there is none, or if the state may differ from the
    /// majority's.
    /// </summary>
    public CheckpointReader? OpenReader(ShardId shard)
    {
        lock (_gate)
            return _inDoubt[shard.Value] ? null : _files[shard.Value]?.OpenReader();
    }

    /// <summary>
    /// Opens a shard's newest checkpoint for this node's own use, even if its state is suspected of differing from that of the
    /// majority of nodes.
    /// </summary>
    public CheckpointReader? OpenOwnReader(ShardId shard)
    {
        lock (_gate)
            return _files[shard.Value]?.OpenReader();
    }

    public void Dispose()
    {
        lock (_gate)
        {
            foreach (CheckpointFile? file in _files)
                file?.Dispose();
        }
    }

    private int SharedPages()
    {
        const long PagesPerMiB = (1 << 20) / PageStore.PageSize;
        // Reserve 1/32 of the budget for the extra memory needed while requests are served during a checkpoint. That memory grows
        // with the state, and the process has a memory limit too.
        long pages = (options.MemoryBudgetMiB - options.OtherShardsMiB) * PagesPerMiB / 32 * 31;
        return (int)Math.Clamp(pages / options.Shards, PageStore.MinResidentPages, PageStore.MaxPages);
    }
}
