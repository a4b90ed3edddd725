using RaftQueue.Primitives;

namespace RaftQueue.Pages;

// Checkpoint retention. The file keeps the newest checkpoint and the last earlier one that is confirmed, which means that its
// state is known to match the peers'. An unconfirmed checkpoint is replaced by the next one, so no number of them can displace
// the confirmed one.
public sealed partial class CheckpointFile
{
    private long _agreed = long.MaxValue;
    private volatile bool _mustAbortWrite;

    // A checkpoint that is no longer retained, but that the page store still reads pages from until it switches to the newest
    // checkpoint's page table.
    private CheckpointState? _replaced;

    /// <summary>
    /// The log index through which this node's state is known to match its peers'. Checkpoints after it are unconfirmed. If the
    /// state is not compared with other nodes, all checkpoints are trusted. Safe to use from any thread.
    /// </summary>
    public LogIndex Agreed
    {
        get => new(Volatile.Read(ref _agreed));
        set => Volatile.Write(ref _agreed, value.Value);
    }

    /// <summary>
    /// Drops the checkpoints after this index, also on disk, so that the previous one becomes the newest; index zero leaves an
    /// empty state. Nothing changes if there is no checkpoint to fall back to. Must be called before anything is loaded.
    /// </summary>
    public void RollBackTo(LogIndex index)
    {
        while (_newest is { } dropped && dropped.Superblock.Info.Index > index)
        {
            if (index > LogIndex.Zero && (_older is null || TryReadState(_older.Superblock, _older.SuperblockSlot) is null))
                return;
            FallBack();
            _file.WriteAt((long)dropped.SuperblockSlot * PageStore.PageSize, new byte[PageStore.PageSize]);
            Slots.SyncFile();
        }
    }

    /// <summary>
    /// Returns the checkpoint to retain alongside the next one: the newest whose state is known to match the peers', or null if
    /// there is none. The caller must hold the lock.
    /// </summary>
    private CheckpointState? CheckpointToRetain()
    {
        if (IsAgreed(_newest))
            return _newest;
        return IsAgreed(_older) ? _older : null;
    }

    /// <summary>
    /// Whether the older checkpoint must be retained while a new one is written, because the newest one's state is not yet known
    /// to match the peers'. This does not apply while a peer's checkpoint is being installed, because the node then cannot
    /// continue from either local one. The caller must hold the lock.
    /// </summary>
    private bool NeedsOlder => !_installing && _older is not null && !IsAgreed(_newest);

    /// <summary>
    /// Whether the checkpoint in progress must be aborted, because the file would otherwise grow beyond its bound.
    /// </summary>
    internal bool MustAbortWrite => _mustAbortWrite;

    private bool IsAgreed(CheckpointState? state) => state is not null && state.Superblock.Info.Index <= Agreed;

    /// <summary>
    /// Frees the space of a checkpoint that a newer one has replaced, once the page store no longer uses its page table to read
    /// pages. Returns false if there is nothing to free. No lock may be held.
    /// </summary>
    private bool ReleaseReplaced()
    {
        lock (_lock)
        {
            if (_replaced is null || _readFromOlder)
                return false;
            _replaced = null;
        }

        FreeUnreferencedSlots();
        return true;
    }
}
