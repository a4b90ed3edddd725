using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// A snapshot of the state pages that changed since the previous snapshot, from which a checkpoint is written. Taking one is
/// called a freeze. The apply loop creates it in constant time, and the checkpoint loop reads it. It is finished by exactly one
/// commit or <see cref="Abort"/>.
/// </summary>
/// <remarks>
/// A page of the snapshot is in one of three locations: in its usual frame (memory buffer); in a frame that was handed over to
/// the checkpoint, because the page has since been written or freed; or in the file, because it was evicted. Until the checkpoint
/// writer has copied a page (see <see cref="CopiedThrough"/>), the apply loop changes its location only while holding
/// <see cref="Gate"/>.
/// </remarks>
public sealed class FrozenPages
{
    // page buffers that were kept only for this checkpoint and can be reused, now that the checkpoint writer has copied them
    private readonly FrameChain _copied = new();
    private readonly PageEntries _entries;
    private readonly nint[] _chunks;
    private readonly BufferPool _pool;
    private uint _copiedThrough;
    private volatile FrozenState _state;

    internal FrozenPages(
        CheckpointInfo info,
        (PageSet Changed, PageSet Freed, PageLocations Places) changes,
        (PageEntries Entries, BufferPool Pool) memory,
        (CheckpointFile? File, StoreSlots? Slots, TableNode? Table) evictedTo,
        int allocated
    )
    {
        Info = info;
        (Changed, Freed, Locations) = changes;
        (_entries, _pool) = memory;
        _chunks = _pool.Chunks;
        (File, Slots, BaseTable) = evictedTo;
        AllocatedPages = allocated;
    }

    public CheckpointInfo Info { get; }

    /// <summary>The number of pages changed or freed between the previous snapshot and this one.</summary>
    public int ChangedPages => Changed.Count + Freed.Count;

    /// <summary>The number of pages in the whole state, changed or not, when this snapshot was taken.</summary>
    public int AllocatedPages { get; }

    /// <summary>The number of changed pages that are not in the file yet.</summary>
    public int PagesToWrite
    {
        get
        {
            lock (Gate)
                return Changed.Count - Locations.Count;
        }
    }

    /// <summary>
    /// The page table of the earlier checkpoint, if this snapshot holds only the pages changed since then. Null if the snapshot
    /// contains all pages.
    /// </summary>
    internal TableNode? BaseTable { get; private set; }

    /// <summary>The file that holds evicted pages, or null if there is none.</summary>
    internal CheckpointFile? File { get; }

    /// <summary>
    /// Tracks which 4 KiB slots of <see cref="File"/> hold the page store's evicted pages, or null if there is no file.
    /// </summary>
    internal StoreSlots? Slots { get; }

    /// <summary>The page table after the changes. It is set on commit.</summary>
    internal TableNode? CommittedTable { get; private set; }

    internal FrozenState State => _state;

    /// <summary>
    /// The lock that keeps the apply loop from moving a page of this snapshot, to another buffer or to the file, while the
    /// checkpoint writer copies it. It is never held during I/O.
    /// </summary>
    internal Lock Gate { get; } = new();

    /// <summary>
    /// The highest page number that the checkpoint writer has copied or skipped; it no longer needs any page up to that one.
    /// Written by the checkpoint loop and read by the apply loop.
    /// </summary>
    internal uint CopiedThrough => Volatile.Read(ref _copiedThrough);

    /// <summary>
    /// The pages that changed since the previous snapshot and still existed when this one was taken. The set is immutable.
    /// </summary>
    internal PageSet Changed { get; }

    /// <summary>The pages that were freed between the previous snapshot and this one. The set is immutable.</summary>
    internal PageSet Freed { get; }

    /// <summary>
    /// The frames (page buffers) that preserve the old content of pages modified or freed after this snapshot was taken, until
    /// the checkpoint writer copies them. Guarded by <see cref="Gate"/> until the snapshot is committed or aborted.
    /// </summary>
    internal PageFrames HandedOver { get; private set; } = new();

    /// <summary>
    /// The file locations of this snapshot's pages that have already been written. Guarded by <see cref="Gate"/> until the
    /// snapshot is committed or aborted.
    /// </summary>
    internal PageLocations Locations { get; }

    /// <summary>
    /// Returns to the buffer pool the frames (page buffers) that the checkpoint writer has already copied. The apply loop may
    /// call this at any time.
    /// </summary>
    internal void ReturnCopied()
    {
        if (_copied.Count == 0)
            return; // a frame missed by this unlocked check is returned by the next call
        lock (Gate)
            _pool.Return(_copied);
    }

    /// <summary>
    /// After an abort, removes and returns the frames (page buffers) that were kept only for this checkpoint and never copied, so
    /// that the caller can free them.
    /// </summary>
    internal PageFrames TakeHandedOver()
    {
        Invariant.That(_state == FrozenState.Aborted, "handed-over frames are reclaimed only after the checkpoint is aborted");
        PageFrames left = HandedOver;
        HandedOver = new PageFrames();
        return left;
    }

    /// <summary>
    /// Aborts the checkpoint, so that the next checkpoint's snapshot includes these changes again. Any thread may call this, but
    /// only once.
    /// </summary>
    public void Abort()
    {
        Invariant.That(_state == FrozenState.Open, "a frozen snapshot is finished only once");
        BaseTable = null;
        _state = FrozenState.Aborted;
    }

    /// <summary>
    /// Returns whether the checkpoint writer has yet to copy the page from the frame in which the store currently holds it. The
    /// caller must hold <see cref="Gate"/>.
    /// </summary>
    internal bool NeedsFrameOf(uint page) =>
        _state == FrozenState.Open
        && page > CopiedThrough
        && Changed.Contains(page)
        && Locations[page].IsEmpty
        && !HandedOver.Contains(page);

    /// <summary>
    /// Returns whether the page is in <see cref="HandedOver"/>, the buffers that the page store gave up but keeps for this
    /// checkpoint, and the checkpoint writer has yet to copy it. The caller must hold <see cref="Gate"/>.
    /// </summary>
    internal bool NeedsHandedOverFrameOf(uint page) => _state == FrozenState.Open && HandedOver.Contains(page);

    /// <summary>Returns the first changed or freed page at or above <paramref name="from"/>.</summary>
    internal uint? NextFrom(uint from, out bool isFreed)
    {
        uint? changed = Changed.NextFrom(from);
        uint? freed = Freed.NextFrom(from);
        isFreed = freed is not null && (changed is null || freed < changed);
        return isFreed ? freed : changed;
    }

    /// <summary>Returns the page's location in the file, or an empty entry if it has none yet.</summary>
    internal TableEntry LocationOf(uint page)
    {
        lock (Gate)
            return Locations[page];
    }

    /// <summary>
    /// Copies a page as it was when the snapshot was taken. If that version has already been written to the file, returns false
    /// and its location instead. Pages must be requested in ascending order.
    /// </summary>
    internal unsafe bool TryCopy(uint page, Span<byte> destination, out TableEntry location)
    {
        lock (Gate)
        {
            location = Locations[page];
            if (!location.IsEmpty)
            {
                Volatile.Write(ref _copiedThrough, page);
                return false;
            }

            if (HandedOver.TryGet(page, out uint frame))
            {
                HandedOver.Remove(page);
                _copied.Add(frame);
            }
            else
            {
                ulong entry = Volatile.Read(ref _entries.Pointer[page]);
                Invariant.That((entry & PageEntries.Resident) != 0, "a frozen page is in memory or in the file");
                frame = (uint)(entry & PageEntries.FrameMask);
            }

            new ReadOnlySpan<byte>(BufferPool.Pointer(_chunks, frame), PageStore.PageSize).CopyTo(destination);
            Volatile.Write(ref _copiedThrough, page);
        }

        GC.KeepAlive(_pool);
        return true;
    }

    /// <summary>Records that the checkpoint writer has moved past this page without having to copy its content.</summary>
    internal void Skip(uint page)
    {
        lock (Gate)
            Volatile.Write(ref _copiedThrough, page);
    }

    /// <summary>Records that these pages are now in the file, so that they may be evicted.</summary>
    internal void Publish(List<(uint Page, TableEntry Place)> pages)
    {
        if (File is null)
            return;
        lock (Gate)
        {
            foreach ((uint page, TableEntry location) in pages)
            {
                File.Slots.Move(Slots!, location.Slot, SlotUse.Checkpoint, SlotUse.Frozen);
                Locations.Set(page, location);
            }
        }
    }

    /// <summary>
    /// Records that the checkpoint of this snapshot's changed pages is now durable. <c>table</c> is the checkpoint's page table.
    /// </summary>
    internal void Commit(TableNode table)
    {
        Invariant.That(_state == FrozenState.Open, "a frozen snapshot is finished only once");
        CommittedTable = table;
        BaseTable = null; // lets the old page table be garbage collected even if this snapshot is still referenced
        _state = FrozenState.Committed;
    }

    /// <summary>Returns an upper bound on the number of page table nodes that a checkpoint of this snapshot writes.</summary>
    internal long TableNodesToWrite()
    {
        long leaves = Math.Min(ChangedPages, (AllocatedPages / TableNode.FanOut) + 1);
        return leaves + (leaves / TableNode.FanOut) + 2;
    }
}
