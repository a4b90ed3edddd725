using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Tracks which request numbers have been applied, in order to deduplicate retried commands. An origin is the node process that
/// proposed a command. For each of the 64 most recent origins, this class stores the highest number and a bitmap of the 65,536
/// numbers up to it; lower numbers count as applied. A new origin evicts the one that has been idle longest.
/// </summary>
internal sealed class RequestWindows(PageStore pages, PageNumber table)
{
    public const int MaxOrigins = 64;

    /// <summary>
    /// The number of recent request numbers that are tracked for each proposing node process in order to detect duplicates. Older
    /// numbers count as already applied.
    /// </summary>
    public const int Window = 65_536;

    // A table row holds the origin, its highest number, the index of its last entry and the numbers of two bitmap pages.
    private const int RowBytes = 32;
    private const int HighestField = 8;
    private const int LastIndexField = 16;
    private const int BitsField = 24;
    private const int BitsPerPage = PageStore.PageSize * 8;

    public bool IsApplied(Incarnation origin, ulong number)
    {
        int row = Find(origin);
        if (row < 0)
            return false;
        ulong highest;
        uint bits;
        using (PageHandle handle = pages.Pin(table, PageIntent.Read))
        {
            highest = handle.Read.GetUInt64(row + HighestField);
            bits = handle.Read.GetUInt32(row + BitsField + PageOf(number));
        }

        if (number > highest)
            return false;
        if (highest - number >= Window)
            return true;
        using PageHandle page = pages.Pin(new PageNumber(bits), PageIntent.Read);
        return (page.Read[ByteOf(number)] & MaskOf(number)) != 0;
    }

    /// <summary>
    /// Returns whether the request number is recent enough to be tracked. Older numbers cannot be marked, and
    /// <see cref="IsApplied"/> always returns true for them.
    /// </summary>
    public bool Covers(Incarnation origin, ulong number)
    {
        int row = Find(origin);
        if (row < 0)
            return true;
        using PageHandle handle = pages.Pin(table, PageIntent.Read);
        return number + Window > handle.Read.GetUInt64(row + HighestField);
    }

    public void Mark(Incarnation origin, ulong number, LogIndex index)
    {
        int row = Find(origin);
        if (row < 0)
            row = Add(origin, number);
        ulong highest;
        using (PageHandle handle = pages.Pin(table, PageIntent.Write))
        {
            Span<byte> bytes = handle.Write;
            highest = bytes.GetUInt64(row + HighestField);
            bytes.SetUInt64(row + HighestField, Math.Max(highest, number));
            bytes.SetInt64(row + LastIndexField, index.Value);
        }

        if (number > highest)
            Slide(row, highest, number);
        using PageHandle page = pages.Pin(BitsPage(row, number), PageIntent.Write);
        page.Write[ByteOf(number)] |= MaskOf(number);
    }

    /// <summary>
    /// Advances the sliding window of request numbers that is used to detect duplicates. The bitmap is circular, so the bits for
    /// the numbers after <c>from</c> through <c>to</c> are cleared for reuse.
    /// </summary>
    private void Slide(int row, ulong from, ulong to)
    {
        if (to - from >= Window)
        {
            Clear(BitsPage(row, 0));
            Clear(BitsPage(row, BitsPerPage));
            return;
        }

        for (ulong number = from + 1; number <= to; number++)
        {
            using PageHandle page = pages.Pin(BitsPage(row, number), PageIntent.Write);
            page.Write[ByteOf(number)] &= (byte)~MaskOf(number);
        }
    }

    private void Clear(PageNumber number)
    {
        using PageHandle page = pages.Pin(number, PageIntent.Write);
        page.Write.Clear();
    }

    private PageNumber BitsPage(int row, ulong number)
    {
        using PageHandle handle = pages.Pin(table, PageIntent.Read);
        return new PageNumber(handle.Read.GetUInt32(row + BitsField + PageOf(number)));
    }

    private int Find(Incarnation origin)
    {
        using PageHandle handle = pages.Pin(table, PageIntent.Read);
        ReadOnlySpan<byte> bytes = handle.Read;
        for (int row = 0; row < MaxOrigins * RowBytes; row += RowBytes)
        {
            if (bytes.GetUInt64(row) == origin.Value)
                return row;
        }

        return -1;
    }

    /// <summary>
    /// Assigns a row of the table of applied request numbers to a node that has not sent requests before (<c>origin</c>). It uses
    /// an empty row if there is one, and otherwise the row of the node that has been idle longest.
    /// </summary>
    private int Add(Incarnation origin, ulong number)
    {
        int row;
        bool fresh;
        using (PageHandle handle = pages.Pin(table, PageIntent.Write))
        {
            Span<byte> bytes = handle.Write;
            row = 0;
            for (int other = RowBytes; other < MaxOrigins * RowBytes; other += RowBytes)
            {
                if (bytes.GetInt64(other + LastIndexField) < bytes.GetInt64(row + LastIndexField))
                    row = other;
            }

            fresh = bytes.GetUInt64(row) == 0;
            bytes.SetUInt64(row, origin.Value);
            bytes.SetUInt64(row + HighestField, number);
        }

        if (fresh)
        {
            uint low = pages.Allocate().Value;
            uint high = pages.Allocate().Value;
            using PageHandle handle = pages.Pin(table, PageIntent.Write);
            handle.Write.SetUInt32(row + BitsField, low);
            handle.Write.SetUInt32(row + BitsField + sizeof(uint), high);
        }
        else
        {
            Clear(BitsPage(row, 0));
            Clear(BitsPage(row, BitsPerPage));
        }

        return row;
    }

    private static int PageOf(ulong number) => (int)(number % Window / BitsPerPage) * sizeof(uint);

    private static int ByteOf(ulong number) => (int)(number % BitsPerPage / 8);

    private static byte MaskOf(ulong number) => (byte)(1 << (int)(number % 8));
}
