using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Maps each job slot to the location of its record. In a large state, updates are buffered in a small tree and flushed to the
/// table one page at a time, as in <see cref="LsmTree"/>.
/// </summary>
internal sealed class JobPlaces(PageStore pages, PageNumber headerPage, int headerOffset)
{
    /// <summary>The size of the header in bytes.</summary>
    public const int HeaderSize = NextField + sizeof(long);

    private const int PlaceSize = sizeof(ulong);
    private const int RecentField = RecordSlab.HeaderSize;
    private const int NextField = RecentField + OrderedTree.HeaderSize;
    private const int RecentShare = 32;
    private const int LeastRecent = 64;
    private const int MostMoved = 128;
    private const int LeastKnown = 64;
    private const int MostKnown = 16_384;

    private readonly PageHeader _header = new(pages, headerPage, headerOffset, HeaderSize);
    private readonly RecordSlab _slots = new(pages, headerPage, headerOffset, PlaceSize);
    // the entry's time is the slot, and its value is the location
    private readonly OrderedTree _recent = new(pages, headerPage, headerOffset + RecentField);

    // A direct-mapped cache of recent lookups, indexed by the slot's low bits. A job is looked up several times before it waits
    // again.
    private Known[] _known = new Known[LeastKnown];

    public long Count => _slots.Count;

    /// <summary>No slot above this is in use.</summary>
    public long HighWater => _slots.HighWater;

    /// <summary>Returns the next slot in use, or 0 if there is none up to <paramref name="through"/>.</summary>
    public long NextAfter(long after, long through) => _slots.NextAllocated(after, through);

    /// <summary>Allocates a slot for the record at this location.</summary>
    public long Allocate(BlobRef place)
    {
        long slot = _slots.Allocate();
        _slots.Write(slot, place);
        return slot;
    }

    public void Free(long slot)
    {
        Forget(slot);
        _slots.Free(slot);
        KnownAt(slot) = default;
    }

    /// <summary>Returns false if the slot, which may be any value, is not in use.</summary>
    public bool TryGet(long slot, out BlobRef place)
    {
        ref Known known = ref KnownAt(slot);
        if (known.Slot == slot && slot != 0)
        {
            place = known.Place;
            return true;
        }

        bool isRecent = TryGetRecent(slot, out place);
        if (!isRecent)
        {
            if (!_slots.TryPin(slot, PageIntent.Read, out RecordHandle handle)) return false;
            place = new BlobRef(handle.Bytes.GetUInt64(0));
            handle.Dispose();
        }

        known = new Known(slot, place, isRecent);
        return true;
    }

    /// <summary>
    /// Returns whether the slot can be resolved without I/O. If not, <paramref name="page"/> is the page that must be read.
    /// </summary>
    public bool IsAtHand(long slot, out PageNumber page)
    {
        page = default;
        if (KnownAt(slot).Slot == slot) return true;
        page = _slots.PageOf(slot);
        return !_header.Pages.IsAllocated(page) || _header.Pages.IsInMemory(page) || TryGetRecent(slot, out _);
    }

    /// <summary>Updates the location of a job's record.</summary>
    /// <param name="slot">A slot that is in use.</param>
    /// <param name="place">A blob that is stored in a cell.</param>
    /// <param name="settles">Whether to buffer the update, which does not pay off in a small state.</param>
    public void Set(long slot, BlobRef place, bool settles)
    {
        Forget(slot);
        KnownAt(slot) = new Known(slot, place, settles);
        if (!settles)
        {
            _slots.Write(slot, place);
            return;
        }

        Invariant.That(_recent.Insert(new TreeEntry(slot, place.Length, PackedPlace(place))), "a slot has at most one buffered location");
        if (_recent.Count > Math.Max(LeastRecent, _slots.Count / RecentShare)) Settle();
    }

    private static long PackedPlace(BlobRef place) => place.Page | ((long)place.Cell << 32);

    private static BlobRef PlaceOf(in TreeEntry entry) => BlobRef.InCell((uint)entry.Value, (int)(entry.Value >> 32), (int)entry.Sequence);

    private bool TryFindRecent(long slot, out TreeEntry entry)
    {
        entry = default;
        return slot is > 0 and <= TreeEntry.MaxTime && _recent.TryNext(new TreeEntry(slot, 0, 0), out entry) && entry.Time == slot;
    }

    private bool TryGetRecent(long slot, out BlobRef place)
    {
        bool isThere = TryFindRecent(slot, out TreeEntry entry);
        place = isThere ? PlaceOf(entry) : default;
        return isThere;
    }

    private void Forget(long slot)
    {
        ref Known known = ref KnownAt(slot);
        bool isSettled = known.Slot == slot && !known.WasRecent;
        if (!isSettled && TryFindRecent(slot, out TreeEntry entry)) _recent.Remove(entry);
    }

    private ref Known KnownAt(long slot) => ref _known[(int)slot & (_known.Length - 1)];

    /// <summary>Flushes the buffered updates for the next page of the table.</summary>
    private void Settle()
    {
        var after = new TreeEntry(_header.GetInt64(NextField), TreeEntry.MaxSequence, TreeEntry.MaxValue);
        if (!_recent.TryNext(after, out TreeEntry next) && !_recent.TryFirst(out next)) return;
        Span<TreeEntry> moving = stackalloc TreeEntry[MostMoved];
        moving = moving[.._recent.TakeRun(next, new TreeEntry(_slots.EndOfPage(next.Time), 0, 0), moving)];
        foreach (ref readonly TreeEntry entry in moving) _slots.Write(entry.Time, PlaceOf(entry));
        _header.SetInt64(NextField, moving[^1].Time);
        if (_known.Length < MostKnown && _slots.Count > _known.Length * 64L) _known = new Known[_known.Length * 4];
    }

    /// <summary>A cached lookup.</summary>
    /// <param name="Slot">The job's slot, or 0 if the cache entry is empty.</param>
    /// <param name="Place">The location of the job's record.</param>
    /// <param name="WasRecent">Whether the location was in the update buffer. It may have been flushed since.</param>
    private readonly record struct Known(long Slot, BlobRef Place, bool WasRecent);
}
