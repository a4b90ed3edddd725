using System.Runtime.CompilerServices;
using RaftQueue.Primitives;

namespace RaftQueue.Pages;

// Page eviction. A clock hand sweeps the frames, which are the in-memory page buffers (CLOCK with reference counts: GCLOCK, Smith
// 1978), and evicts pages that have not been used since its last pass. All accesses by one log entry or one read count as a
// single use (correlated references, as in LRU-K and 2Q), so a page that only a job listing touched is evicted on the first pass,
// while constantly used pages stay. A clean page is simply dropped. A dirty page is first written to free space in the checkpoint
// file on the apply loop, so a workload that dirties pages faster than they can be written waits, one batch at a time, and memory
// stays bounded.
public sealed unsafe partial class PageStore
{
    // the frame holds an old version of its page, which is kept only until the checkpoint in progress has copied it
    private const uint HandedOverFlag = 1u << 31;

    // the frame was chosen for eviction, and its page is being written to the file
    private const uint QueuedFlag = 1u << 30;
    private const uint OwnerPageMask = QueuedFlag - 1;
    private const int MaxBatch = 64;

    // eviction picks the least used pages among this many consecutive frames, instead of searching all of memory
    private const uint WindowFrames = 1024;
    private const int MaxWindows = 4;

    // The maximum number of eviction passes over one range of frames. Each pass decrements the pages' use counts, which are at
    // most 3, so the fourth finds unused pages. The fifth finds pages that were used in the meantime.
    private const int SweepRounds = 5;

    // eviction forces an fsync once the unsynced bytes exceed this multiple of CheckpointOptions.SyncBytes
    private const int UnsyncedBatches = 16;
    private const int PrefetchShare = 8; // prefetching uses at most this fraction (1/n) of memory

    // The buffer pool keeps spare page buffers, up to 1/n of the limit on pages in memory, before it returns memory to the OS.
    private const int SpareShare = 16;

    /// <summary>The maximum number of pages that may be prefetched in one batch, before the first of them is accessed.</summary>
    public const int MaxPrefetchedPages = 256;

    private readonly List<uint> _victims = []; // frames chosen for eviction whose pages must be written to the file first
    private WriteBehindBatch? _ownBatch;
    private uint[] _owners = new uint[1024]; // per frame: its page and the flags above, or 0 if the frame is free
    private ulong _step = 1UL << PageEntries.StepShift;
    private uint _hand;
    private int _limit = int.MaxValue;
    private long _coldReads;
    private long _prefetches;
    private long _evictions;
    private long _evictionWrites;
    private long _longestEviction;
    private int _visits;
    private int _maxVisits;

    /// <summary>
    /// An upper bound on the bookkeeping memory per state page, whether the page is in memory or not. It covers the page store,
    /// the newest checkpoint's page table and a checkpoint in progress, even if every page changed both before and after that
    /// checkpoint started. A test measures this value; at rest it is about 25. An older checkpoint that a peer is still reading
    /// adds up to 16 bytes per page for the parts of its table that are not shared.
    /// </summary>
    public const int TableBytesPerPage = 80;

    /// <summary>
    /// An upper bound on the memory, per state page, for the bitmaps that track used space in the checkpoint file. The file holds
    /// up to three copies of a page, and each takes one bit in a dozen bitmaps. The result is doubled to cover replaced bitmaps
    /// that have not been garbage collected yet.
    /// </summary>
    private const int MapBytesPerPage = 12;

    /// <summary>
    /// Whether a dirty page could not be evicted because the disk is full. Memory exceeds its limit until space is available.
    /// </summary>
    public bool IsShortOfSpace { get; private set; }

    /// <inheritdoc cref="StoreSlots.TryRaiseReserve"/>
    public bool TryRaiseReserve() => _slots?.TryRaiseReserve(AllocatedPages) ?? false;

    /// <summary>
    /// Whether <see cref="MaintainFile"/> should be called to sync or grow the checkpoint file. This is true only once pages have
    /// been evicted to the file, or if the file is low on space.
    /// </summary>
    public bool NeedsMaintenance => _file is { NeedsMaintenance: true } file && (_evictionWrites > 0 || file.IsLowOnSpace);

    /// <summary>
    /// Whether so little disk space is free that the rest is needed to write changes to existing pages, so that the state should
    /// not grow. See <see cref="CheckpointFile.IsLowOnSpace"/>.
    /// </summary>
    public bool HasNoReserve => _file is { IsLowOnSpace: true };

    public PageCounters Counters =>
        new(
            AllocatedPages,
            _pool.Taken,
            DirtyPages,
            _coldReads,
            _prefetches,
            _evictions,
            _evictionWrites,
            _evictionWaits,
            _longestEviction
        );

    /// <summary>
    /// The memory that the state's owner uses outside of pages. It is subtracted from the memory available for pages.
    /// </summary>
    public long ExternalBytes
    {
        get;
        set
        {
            field = value;
            SetLimit();
        }
    }

    /// <summary>The largest number of frames that a single search for pages to evict has examined.</summary>
    internal int MaxVisits => _maxVisits;

    /// <summary>
    /// Marks the start of applying one log entry or running one read. Until the next call, repeated accesses to a page count as a
    /// single use when pages are chosen for eviction.
    /// </summary>
    public void BeginStep() => _step = (_step + (1UL << PageEntries.StepShift)) & PageEntries.StepMask;

    /// <summary>
    /// Whether the disk is full and the pages that cannot be evicted have used half of the memory allowed beyond the limit
    /// (<c>OvershootPages</c>). A log entry applied now might run out of memory before it completes.
    /// </summary>
    public bool IsOutOfSpace => IsShortOfSpace && _pool.Taken >= (long)_limit + (_options.OvershootPages / 2);

    /// <summary>Tries again to get under the memory limit after the disk was full.</summary>
    public void RetryEviction()
    {
        if (_pool.Taken >= _limit)
            EvictBatch();
        else
            IsShortOfSpace = _writeBehindFailed = false;
    }

    /// <inheritdoc cref="CheckpointFile.Maintain"/>
    public bool MaintainFile() => _file?.Maintain() ?? true;

    private ulong CountUse(ulong entry)
    {
        if ((entry & PageEntries.UseMask) != PageEntries.UseMask)
            entry += PageEntries.UseOne;
        return (entry & ~PageEntries.StepMask) | _step;
    }

    /// <summary>
    /// Recomputes the frame limit. Per-page bookkeeping grows with the state and reduces the memory available for pages.
    /// </summary>
    private void SetLimit()
    {
        if (_options.MaxResidentPages == 0)
            return;
        long table = (long)_capacity * (TableBytesPerPage + MapBytesPerPage) / PageSize;
        int limit = (int)Math.Max(MinResidentPages, _options.MaxResidentPages - table - (ExternalBytes / PageSize));
        if (limit == _limit)
            return;
        _limit = limit;
        _pool.LowerLimit((uint)(_limit + (_limit / SpareShare) + MinResidentPages));
        ConfigureWriteBehind();
    }

    private uint TakeFrame()
    {
        if (_pool.Taken >= Math.Min(_writeBehindThreshold, _limit))
            EnsureFreeFrame();
        uint frame = _pool.Take();
        if (frame >= (uint)_owners.Length)
            Array.Resize(ref _owners, _owners.Length * 2);
        // clear the owner, because a frame that a checkpoint returned to the pool is still recorded as holding its old page
        _owners[frame] = 0;
        return frame;
    }

    private void EnsureFreeFrame()
    {
        _frozen?.ReturnCopied();
        if (_pool.Taken < Math.Min(_writeBehindThreshold, _limit))
            return;
        if (_pool.Taken >= _writeBehindThreshold)
            ReplenishReserve();
        if (_pool.Taken >= _limit)
            EvictOrThrow();
    }

    private void ReleaseFrame(uint frame)
    {
        _owners[frame] = 0;
        _pool.Return(frame);
    }

    /// <summary>Reads an allocated page into memory and returns its entry, which the caller updates and stores.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private ulong ReadIntoMemory(uint page)
    {
        if ((_entry[page] & PageEntries.Allocated) == 0)
            NoSuchPage(new PageNumber(page));
        uint frame = TakeFrame();
        try
        {
            _file!.ReadPage(LocationOf(page), page, new Span<byte>(_pool.Pointer(frame), PageSize));
        }
        catch (Exception exception) when (exception is CheckpointCorruptedException or DiskException)
        {
            ReleaseFrame(frame);
            _options.OnUnreadable?.Invoke(exception);
            throw;
        }

        return Admit(page, frame);
    }

    /// <summary>
    /// Marks a page as resident after it has been read from the file into the frame, and returns its updated entry.
    /// </summary>
    private ulong Admit(uint page, uint frame)
    {
        _coldReads++;
        _owners[frame] = page;
        ulong entry = (_entry[page] & ~PageEntries.StepMask) | frame | PageEntries.Resident | _step;
        _entry[page] = entry;
        return entry;
    }

    /// <summary>
    /// Prepares pages that are about to be pinned; unallocated ones are ignored. Pages in the OS page cache are read immediately,
    /// and reads for the others are started so that their latencies overlap. No page is modified.
    /// </summary>
    public void Prefetch(ReadOnlySpan<PageNumber> pages)
    {
        // Each lookup of a page's location is a CPU cache miss. This first loop discards its results: it only warms the cache, so
        // that the misses overlap.
        foreach (PageNumber page in pages)
        {
            if (IsCold(page))
                LocationOf(page.Value);
        }

        foreach (PageNumber page in pages)
        {
            if (IsCold(page))
                Fetch(page.Value);
        }
    }

    /// <summary>Whether the page exists and is not in memory.</summary>
    public bool IsCold(PageNumber page) =>
        page.Value < _capacity && (_entry[page.Value] & (PageEntries.Allocated | PageEntries.Resident)) == PageEntries.Allocated;

    private void Fetch(uint page)
    {
        _prefetches++;
        uint frame = TakeFrame();
        TableEntry location = LocationOf(page);
        if (_file!.TryReadPageNow(location, new Span<byte>(_pool.Pointer(frame), PageSize)))
        {
            Admit(page, frame);
            return;
        }

        ReleaseFrame(frame);
        _file.Prefetch(location);
    }

    /// <summary>
    /// The number of pages that are worth passing to <see cref="Prefetch"/> before the first is pinned. It is a small fraction of
    /// memory, or 0 if all pages are in memory.
    /// </summary>
    public int PrefetchDepth => _pool.Taken < AllocatedPages ? Math.Min(MaxPrefetchedPages, _limit / PrefetchShare) : 0;

    /// <summary>Returns the location in the checkpoint file of a page that is not in memory.</summary>
    private TableEntry LocationOf(uint page)
    {
        TableEntry location;
        if (_dirty.Contains(page))
            location = _saved[page];
        else if (_frozen is { } frozen && frozen.Changed.Contains(page))
            location = frozen.LocationOf(page);
        else
            location = _baseTable?.Child((int)(page >> 16))?.Child((int)(page >> 8) & 0xFF) is { } leaf
                ? leaf[(int)page & 0xFF]
                : default;
        Invariant.That(!location.IsEmpty, "a page is in memory or in the file");
        return location;
    }

    /// <summary>
    /// Frees the file slot to which a dirty page was evicted, because the page is about to be changed or freed.
    /// </summary>
    private void DiscardSavedCopy(uint page)
    {
        TableEntry location = _saved.Remove(page);
        Invariant.That(!location.IsEmpty, "a saved page has a file location");
        _file!.Slots.Release(_slots, location.Slot, SlotUse.Evicted);
    }

    /// <summary>
    /// Evicts a batch of pages. If none can be evicted, because frames are pinned or have been copied by the checkpoint writer
    /// but not written yet, memory exceeds its limit slightly. While the disk is full, it may exceed the limit by up to
    /// <see cref="PageStoreOptions.OvershootPages"/>.
    /// </summary>
    private void EvictOrThrow()
    {
        EvictBatch();
        if (_pool.Taken < (long)_limit + _options.OvershootPages)
            return;
        throw new StateSpaceException(
            $"{_pool.Taken} state pages are in memory, the limit is {_limit}, and the disk is too full to evict any"
        );
    }

    private void EvictBatch()
    {
        long begin = _options.Microseconds?.Invoke() ?? 0;
        CleanUpStep();
        if (_pool.Taken >= _limit)
        {
            FindVictims((int)Math.Clamp(Math.Max(_limit / 32, _pool.Taken - _limit + 1), 1, MaxBatch), MaxWindows);
            if (_victims.Count > 0)
                WriteVictims();
        }

        if (_options.Microseconds is { } clock)
            _longestEviction = Math.Max(_longestEviction, clock() - begin);
    }

    /// <summary>
    /// Frees the memory frames of clean pages and queues dirty pages for writing, until <paramref name="wanted"/> pages have been
    /// chosen for eviction or <paramref name="windows"/> ranges of frames have been scanned.
    /// </summary>
    private void FindVictims(int wanted, int windows)
    {
        int freed = 0;
        _visits = 0;
        for (int i = 0; i < windows && freed + _victims.Count < wanted; i++)
            freed += Sweep(wanted - freed);
        _maxVisits = Math.Max(_maxVisits, _visits);
    }

    /// <summary>
    /// Evicts pages from the next range of frames (in-memory page buffers), scanning the range repeatedly until enough frames are
    /// free or queued for writing. The least used pages in the range are evicted even if they are used often, so that the cost of
    /// a search does not grow with memory size. Returns the number of freed frames.
    /// </summary>
    private int Sweep(int wanted)
    {
        uint frames = _pool.Used;
        uint begin = _hand;
        int freed = 0;
        for (int round = 0; round < SweepRounds; round++)
        {
            _hand = begin;
            for (uint i = Math.Min(frames, WindowFrames); i > 0; i--)
            {
                if (freed + _victims.Count >= wanted)
                    return freed;
                _visits++;
                if (++_hand >= frames)
                    BeginRound();
                if (_owners[_hand] != 0 && TryDrop(_hand))
                    freed++;
            }
        }

        return freed;
    }

    private void BeginRound()
    {
        _hand = 0;
        _pool.SetAsideFree();
    }

    /// <summary>
    /// Tries to evict the page in this frame, and returns true if the frame was freed. A page that must be written to the file
    /// first is queued for writing instead.
    /// </summary>
    private bool TryDrop(uint frame)
    {
        uint owner = _owners[frame];
        if ((owner & QueuedFlag) != 0)
            return false;
        uint page = owner & OwnerPageMask;
        if ((owner & HandedOverFlag) != 0)
        {
            QueueHandedOver(frame, page);
            return false;
        }

        ulong entry = _entry[page];
        if ((entry & PageEntries.Pins) != 0)
            return false;
        if ((entry & PageEntries.UseMask) != 0 && !_pool.IsSurplus(frame))
        {
            _entry[page] = entry - PageEntries.UseOne;
            return false;
        }

        if ((entry & PageEntries.BatchTagMask) != 0)
            return false; // the page is already being written
        if (_dirty.Contains(page))
        {
            if ((entry & PageEntries.Saved) == 0)
                return Queue(frame);
        }
        else if (_frozen is { } frozen && frozen.Changed.Contains(page))
        {
            lock (frozen.Gate)
            {
                if (frozen.NeedsFrameOf(page))
                    return Queue(frame);
                if (frozen.Locations[page].IsEmpty)
                    // The checkpoint writer has copied the page but not written it yet, so the page could not be read back if it
                    // were evicted now.
                    return false;
            }
        }

        Drop(page, frame);
        return true;
    }

    /// <summary>
    /// Queues for eviction a memory buffer (frame) that holds an old version of a page, which only the checkpoint in progress
    /// still needs. The checkpoint then references the evicted copy in the file instead of copying the frame.
    /// </summary>
    private void QueueHandedOver(uint frame, uint page)
    {
        if (_frozen is not { State: FrozenState.Open } frozen)
            return; // the frame is about to be released
        lock (frozen.Gate)
        {
            // If the checkpoint in progress no longer lists this memory frame, the checkpoint writer has already copied its page,
            // and the frame is free or soon will be.
            if (!frozen.HandedOver.TryGet(page, out uint left) || left != frame)
                return;
        }

        Queue(frame);
    }

    private bool Queue(uint frame)
    {
        _owners[frame] |= QueuedFlag;
        _victims.Add(frame);
        return false;
    }

    private void Drop(uint page, uint frame)
    {
        _entry[page] &= ~(PageEntries.Resident | PageEntries.FrameMask | PageEntries.UseMask);
        ReleaseFrame(frame);
        _evictions++;
    }

    /// <summary>Writes the pages queued for eviction synchronously on the apply loop, and frees their frames.</summary>
    private void WriteVictims()
    {
        if (_wakeWriter is not null)
            _evictionWaits++;
        WriteBehindBatch batch = _ownBatch ??= new WriteBehindBatch(tag: 0, MaxBatch);
        Fill(batch);
        SyncIfBacklogged();
        WriteBatch(batch, SlotUse.Evicted);
        Collect(batch, SlotUse.Evicted);
        IsShortOfSpace = _writeBehindFailed;
    }
}
