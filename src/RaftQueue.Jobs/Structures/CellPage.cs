using System.Numerics;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Structures;

/// <summary>
/// The layout of a page of equal-sized cells, used by <see cref="RecordSlab"/> and <see cref="BlobStore"/>: the previous and next
/// page in the free list (4 bytes each), the owner's tag (4), the number of used cells (2), 2 zero bytes, a bitmap of used cells
/// (64-bit words), the cells, and zero padding. Unused cells are zero.
/// </summary>
internal readonly struct CellPage
{
    private const int PreviousField = 0;
    private const int NextField = 4;
    private const int TagField = 8;
    private const int UsedField = 12;
    private const int BitmapField = 16;

    private readonly ushort _cellSize;
    private readonly ushort _cells;
    private readonly ushort _firstCell;

    public CellPage(int cellSize)
    {
        int cells = (PageStore.PageSize - BitmapField) / cellSize;
        while (FirstCell(cells) + cells * cellSize > PageStore.PageSize)
            cells--;
        _cellSize = (ushort)cellSize;
        _cells = (ushort)cells;
        _firstCell = (ushort)FirstCell(cells);
    }

    public int Cells => _cells;

    public int CellSize => _cellSize;

    public int OffsetOf(int cell) => _firstCell + cell * _cellSize;

    public static uint Previous(ReadOnlySpan<byte> page) => page.GetUInt32(PreviousField);

    public static uint Next(ReadOnlySpan<byte> page) => page.GetUInt32(NextField);

    public static uint Tag(ReadOnlySpan<byte> page) => page.GetUInt32(TagField);

    public static int Used(ReadOnlySpan<byte> page) => page.GetUInt16(UsedField);

    public static void SetTag(Span<byte> page, uint tag) => page.SetUInt32(TagField, tag);

    public bool IsUsed(ReadOnlySpan<byte> page, int cell) =>
        (uint)cell < _cells && (page[BitmapField + (cell >> 3)] & (1 << (cell & 7))) != 0;

    /// <summary>Allocates the lowest free cell. The page must have one.</summary>
    public int Take(Span<byte> page)
    {
        int used = Used(page);
        Invariant.That(used < _cells, "a page in a free list has a free cell");
        int word = BitmapField;
        ulong bits = page.GetUInt64(word);
        while (bits == ulong.MaxValue)
        {
            word += sizeof(ulong);
            bits = page.GetUInt64(word);
        }

        int cell = (word - BitmapField) * 8 + BitOperations.TrailingZeroCount(~bits);
        Invariant.That(cell < _cells, "a page's bitmap matches its count of used cells");
        page.SetUInt64(word, bits | (bits + 1));
        page.SetUInt16(UsedField, (ushort)(used + 1));
        return cell;
    }

    /// <summary>Zeroes and frees a cell. Returns the number of cells that remain in use.</summary>
    public int Release(Span<byte> page, int cell)
    {
        Invariant.That(IsUsed(page, cell), "only a used cell is freed");
        page[BitmapField + (cell >> 3)] &= (byte)~(1 << (cell & 7));
        page.Slice(OffsetOf(cell), _cellSize).Clear();
        int used = Used(page) - 1;
        page.SetUInt16(UsedField, (ushort)used);
        return used;
    }

    /// <summary>Links a page at the front of a free list. The caller must store it as the list's head.</summary>
    public static void Link(PageStore pages, Span<byte> page, uint number, uint head)
    {
        page.SetUInt32(NextField, head);
        if (head == 0)
            return;
        using PageHandle next = pages.Pin(new PageNumber(head), PageIntent.Write);
        next.Write.SetUInt32(PreviousField, number);
    }

    /// <summary>Removes a page from its free list and returns the list's new head.</summary>
    public static uint Unlink(PageStore pages, Span<byte> page, uint head)
    {
        uint previous = Previous(page);
        uint next = Next(page);
        page.SetUInt32(PreviousField, 0);
        page.SetUInt32(NextField, 0);
        if (next != 0)
        {
            using PageHandle handle = pages.Pin(new PageNumber(next), PageIntent.Write);
            handle.Write.SetUInt32(PreviousField, previous);
        }

        if (previous == 0)
            return next;
        using PageHandle before = pages.Pin(new PageNumber(previous), PageIntent.Write);
        before.Write.SetUInt32(NextField, next);
        return head;
    }

    private static int FirstCell(int cells) => BitmapField + (cells + 63) / 64 * sizeof(ulong);
}
