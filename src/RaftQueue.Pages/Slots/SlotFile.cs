using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// The slot allocator of a checkpoint file. It ensures that no slot is overwritten while it belongs to a retained checkpoint, a
/// reader, the checkpoint in progress or an evicted page, and it counts the bytes written since the last fsync. Thread-safe,
/// because the apply loop evicts pages while the checkpoint loop writes.
/// </summary>
internal sealed partial class SlotFile(CheckpointFile owner, IDiskFile file, CheckpointOptions options)
{
    // the file is truncated only if at least this many extents (growth steps) can be removed; less is not worth a system call
    private const int TrimExtents = 2;
    public const int TrimStepExtents = 16;

    // the preferred number of adjacent slots to allocate, because they are written in one disk operation
    private const int RunSlots = 8;
    private const uint SearchSlots = 1 << 16; // the number of slots searched per lock acquisition; a power of two

    private readonly CheckpointFile _owner = owner;
    private readonly IDiskFile _file = file;
    private readonly CheckpointOptions _options = options;
    private readonly Lock _gate = new();
    private readonly Lock _growing = new();
    private readonly Lock _syncing = new();
    private readonly List<StoreSlots> _stores = [];
    private SlotMap _checkpoint = new();
    private uint _cursor = Superblock.SlotCount; // every lower slot is in use
    private uint _runCursor = Superblock.SlotCount; // where the next search for adjacent free slots starts

    // slots from this one onward are avoided, because the file is to be truncated there
    private uint _runsBelow = uint.MaxValue;

    // The longest run of adjacent free slots that is worth searching for. A search of the whole file found no longer run, and no
    // space has been freed since.
    private int _run = RunSlots;
    private volatile bool _evicts;
    private uint _slots = (uint)(file.Length / PageStore.PageSize);
    private long _free = Math.Max(0, (file.Length / PageStore.PageSize) - Superblock.SlotCount);
    private long _unsynced;
    private long _reservedForWriter; // free slots reserved for the checkpoint in progress

    public long UnsyncedBytes => Interlocked.Read(ref _unsynced);

    /// <summary>
    /// The file's page slots that are in use, excluding the superblocks (the file's headers). Modified only under the lock.
    /// </summary>
    public SlotMap Busy { get; } = new();

    /// <summary>Whether any page has been evicted to the file since it was opened.</summary>
    public bool Evicts => _evicts;

    /// <summary>
    /// The number of slots that hold evicted pages, including pages that belong to the snapshot being checkpointed.
    /// </summary>
    public long EvictedSlots
    {
        get
        {
            lock (_gate)
                return _stores.Sum(store => store.Evicted.Count() + store.Frozen.Count() + store.WriteBehind.Count());
        }
    }

    /// <summary>
    /// The page count of the largest page store that uses this file, as of that store's last checkpoint snapshot or eviction.
    /// </summary>
    public long LargestStore
    {
        get
        {
            long largest = 0;
            lock (_gate)
            {
                foreach (StoreSlots store in _stores)
                    largest = Math.Max(largest, store.LivePages);
            }

            return largest;
        }
    }

    /// <summary>The number of slots that can be taken without growing the file.</summary>
    public long FreeSlots
    {
        get
        {
            lock (_gate)
                return _free;
        }
    }

    /// <summary>
    /// Takes up to <paramref name="maxSlots"/> adjacent slots. If none is free, the file grows, or space is reclaimed if it would
    /// become too large. Returns false if no space is available.
    /// </summary>
    /// <remarks>
    /// If pages are being evicted, the whole file is searched for runs of free slots, because a disk writes a run as fast as a
    /// single slot. The file may grow up to <see cref="CheckpointFile.RunGrowthLimit"/> to provide runs if the disk has spare
    /// space. Otherwise, and in a larger file, the lowest free slots are used.
    /// </remarks>
    public bool TryTake(StoreSlots? store, SlotUse use, int maxSlots, out uint first, out int count)
    {
        if (use != SlotUse.Checkpoint && !_evicts)
        {
            _evicts = true;
            _file.Advise(DiskAdvice.CachePagesSeparately, 0, 0);
        }

        if (_evicts && TryTakeRun(store, use, maxSlots, out first, out count))
            return true;
        while (true)
        {
            uint slots;
            lock (_gate)
            {
                first = Busy.NextAbsent(_cursor);
                count = TakeFrom(first, store, use, maxSlots);
                _cursor = first + (uint)count;
                if (count > 0)
                    return true;
                slots = _slots;
            }

            long bound = use == SlotUse.Checkpoint ? _owner.SoftBoundSlots : _owner.HardBoundSlots;
            bool isLarge = slots + (_options.ExtentBytes / PageStore.PageSize) > bound;
            if (isLarge && _owner.TryReclaimSpace())
                continue;
            if (TryGrow(slots))
                continue;
            // The disk is full, so try to reclaim space inside the file. A checkpoint must still complete, because that frees the
            // previous checkpoint's slots for later changes.
            if (use == SlotUse.Checkpoint ? !_owner.TryReclaimSpace() : !ReleaseLeftovers())
                return false;
        }
    }

    private bool TryTakeRun(StoreSlots? store, SlotUse use, int maxSlots, out uint first, out int count)
    {
        if (use == SlotUse.Evicted)
            return TryTakeRunNear(store, use, maxSlots, out first, out count);
        long growthLimit = _owner.RunGrowthLimit;
        int extent = _options.ExtentBytes / PageStore.PageSize;
        (uint slots, int run) = RunToFind();
        while (slots <= growthLimit && run > 1)
        {
            if (TryTakeFreeRun(store, use, (Math.Min(maxSlots, run), maxSlots), slots, out first, out count))
                return true;
            if (slots + extent > growthLimit || _runsBelow < slots || !_owner.HasSpareDiskSpace || !TryGrow(slots))
            {
                // No run of adjacent free slots is long enough, and the file cannot grow. Halve the desired run length and keep
                // the new value, so that the search and the check for disk space are not repeated for every page.
                lock (_gate)
                    _run = Math.Max(1, Math.Min(_run, run / 2));
            }

            (slots, run) = RunToFind();
        }

        (first, count) = (0, 0);
        return false;
    }

    private (uint Slots, int Run) RunToFind()
    {
        lock (_gate)
            return (_slots, _run);
    }

    /// <summary>
    /// Searches for adjacent free page slots only in the current and the next range of <see cref="SearchSlots"/> slots of the
    /// file. The search is limited because it runs on the apply loop, which must neither scan a large file nor wait for it to
    /// grow.
    /// </summary>
    private bool TryTakeRunNear(StoreSlots? store, SlotUse use, int maxSlots, out uint first, out int count)
    {
        uint near = _runCursor;
        uint next = EndOfSegment(near) < Slots ? EndOfSegment(near) : Superblock.SlotCount;
        int longest = Slots <= _owner.RunGrowthLimit ? Math.Min(maxSlots, RunSlots) : 1;
        for (int run = longest; run > 1; run /= 2)
        {
            if (
                TryTakeRunIn(near, (run, maxSlots), store, use, out first, out count)
                || TryTakeRunIn(next, (run, maxSlots), store, use, out first, out count)
            )
                return true;
        }

        (first, count) = (0, 0);
        return false;
    }

    /// <summary>
    /// Searches the whole file for adjacent free slots and takes them. It works one segment at a time, so that the lock is never
    /// held for long.
    /// </summary>
    private bool TryTakeFreeRun(
        StoreSlots? store,
        SlotUse use,
        (int Min, int Max) length,
        uint slots,
        out uint first,
        out int count
    )
    {
        (first, count) = (0, 0);
        uint begin = _runCursor;
        for (int round = 0; round < 2; round++)
        {
            for (uint from = round == 0 ? begin : Superblock.SlotCount; from < slots; from = EndOfSegment(from))
            {
                if (TryTakeRunIn(from, length, store, use, out first, out count))
                    return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Allocates adjacent free slots that start at or after <paramref name="from"/>, within the same segment of
    /// <c>SearchSlots</c> slots. Once the minimum length is found, it takes the following free slots too, up to the maximum
    /// length, because each separate write costs a system call.
    /// </summary>
    private bool TryTakeRunIn(uint from, (int Min, int Max) length, StoreSlots? store, SlotUse use, out uint first, out int count)
    {
        lock (_gate)
        {
            count = 0;
            uint end = Math.Min(_slots, _runsBelow);
            if (!Busy.TryFindAbsent(from, Math.Min(end, EndOfSegment(from) + (uint)length.Min - 1), length.Min, out first))
                return false;
            count = TakeFrom(first, store, use, (int)Math.Min((uint)length.Max, end - first));
            _runCursor = first + (uint)count;
            return count > 0;
        }
    }

    private static uint EndOfSegment(uint slot) => (slot | (SearchSlots - 1)) + 1;

    private int TakeFrom(uint first, StoreSlots? store, SlotUse use, int maxSlots)
    {
        int count = 0;
        if (use != SlotUse.Checkpoint)
            maxSlots = (int)Math.Clamp(_free - _reservedForWriter, 0, maxSlots);
        while (count < maxSlots && first + (uint)count < _slots && Busy.Add(first + (uint)count))
        {
            MapOf(store, use).Add(first + (uint)count);
            _cached.Add(first + (uint)count);
            count++;
        }

        _free -= count;
        if (use == SlotUse.Checkpoint)
            _reservedForWriter = Math.Max(0, _reservedForWriter - count);
        return count;
    }

    /// <summary>Reserves slots for the checkpoint that is starting, so that evictions cannot take the last free ones.</summary>
    public void ReserveForWriter(long slots)
    {
        lock (_gate)
            _reservedForWriter = slots;
    }

    /// <summary>
    /// Avoids the slots from <paramref name="slot"/> onward unless no others are free, because the file is to be truncated there.
    /// </summary>
    public void PreferBelow(uint slot)
    {
        lock (_gate)
            _runsBelow = slot;
    }

    public void Release(StoreSlots? store, uint slot, SlotUse use)
    {
        lock (_gate)
        {
            Invariant.That(MapOf(store, use).Contains(slot), "a slot is released for the use that it was taken for");
            MapOf(store, use).Remove(slot);
            Busy.Remove(slot);
            _free++;
            _cursor = Math.Min(_cursor, slot);
        }
    }

    public void Move(StoreSlots store, uint slot, SlotUse from, SlotUse to)
    {
        lock (_gate)
        {
            Invariant.That(MapOf(store, from).Contains(slot), "a reassigned slot currently has the source use");
            MapOf(store, from).Remove(slot);
            MapOf(store, to).Add(slot);
            if (to == SlotUse.Frozen && from != SlotUse.Checkpoint)
                _reservedForWriter = Math.Max(0, _reservedForWriter - 1);
        }
    }

    /// <summary>Registers a page store that uses the file, and returns the object that tracks its slots.</summary>
    public StoreSlots Open()
    {
        var store = new StoreSlots();
        lock (_gate)
            _stores.Add(store);
        return store;
    }

    /// <summary>
    /// Unregisters a page store that used this file. The file slots that it occupied become free after <see cref="Sweep"/>.
    /// </summary>
    public void Close(StoreSlots store)
    {
        lock (_gate)
            _stores.Remove(store);
    }

    /// <summary>
    /// Reassigns the slots of the store's evicted pages to the snapshot that was just frozen, so that the checkpoint can
    /// reference those pages without rewriting them.
    /// </summary>
    public void FreezeEvicted(StoreSlots store)
    {
        lock (_gate)
        {
            store.Frozen = store.Evicted;
            store.Evicted = new SlotMap();
        }
    }

    /// <summary>
    /// Keeps the slots of checkpoints that are no longer retained from being reused until the currently open page stores, which
    /// may still read pages from them, are closed.
    /// </summary>
    public void HoldForStores(IReadOnlyList<SlotMap> checkpoints)
    {
        lock (_gate)
        {
            foreach (StoreSlots store in _stores)
                store.Held.AddRange(checkpoints);
        }
    }

    /// <summary>
    /// Writes whole slots. Returns false if the disk is full; any other error throws <see cref="DiskException"/>.
    /// </summary>
    public bool TryWrite(uint firstSlot, ReadOnlySpan<byte> blocks)
    {
        try
        {
            _file.WriteAt((long)firstSlot * PageStore.PageSize, blocks);
        }
        catch (DiskException full) when (full.IsDiskFull)
        {
            return false;
        }

        Interlocked.Add(ref _unsynced, blocks.Length);
        return true;
    }

    /// <summary>Makes all earlier slot writes durable. A failure is fatal for the process.</summary>
    public void Sync()
    {
        lock (_syncing)
        {
            long written = Interlocked.Read(ref _unsynced);
            if (written == 0)
                return;
            SyncFile();
            Interlocked.Add(ref _unsynced, -written);
        }
    }

    /// <summary>
    /// Makes the whole file durable, including superblocks. A failure is fatal for the process, and no later sync of the file
    /// succeeds.
    /// </summary>
    public void SyncFile()
    {
        lock (_syncing)
            _file.DataSync();
    }

    /// <summary>
    /// Grows the file by one extent, unless it already has more than <paramref name="slots"/> slots. Returns false if the disk is
    /// full.
    /// </summary>
    public bool TryGrow(uint slots)
    {
        lock (_growing)
        {
            lock (_gate)
            {
                if (_slots > slots)
                    return true;
            }

            try
            {
                _file.Allocate(((long)slots * PageStore.PageSize) + _options.ExtentBytes);
            }
            catch (DiskException full) when (full.IsDiskFull)
            {
                return false;
            }

            lock (_gate)
            {
                uint grown = (uint)(_file.Length / PageStore.PageSize);
                _free += grown - Math.Max(_slots, Superblock.SlotCount);
                _run = RunSlots;
                _slots = grown;
            }

            return true;
        }
    }

    /// <summary>
    /// Truncates the file by one step if much of its tail is free, keeping up to <paramref name="keepFree"/> free slots in total.
    /// Steps are small because the file system blocks other I/O on the file during a truncation. Returns true while more remains.
    /// Must not be called while a checkpoint is being written.
    /// </summary>
    public bool Trim(long keepFree)
    {
        int extent = _options.ExtentBytes / PageStore.PageSize;
        lock (_growing)
        {
            long slots;
            bool more;
            lock (_gate)
            {
                long end = Math.Max(Busy.End, Superblock.SlotCount);
                long freeBelow = end - Superblock.SlotCount - Busy.Count();
                slots = end + Math.Max(0, keepFree - freeBelow);
                slots = (slots + extent - 1) / extent * extent;
                if (_slots - slots < TrimExtents * extent)
                    return false;
                more = _slots - slots > TrimStepExtents * extent;
                if (more)
                    slots = _slots - (TrimStepExtents * extent);
                _free -= _slots - slots;
                _slots = (uint)slots;
                _cursor = Math.Min(_cursor, _slots);
            }

            _file.SetLength(slots * PageStore.PageSize);
            return more;
        }
    }

    public uint Slots
    {
        get
        {
            lock (_gate)
                return _slots;
        }
    }

    private SlotMap MapOf(StoreSlots? store, SlotUse use) =>
        use switch
        {
            SlotUse.Checkpoint => _checkpoint,
            SlotUse.Evicted => store!.Evicted,
            SlotUse.WriteBehind => store!.WriteBehind,
            _ => store!.Frozen,
        };
}
