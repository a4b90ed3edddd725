using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Maps each job slot to the location of its record. In a large state, updates are buffered in a small tree and flushed to the
/// table one page at a time, as in <see cref="LsmTree"/>.
/// </summary>
/// <remarks>
/// A slot consists of a tag (see <see cref="IdSeed"/>) and a 32-bit position in the table. The tag is stored with the
/// location, so restored jobs keep their slots, and a slot with another tag is not in use.
/// </remarks>
internal sealed class JobLocations(PageStore pages, PageNumber headerPage, int headerOffset)
{
    /// <summary>The size of the header in bytes.</summary>
    public const int HeaderSize = NextField + sizeof(long);

    private const int PositionBits = 32;
    private const int LocationBits = 48; // A record is shorter than 256 bytes, so its reference leaves 16 bits for the tag.
    private const int LocationSize = sizeof(ulong);
    private const int RecentField = RecordSlab.HeaderSize;
    private const int NextField = RecentField + OrderedTree.HeaderSize;
    private const int RecentShare = 32;
    private const int MinRecent = 64;
    private const int MaxFlushedEntries = 128;
    private const int MaxPrefetchedPages = 32;
    private const int MinCacheSize = 64;
    private const int MaxCacheSize = 16_384;

    private readonly PageHeader _header = new(pages, headerPage, headerOffset, HeaderSize);
    private readonly RecordSlab _slots = new(pages, headerPage, headerOffset, LocationSize);

    // Location updates that have not been flushed yet. Each entry holds a position, and the tag and new location of its slot.
    private readonly OrderedTree _recent = new(pages, headerPage, headerOffset + RecentField);

    // A direct-mapped cache of recent lookups, indexed by the slot's low bits. It helps because a job is typically looked up
    // several times in quick succession.
    private CacheEntry[] _cache = new CacheEntry[MinCacheSize];

    public long Count => _slots.Count;

    /// <summary>No position above this is in use.</summary>
    public long HighWater => _slots.HighWater;

    public static long PositionOf(long slot) => slot & uint.MaxValue;

    /// <summary>Returns the next slot in use, or 0 if there is none up to the position <paramref name="through"/>.</summary>
    public long NextAfter(long after, long through)
    {
        long position = _slots.NextAllocated(PositionOf(after), through);
        return position == 0 ? 0 : SlotOf(position, _slots.Read<ulong>(position));
    }

    /// <summary>Allocates a slot for the record at this location.</summary>
    public long Allocate(ushort tag, BlobRef location)
    {
        long position = _slots.Allocate();
        Invariant.That(position <= uint.MaxValue, "the largest state has fewer than 2^32 jobs");
        long slot = ((long)tag << PositionBits) | position;
        _slots.Write(position, Encode(slot, location));
        return slot;
    }

    public void Free(long slot)
    {
        RemoveBuffered(slot);
        _slots.Free(PositionOf(slot));
        CacheEntryFor(slot) = default;
    }

    /// <summary>Returns false if the slot, which may be any value, is not in use.</summary>
    public bool TryGet(long slot, out BlobRef location)
    {
        ref CacheEntry cached = ref CacheEntryFor(slot);
        if (cached.Slot == slot && slot != 0)
        {
            location = cached.Location;
            return true;
        }

        location = default;
        bool isRecent = TryFindRecent(slot, out TreeEntry entry);
        ulong stored = StoredIn(entry);
        if (!isRecent)
        {
            if (!_slots.TryPin(PositionOf(slot), PageIntent.Read, out RecordHandle handle))
                return false;
            stored = handle.Bytes.GetUInt64(0);
            handle.Dispose();
        }

        if (SlotOf(PositionOf(slot), stored) != slot)
            return false;
        location = new BlobRef(stored & ((1UL << LocationBits) - 1));
        cached = new CacheEntry(slot, location, isRecent);
        return true;
    }

    /// <summary>Adds the pages that must be read to resolve a slot, and returns whether there are any.</summary>
    public bool AddColdPages(long slot, List<PageNumber> into)
    {
        if (CacheEntryFor(slot).Slot == slot)
            return false;
        PageNumber recent = _recent.PageOf(PositionOf(slot));
        PageNumber table = _slots.PageOf(PositionOf(slot));
        bool needsRecent = _header.Pages.IsCold(recent);
        bool needsTable = _header.Pages.IsCold(table) && (needsRecent || !TryFindRecent(slot, out _));
        // Consecutive slots often share these pages, because each holds the locations of hundreds of jobs.
        if (needsRecent && !into.Contains(recent))
            into.Add(recent);
        if (needsTable && !into.Contains(table))
            into.Add(table);
        return needsRecent || needsTable;
    }

    /// <summary>Updates the location of a job's record.</summary>
    /// <param name="slot">A slot that is in use.</param>
    /// <param name="location">The new location, which must be within one page, not a chain of pages.</param>
    /// <param name="isBuffered">
    /// Whether to buffer the update and write it later with others for the same page. This pays off only in a large state.
    /// </param>
    public void Set(long slot, BlobRef location, bool isBuffered)
    {
        RemoveBuffered(slot);
        CacheEntryFor(slot) = new CacheEntry(slot, location, isBuffered);
        ulong stored = Encode(slot, location);
        if (!isBuffered)
        {
            _slots.Write(PositionOf(slot), stored);
            return;
        }

        Invariant.That(
            _recent.Insert(new TreeEntry(PositionOf(slot), (long)(stored >> LocationBits), (long)location.Value)),
            "a slot has at most one buffered location"
        );
        if (_recent.Count > Math.Max(MinRecent, _slots.Count / RecentShare))
            FlushNextPage();
    }

    private static ulong Encode(long slot, BlobRef location)
    {
        Invariant.That(location.Value >> LocationBits == 0, "a job record is in a cell of fewer than 256 bytes");
        return ((ulong)slot >> PositionBits << LocationBits) | location.Value;
    }

    private static long SlotOf(long position, ulong stored) => (long)(stored >> LocationBits << PositionBits) | position;

    private static ulong StoredIn(in TreeEntry entry) => ((ulong)entry.Minor << LocationBits) | (ulong)entry.Value;

    private bool TryFindRecent(long slot, out TreeEntry entry) =>
        _recent.TryNext(new TreeEntry(PositionOf(slot), 0, 0), out entry) && entry.Major == PositionOf(slot);

    private void RemoveBuffered(long slot)
    {
        ref CacheEntry cached = ref CacheEntryFor(slot);
        bool isFlushed = cached.Slot == slot && !cached.WasRecent;
        if (!isFlushed && TryFindRecent(slot, out TreeEntry entry))
            _recent.Remove(entry);
    }

    private ref CacheEntry CacheEntryFor(long slot) => ref _cache[(int)slot & (_cache.Length - 1)];

    /// <summary>
    /// Writes the buffered location updates for one page of the slot-to-location table. Successive calls take the pages in
    /// round-robin order.
    /// </summary>
    private void FlushNextPage()
    {
        var after = new TreeEntry(_header.GetInt64(NextField), TreeEntry.MaxMinor, TreeEntry.MaxValue);
        if (!_recent.TryNext(after, out TreeEntry next) && !_recent.TryFirst(out next))
            return;
        if (_header.Pages.IsCold(_slots.PageOf(next.Major)))
            PrefetchFrom(next.Major);
        Span<TreeEntry> moving = stackalloc TreeEntry[MaxFlushedEntries];
        moving = moving[.._recent.TakeRun(next, new TreeEntry(_slots.EndOfPage(next.Major), 0, 0), moving)];
        foreach (ref readonly TreeEntry entry in moving)
            _slots.Write(entry.Major, StoredIn(entry));
        _header.SetInt64(NextField, moving[^1].Major);
        if (_cache.Length < MaxCacheSize && _slots.Count > _cache.Length * 64L)
            _cache = new CacheEntry[_cache.Length * 4];
    }

    private void PrefetchFrom(long position)
    {
        Span<PageNumber> next = stackalloc PageNumber[Math.Min(_header.Pages.PrefetchDepth, MaxPrefetchedPages)];
        for (int i = 0; i < next.Length; i++, position = _slots.EndOfPage(position))
            next[i] = _slots.PageOf(position);
        _header.Pages.Prefetch(next);
    }

    /// <summary>A cached lookup.</summary>
    /// <param name="Slot">The job's slot, or 0 if the cache entry is empty.</param>
    /// <param name="Location">The location of the job's record.</param>
    /// <param name="WasRecent">Whether the location was in the update buffer. It may have been flushed since.</param>
    private readonly record struct CacheEntry(long Slot, BlobRef Location, bool WasRecent);
}
