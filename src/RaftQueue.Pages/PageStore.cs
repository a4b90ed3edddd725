using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// The paged memory that holds one shard's replicated state. The lowest free page number is always allocated first, so the set of
/// pages depends only on the history of <see cref="Allocate"/> and <see cref="Free"/> calls, and that set, which every checkpoint
/// records, is the allocator's entire state. Not all pages are in memory (see PageStore.Eviction.cs). Only the apply loop may use
/// the store.
/// </summary>
public sealed unsafe partial class PageStore : IDisposable
{
    /// <summary>The size of a page in bytes.</summary>
    public const int PageSize = 4096;

    /// <summary>The exclusive upper bound for page numbers, which corresponds to 64 GiB.</summary>
    public const int MaxPages = 1 << 24;

    /// <summary>
    /// The minimum for <see cref="PageStoreOptions.MaxResidentPages"/>. It is several times the number of pages that applying one
    /// log entry or running one read pins at once.
    /// </summary>
    public const int MinResidentPages = 16;

    private readonly PageStoreOptions _options;
    private readonly CheckpointFile? _file; // the file to which pages are evicted and from which they are read
    private readonly StoreSlots? _slots; // the slots of that file that this store uses
    private readonly BufferPool _pool = new();
    private readonly PageEntries _entries = new();
    private readonly PageSet _free = new();
    private ulong* _entry;
    private uint _capacity;
    private uint _next = 1; // greater than every allocated page; unallocated pages below it are in _free
    private int _pins;
    private int _writePins;
    private bool _disposed;

    private PageStore(PageStoreOptions options, CheckpointFile? file)
    {
        Invariant.That(
            options.MaxResidentPages is 0 or >= MinResidentPages,
            "MaxResidentPages is 0 or at least MinResidentPages"
        );
        Invariant.That(options.MaxResidentPages == 0 || file is not null, "a store with bounded memory has a file to evict to");
        _options = options;
        _file = file;
        _slots = file?.StoreOpened();
        Grow(2);
    }

    public long AllocatedPages => _next - 1 - _free.Count;

    /// <summary>
    /// The number of free pages below the highest page in use. After a mass deletion it temporarily includes some above it.
    /// </summary>
    public long FreePages => _free.Count;

    /// <summary>The native memory allocated from the OS for pages, in bytes.</summary>
    public long ReservedBytes => _pool.ReservedBytes;

    /// <summary>The part of <see cref="ReservedBytes"/> that is backed by physical memory.</summary>
    internal long FilledBytes => _pool.Filled * PageSize;

    /// <summary>The number of active page handles.</summary>
    public int LivePins => _pins;

    /// <summary>Creates a store that contains only a zeroed root page.</summary>
    /// <param name="file">The file for checkpoints and evicted pages. It is required if memory is bounded.</param>
    public static PageStore Create(PageStoreOptions options, CheckpointFile? file = null)
    {
        var store = new PageStore(options, file);
        PageNumber root = store.Allocate();
        Invariant.That(root == PageNumber.Root, "the first page is the root page");
        return store;
    }

    public bool IsAllocated(PageNumber page) => page.Value < _capacity && (_entry[page.Value] & PageEntries.Allocated) != 0;

    /// <summary>
    /// Allocates a zeroed page with the lowest free number. Existing handles stay valid. Exceeding <see cref="MaxPages"/>
    /// violates an invariant, so the caller must reject work before that.
    /// </summary>
    public PageNumber Allocate()
    {
        uint frame = TakeFrame();
        uint page = _free.NextFrom(0) ?? _next;
        if (page == _next)
        {
            Invariant.That(page < MaxPages, "the caller rejects work before the page numbers are exhausted");
            if (page >= _capacity)
                Grow(page + 1);
            _next++;
        }
        else
        {
            _free.Remove(page);
        }

        new Span<byte>(_pool.Pointer(frame), PageSize).Clear();
        _freed.Remove(page);
        _dirty.Add(page);
        _owners[frame] = page;
        _entry[page] = frame | PageEntries.Allocated | PageEntries.Resident | _step;
        return new PageNumber(page);
    }

    /// <summary>Frees a page, which must not be pinned or be the root page.</summary>
    public void Free(PageNumber page)
    {
        uint number = page.Value;
        Invariant.That(number != PageNumber.Root.Value, "the root page is never freed");
        if (number >= _capacity || (_entry[number] & PageEntries.Allocated) == 0)
            NoSuchPage(page);
        ulong entry = _entry[number];
        Invariant.That((entry & PageEntries.Pins) == 0, "a page that is freed is not pinned");
        if (_dirty.Remove(number) && (entry & PageEntries.Saved) != 0)
            DiscardSavedCopy(number);
        _freed.Add(number);
        if ((entry & PageEntries.Resident) != 0)
            DetachFrame(number, (uint)(entry & PageEntries.FrameMask));
        _entry[number] = 0;
        _free.Add(number);
        // If the highest page numbers are now free, lower `_next`, the upper bound of the page numbers in use. Each call does a
        // limited amount of this work, so after a mass deletion later calls continue it.
        for (int i = 0; i < _options.StepPages && _next > 2 && _free.Remove(_next - 1); i++)
            _next--;
    }

    /// <summary>
    /// Pins a page in memory, reading it from the file if necessary. A write pin makes the page part of the next checkpoint. The
    /// page must exist, and the handle must be disposed before <see cref="Freeze"/>.
    /// </summary>
    /// <remarks>
    /// A failed read throws <see cref="CheckpointCorruptedException"/> or <see cref="DiskException"/>, and
    /// <see cref="StateSpaceException"/> is thrown if no frame can be freed. The store is unusable after any of these.
    /// </remarks>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public PageHandle Pin(PageNumber page, PageIntent intent)
    {
        uint number = page.Value;
        if (number >= _capacity)
            NoSuchPage(page);
        ulong entry = _entry[number];
        if (intent == PageIntent.Read)
        {
            if ((entry & PageEntries.Resident) == 0)
                entry = ReadIntoMemory(number);
            entry += PageEntries.ReadPin;
        }
        else
        {
            const ulong FastPathMask = PageEntries.Resident | PageEntries.Saved | PageEntries.BatchTagMask | PageEntries.ReadPins;
            if ((entry & FastPathMask) != PageEntries.Resident || !_dirty.Contains(number))
                entry = MakeWritable(number);
            entry += PageEntries.WritePin;
            _writePins++;
        }

        if (((entry ^ _step) & PageEntries.StepMask) != 0)
            entry = CountUse(entry);
        _entry[number] = entry;
        _pins++;
        byte* bytes = _pool.Pointer((uint)(entry & PageEntries.FrameMask));
        return new PageHandle(this, bytes, number, intent, _options.CheckReads ? ReadCheck(bytes, intent) : 0);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal void Unpin(uint page, PageIntent intent, ulong check)
    {
        _pins--;
        if (intent == PageIntent.Read)
        {
            _entry[page] -= PageEntries.ReadPin;
            if (check != 0)
                VerifyRead(page, check);
        }
        else
        {
            _entry[page] -= PageEntries.WritePin;
            _writePins--;
        }
    }

    /// <summary>
    /// Frees all memory. No page may be pinned. Frames that a checkpoint in progress uses remain until it releases them.
    /// </summary>
    public void Dispose()
    {
        if (_disposed)
            return;
        Invariant.That(_pins == 0, "no page is pinned when its store is disposed");
        lock (_writeBehindGate)
            _disposed = true;
        _capacity = 0;
        _entry = null;
        _file?.StoreClosed(_slots!);
        // An unfinished checkpoint still uses the page entries and the buffer pool, so leave them to be freed by their
        // finalizers.
        if (_frozen is { State: FrozenState.Open })
            return;
        _entries.Dispose();
        _pool.Dispose();
    }

    // The slow paths of Pin are separate methods, so that the code inlined at every call site stays small.
    [DoesNotReturn]
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void NoSuchPage(PageNumber page)
    {
        Invariant.That(!_disposed, "a disposed store is not used");
        Invariant.Broken($"page {page} does not exist");
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private ulong MakeWritable(uint page)
    {
        ulong entry = _entry[page];
        if ((entry & PageEntries.Allocated) == 0)
            NoSuchPage(new PageNumber(page));
        Invariant.That(
            (entry & PageEntries.ReadPins) == 0 || (entry & PageEntries.WritePins) != 0,
            "a page with only read pins is not pinned for writing"
        );
        if ((entry & PageEntries.Resident) == 0)
            entry = ReadIntoMemory(page);
        // The page is about to change, so a copy that is being written to disk in the background becomes outdated. Clearing the
        // tag of that write batch invalidates the copy.
        entry &= ~PageEntries.BatchTagMask;
        _entry[page] = entry;
        if (!_dirty.Add(page))
        {
            if ((entry & PageEntries.Saved) != 0)
                DiscardSavedCopy(page);
        }
        else if (_frozen is { State: FrozenState.Open } frozen && frozen.Changed.Contains(page))
        {
            entry = Unshare(page);
        }

        return entry & ~PageEntries.Saved;
    }

    private void Grow(uint count)
    {
        if (_frozen is { State: FrozenState.Open } frozen)
        {
            // Growing may move the array of page entries, which the checkpoint writer reads concurrently.
            lock (frozen.Gate)
                _entries.Grow(count);
        }
        else
        {
            _entries.Grow(count);
        }

        _entry = _entries.Pointer;
        _capacity = _entries.Capacity;
        SetLimit();
    }

    // Returns the checksum with which Unpin verifies that a page pinned for reading did not change, or 0 to skip the check. It
    // is skipped while any write handle is active, because the page may then change legitimately.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private ulong ReadCheck(byte* bytes, PageIntent intent) => intent == PageIntent.Write || _writePins > 0 ? 0 : Checksum(bytes);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void VerifyRead(uint page, ulong check)
    {
        ulong now = Checksum(_pool.Pointer((uint)(_entry[page] & PageEntries.FrameMask)));
        Invariant.That(check == now, "a page pinned for reading was not written");
    }

    // The tests of the job store compute this twice for every read, and a CRC is much faster than PageHash. It is never 0.
    private static ulong Checksum(byte* bytes) => Crc32C.Compute(new ReadOnlySpan<byte>(bytes, PageSize)) + 1UL;
}
