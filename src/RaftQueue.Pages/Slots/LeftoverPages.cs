using System.Numerics;
using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// Finds the pages that an interrupted transfer of a peer's checkpoint left in the file's free slots, among other stale data, so
/// that they need not be fetched again. Nothing references them, so they are identified by their hashes. Readable data is not
/// necessarily durable, because the last fsync may have failed, so each page is rewritten with the same bytes in the same slot,
/// which is crash-safe. Not thread-safe.
/// </summary>
/// <param name="file">The checkpoint file.</param>
/// <param name="slots">The file's slot allocator, which protects these slots from reuse.</param>
internal sealed class LeftoverPages(IDiskFile file, SlotFile slots)
{
    private const int GroupSlots = 64;

    // limits the memory for indexing the found pages by hash, which takes up to 35 bytes per page
    private const int MaxPages = 4 << 20;

    private readonly byte[] _buffer = new byte[GroupSlots * PageStore.PageSize];
    private readonly Dictionary<ulong, TableEntry> _found = [];
    private readonly Dictionary<uint, uint> _sameAs = []; // maps a slot to another slot with the same content
    private uint _next;
    private bool _isFull; // a rewrite failed because the disk is full, so the scan stops

    /// <summary>The number of free slots that may contain pages from an interrupted transfer.</summary>
    public long SlotsHeld { get; } = slots.LeftoverCount;

    /// <summary>
    /// The number of file slots, out of <see cref="SlotsHeld"/>, that have been scanned for pages left by an interrupted
    /// transfer.
    /// </summary>
    public long SlotsRead { get; private set; }

    /// <summary>
    /// Scans the next group of 64 slots for pages from an interrupted transfer, indexes them by hash, and rewrites them so that
    /// the next fsync makes them durable. Returns false when the scan is complete or has stopped.
    /// </summary>
    public bool FindNext()
    {
        if (
            _isFull
            || SlotsHeld == 0
            || _found.Count + _sameAs.Count >= MaxPages
            || !slots.TryTakeLeftovers(ref _next, out uint first, out ulong held)
        )
            return false;
        // `TryTakeLeftovers` has reserved these file slots, so no other thread writes to them while they are read.
        int skip = BitOperations.TrailingZeroCount(held);
        int count = GroupSlots - BitOperations.LeadingZeroCount(held) - skip;
        Span<byte> blocks = _buffer.AsSpan(0, count * PageStore.PageSize);
        int read = SlotRead.TryReadAt(file, (first + skip) * (long)PageStore.PageSize, blocks) / PageStore.PageSize;
        for (int i = 0; i < read; i++)
        {
            int length = 0;
            while (i + length < read && (held >> (skip + i + length) & 1) != 0 && IsPage(i + length))
                length++;
            if (length == 0)
                continue;
            if (!TryRewrite(first + (uint)(skip + i), blocks.Slice(i * PageStore.PageSize, length * PageStore.PageSize)))
                break;
            i += length;
        }

        slots.HoldAgain(first, held);
        SlotsRead += BitOperations.PopCount(held);
        return true;
    }

    /// <summary>
    /// Takes a page with this hash, which an interrupted checkpoint transfer had already fetched, for use in the checkpoint being
    /// installed. Returns false if there is none or its slot has been freed in the meantime.
    /// </summary>
    public bool TryTake(ulong hash, out TableEntry location)
    {
        if (!_found.Remove(hash, out location))
            return false;
        if (_sameAs.Remove(location.Slot, out uint other))
            _found.Add(hash, location with { Slot = other });
        return slots.TryUseLeftover(location.Slot);
    }

    /// <summary>
    /// Frees the slots of all pages from an interrupted checkpoint transfer that were not reused through <see cref="TryTake"/>.
    /// </summary>
    public void ReleaseRemaining()
    {
        _found.Clear();
        _sameAs.Clear();
        slots.ReleaseLeftovers();
    }

    private bool IsPage(int index) =>
        _buffer.AsSpan(index * PageStore.PageSize, PageStore.PageSize).IndexOfAnyExcept((byte)0) >= 0;

    private bool TryRewrite(uint slot, ReadOnlySpan<byte> pages)
    {
        _isFull = !slots.TryWrite(slot, pages);
        if (_isFull)
            return false;
        for (; pages.Length > 0; pages = pages[PageStore.PageSize..], slot++)
        {
            ReadOnlySpan<byte> page = pages[..PageStore.PageSize];
            ulong hash = PageHash.OfPage(page);
            if (_found.TryGetValue(hash, out TableEntry same))
                _sameAs.Add(slot, same.Slot);
            _found[hash] = new TableEntry(slot, Crc32C.Compute(page), hash);
        }

        return true;
    }
}
