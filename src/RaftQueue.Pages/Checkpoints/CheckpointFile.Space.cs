namespace RaftQueue.Pages;

// Bounds the file's size. The file retains the newest checkpoint and the one before it. While a third is being written, pages
// that changed again may be evicted to the file too, which makes a fourth copy of the state in the worst case. Instead of growing
// further, the file then drops the older checkpoint early or, if the newest is not yet known to match the peers' state, aborts
// the one being written. It also stops serving peers from checkpoints that are kept only for them.
public sealed partial class CheckpointFile
{
    // The file may hold this many copies of the state: the newest checkpoint, the checkpoint being written, and the pages evicted
    // from memory since that write began.
    private const int Copies = 3;

    // The page table's size is estimated as 1/n of the number of pages. The actual table has one leaf per 256 pages, plus a few
    // inner nodes.
    private const int TableShare = 100;
    private const int MinTableSlots = 4;
    private const int SlackExtents = 8;
    private const long MaxReserveSlots = (256 << 20) / PageStore.PageSize;
    private const int RunGrowthPercent = 90;
    private const int SparseExtents = 4; // the file is compacted only if that shrinks it by at least this many extents

    private readonly Lock _superblocks = new(); // held while a superblock is written; acquired before _lock
    private long _writingSlots;
    private volatile bool _isLowOnSpace;
    private long _growsBelow; // maintenance is needed again when the free slots fall below this number

    // Whether the page store still looks up pages in an earlier checkpoint's page table. Until it switches to the newest table,
    // the earlier checkpoint's space must not be freed.
    private volatile bool _readFromOlder;

    /// <summary>
    /// The file's size limit in 4 KiB slots: enough for three copies of the largest state involved, which is a retained
    /// checkpoint, the current state, or a checkpoint being written or fetched from a peer (even by an earlier process). The file
    /// may exceed the limit by a few growth steps.
    /// </summary>
    internal long BoundSlots
    {
        get
        {
            lock (_lock)
            {
                long largest = Math.Max(_writing ? _writingSlots : 0, WithTable(Math.Max(Slots.LargestStore, _fetchingPages)));
                foreach (CheckpointState state in Kept())
                    largest = Math.Max(largest, state.Slots);
                return Superblock.SlotCount + (Copies * largest);
            }
        }
    }

    /// <summary>
    /// The size, in slots, up to which the file grows merely to allow contiguous writes. It is far enough below
    /// <see cref="BoundSlots"/> that this bound is rarely reached.
    /// </summary>
    internal long RunGrowthLimit => BoundSlots * RunGrowthPercent / 100;

    /// <summary>
    /// Whether the disk has more free space than the log and one more checkpoint may need. If so, the checkpoint file can grow by
    /// one more step (extent) than it needs without having to shrink again immediately. This queries the file system, so do not
    /// call it per page.
    /// </summary>
    internal bool HasSpareDiskSpace => MissingBytes + ((1 + SlotFile.TrimStepExtents) * (long)Options.ExtentBytes) <= 0;

    /// <summary>
    /// How many bytes the disk lacks for the log and one more checkpoint, after counting the file's free slots. It is negative if
    /// the disk has more than enough. This queries the file system.
    /// </summary>
    private long MissingBytes
    {
        get
        {
            long neededSlots = ((BoundSlots - Superblock.SlotCount) / Copies) - Slots.FreeSlots;
            return Options.LogReserveBytes
                + (Math.Max(0, neededSlots) * PageStore.PageSize)
                - _disk.FreeBytes(DirectoryOf(_path));
        }
    }

    /// <summary>
    /// Whether the file and the disk together have less free space than the reserve for modifying existing state, which is one
    /// checkpoint's worth and at most 256 MiB. If so, the state should not grow. Updated by each checkpoint and by
    /// <see cref="Maintain"/>. Safe to read from any thread.
    /// </summary>
    public bool IsLowOnSpace => _isLowOnSpace;

    private bool HasReserve()
    {
        long reserve = ReserveSlots;
        // Require extra free space before clearing the low-space flag, so that it does not flip with every checkpoint.
        long needed = _isLowOnSpace ? reserve + (reserve / 8) : reserve;
        _isLowOnSpace = Slots.FreeSlots + (_disk.FreeBytes(DirectoryOf(_path)) / PageStore.PageSize / Options.Shards) < needed;
        // Request maintenance again only after another extent (one growth step of the file) has been used, so that a file that
        // cannot grow is not checked constantly.
        _growsBelow = _isLowOnSpace ? 0 : Math.Min(reserve, Slots.FreeSlots - ExtentSlots);
        return !_isLowOnSpace;
    }

    /// <summary>
    /// The number of free slots to preallocate in the file, within its size bound, because other programs can fill the disk at
    /// any time.
    /// </summary>
    private long ReserveSlots => Math.Min(BoundSlots / Copies, MaxReserveSlots);

    /// <summary>The number of free slots that truncation leaves in the file, as space for the next checkpoint.</summary>
    internal long SlotsKeptFree => ReserveSlots + LowSlots;

    /// <summary>
    /// Returns the number of 4 KiB slots to which the file should shrink, or null if it need not shrink. The checkpoint in
    /// progress then moves its data below that point. The file must shrink if it is much larger than the <c>live</c> slots that
    /// the state needs, or if the disk is nearly full. Runs on the checkpoint loop.
    /// </summary>
    internal uint? TruncationTarget(long live)
    {
        if (Slots.Slots > (Copies * live) + (SparseExtents * ExtentSlots))
            return (uint)((Copies * live) + ExtentSlots);
        long missing = MissingBytes / PageStore.PageSize;
        if (missing <= 0)
            return null;
        long needed = Slots.Slots - Slots.FreeSlots + SlotsKeptFree;
        long end = Math.Max(needed, Slots.Slots - missing);
        return end + (SparseExtents * ExtentSlots) <= Slots.Slots ? (uint)end : null;
    }

    /// <summary>The size, in slots, to which the checkpoint loop may grow the file before it must reclaim space.</summary>
    internal long SoftBoundSlots => BoundSlots + (SlackExtents * ExtentSlots);

    /// <summary>
    /// The size, in slots, to which the apply loop may grow the file when it writes evicted pages. It exceeds
    /// <see cref="SoftBoundSlots"/>, the checkpoint loop's limit, so that the checkpoint loop reclaims space before the apply
    /// loop has to.
    /// </summary>
    internal long HardBoundSlots => BoundSlots + (2 * SlackExtents * ExtentSlots);

    private long ExtentSlots => Options.ExtentBytes / PageStore.PageSize;

    private static long WithTable(long pages) => pages == 0 ? 0 : pages + (pages / TableShare) + MinTableSlots;

    /// <summary>
    /// Reclaims space in the file. It first releases pages left by an interrupted transfer from a peer, which can be fetched
    /// again, and checkpoints that are kept only because they are being read. While a checkpoint is being written, it then drops
    /// the older retained checkpoint or signals the writer to abort. Returns false if nothing can be reclaimed yet. Any thread
    /// may call this, but no lock may be held.
    /// </summary>
    internal bool TryReclaimSpace()
    {
        if (ReleaseReplaced() || ReleaseLeftovers() || TryRevokeReaders(includeOlder: false))
            return true;
        lock (_superblocks)
        {
            CheckpointState? older;
            lock (_lock)
            {
                if (!_writing || _newest is null || _older is null || _disposed || _readFromOlder)
                    return false;
                if (NeedsOlder)
                {
                    _mustAbortWrite = true;
                    return false;
                }

                older = _older;
            }

            // Erase the superblock durably before any of its checkpoint's slots can be overwritten.
            _file.WriteAt((long)older.SuperblockSlot * PageStore.PageSize, new byte[PageStore.PageSize]);
            Slots.SyncFile();
            lock (_lock)
                _older = null;
        }

        TryRevokeReaders(includeOlder: true);
        FreeUnreferencedSlots();
        return true;
    }

    /// <summary>
    /// Records the page count of the checkpoint being written or installed, so that <see cref="BoundSlots"/> allows for it.
    /// </summary>
    internal void SetWritingPages(long pages)
    {
        lock (_lock)
            _writingSlots = WithTable(pages);
    }

    /// <summary>
    /// Records that the page store no longer reads pages from older checkpoints, because it has switched to the newest
    /// checkpoint's page table or has been closed.
    /// </summary>
    internal void StoreSwitchedTable() => _readFromOlder = false;

    private bool TryRevokeReaders(bool includeOlder)
    {
        List<CheckpointReader> revoked;
        lock (_lock)
            revoked = [.. _readers.Where(reader => reader.State != _newest && (includeOlder || reader.State != _older))];
        if (revoked.Count == 0)
            return false;

        // Revoke the readers before freeing their checkpoints' slots, because until then a reader may still read those slots or
        // write repairs to them.
        foreach (CheckpointReader reader in revoked)
            reader.Revoke();
        lock (_lock)
        {
            foreach (CheckpointReader reader in revoked)
                _readers.Remove(reader);
        }

        FreeUnreferencedSlots();
        return true;
    }

    private IEnumerable<CheckpointState> Kept()
    {
        if (_salvaged is not null)
            yield return _salvaged;
        if (_newest is not null)
            yield return _newest;
        if (_older is not null)
            yield return _older;
        if (_replaced is not null)
            yield return _replaced;
    }
}
