using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Structures;

/// <summary>
/// Stores fixed-size records, many per page, under stable numbers called slots. A slot combines the page's index in a directory
/// with the cell within the page, so slot numbers have gaps. Freed slots are reused. All operations take constant time.
/// </summary>
/// <remarks>
/// <see cref="TryPin"/> accepts untrusted slots; elsewhere, an unallocated slot violates an invariant. Only one instance may use
/// a header at a time. Not thread-safe.
/// </remarks>
public sealed class RecordSlab
{
    /// <summary>The size of the header in bytes. An all-zero header is an empty slab.</summary>
    public const int HeaderSize = 32;

    public const int MinRecordSize = 8;

    public const int MaxRecordSize = 1024;

    private const int CountField = 0;
    private const int FreeListField = 8; // head of the list of pages with free cells

    // The header offset of the free list of directory entries whose page was freed. The field holds the first entry's index plus
    // 1, or 0 if the list is empty.
    private const int VacantField = 12;
    private const int RecordSizeField = 16;
    private const int DirectoryField = 20;

    // Marks a directory element whose page was freed. Such elements form a linked list for reuse: the remaining bits hold the
    // next one's index plus one. An element without this bit is a page number.
    private const uint VacantBit = 1u << 31;
    private const int SlotBits = 48;

    private readonly PageStore _pages;
    private readonly PageHeader _header;
    private readonly CellPage _layout;
    private readonly PagedArray _directory;
    private readonly int _cellBits;

    /// <summary>Opens the slab whose header is at the given location.</summary>
    /// <param name="headerPage">The page that holds the header.</param>
    /// <param name="headerOffset">The header's offset in that page.</param>
    /// <param name="recordSize">The record size, from 8 to 1,024 bytes. It must never change for a slab.</param>
    public RecordSlab(PageStore pages, PageNumber headerPage, int headerOffset, int recordSize)
    {
        Invariant.That(recordSize is >= MinRecordSize and <= MaxRecordSize, "a record has 8 to 1,024 bytes");
        _pages = pages;
        _header = new PageHeader(pages, headerPage, headerOffset, HeaderSize);
        _layout = new CellPage(recordSize);
        _directory = new PagedArray(pages, headerPage, headerOffset + DirectoryField);
        _cellBits = BitOperations.Log2((uint)_layout.Cells - 1) + 1;
    }

    public int RecordSize => _layout.CellSize;

    public long Count => _header.GetInt64(CountField);

    /// <summary>
    /// An upper bound for the slots (record numbers) in use. It decreases only when all records have been freed.
    /// </summary>
    public long HighWater => (long)_directory.Length << _cellBits;

    /// <summary>
    /// Allocates a zeroed record and returns its slot, which is at least 1. It uses the lowest free cell of the page that joined
    /// the free list last.
    /// </summary>
    public long Allocate()
    {
        uint freePage;
        using (PageHandle handle = _header.Pin(PageIntent.Write))
        {
            Span<byte> header = _header.Write(handle);
            header.SetInt64(CountField, header.GetInt64(CountField) + 1);
            freePage = header.GetUInt32(FreeListField);
        }

        if (freePage == 0)
            freePage = AddPage();
        using PageHandle page = _pages.Pin(new PageNumber(freePage), PageIntent.Write);
        Span<byte> bytes = page.Write;
        int cell = _layout.Take(bytes);
        if (CellPage.Used(bytes) == _layout.Cells)
            _header.SetUInt32(FreeListField, CellPage.Unlink(_pages, bytes, freePage));
        return (((long)CellPage.Tag(bytes) << _cellBits) | (uint)cell) + 1;
    }

    /// <summary>Zeroes and frees a record. The page is freed too if this was its last record.</summary>
    public void Free(long slot)
    {
        uint number = PageOf(slot, out int cell);
        Invariant.That(number != 0, "only an allocated slot is freed");
        int used;
        uint index;
        long count;
        using (PageHandle page = _pages.Pin(new PageNumber(number), PageIntent.Write))
        {
            Span<byte> bytes = page.Write;
            used = _layout.Release(bytes, cell);
            index = CellPage.Tag(bytes);
            using PageHandle handle = _header.Pin(PageIntent.Write);
            Span<byte> header = _header.Write(handle);
            uint freePage = header.GetUInt32(FreeListField);
            count = header.GetInt64(CountField) - 1;
            header.SetInt64(CountField, count);
            if (used == 0)
            {
                header.SetUInt32(FreeListField, CellPage.Unlink(_pages, bytes, freePage));
            }
            else if (used == _layout.Cells - 1)
            {
                CellPage.Link(_pages, bytes, number, freePage);
                header.SetUInt32(FreeListField, number);
            }
        }

        if (used == 0)
            DropPage(number, index, lastRecord: count == 0);
    }

    /// <summary>Like <see cref="Pin"/>, but for an untrusted slot. Returns false if the slot holds no record.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryPin(long slot, PageIntent intent, out RecordHandle record)
    {
        record = default;
        uint number = PageOf(slot, out int cell);
        if (number == 0)
            return false;
        PageHandle page = _pages.Pin(new PageNumber(number), intent);
        if (_layout.IsUsed(page.Read, cell))
        {
            record = new RecordHandle(page, _layout.OffsetOf(cell), _layout.CellSize);
            return true;
        }

        page.Dispose();
        return false;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public RecordHandle Pin(long slot, PageIntent intent)
    {
        if (!TryPin(slot, intent, out RecordHandle record))
            Invariant.Broken("only an allocated slot is pinned");
        return record;
    }

    /// <summary>Returns a copy of an allocated record.</summary>
    public T Read<T>(long slot)
        where T : unmanaged
    {
        using RecordHandle record = Pin(slot, PageIntent.Read);
        return MemoryMarshal.Read<T>(record.Bytes);
    }

    /// <summary>Overwrites an allocated record, or its beginning if the value is shorter.</summary>
    public void Write<T>(long slot, in T value)
        where T : unmanaged
    {
        using RecordHandle record = Pin(slot, PageIntent.Write);
        MemoryMarshal.Write(record.Bytes, in value);
    }

    /// <summary>
    /// Returns the page that would hold the record, or the default value if there is none. Intended for
    /// <see cref="PageStore.Prefetch"/>.
    /// </summary>
    public PageNumber PageOf(long slot) => new(PageOf(slot, out _));

    /// <summary>Returns the first slot of the page after the one that holds <paramref name="slot"/>.</summary>
    public long EndOfPage(long slot) => ((((slot - 1) >> _cellBits) + 1) << _cellBits) + 1;

    /// <summary>
    /// Returns the first allocated slot (record number) above <paramref name="after"/> (0 to start) and up to
    /// <paramref name="through"/>, or 0 if there is none. The search takes one step for each freed page that it passes, so
    /// latency-sensitive callers should pass a bound.
    /// </summary>
    public long NextAllocated(long after, long through = long.MaxValue)
    {
        long end = Math.Min(HighWater, through);
        long slotsPerPage = 1L << _cellBits;
        for (long key = after; key < end; key = (key | (slotsPerPage - 1)) + 1)
        {
            uint number = PageOf(key + 1, out int first);
            if (number == 0)
                continue;
            using PageHandle page = _pages.Pin(new PageNumber(number), PageIntent.Read);
            for (int cell = first; cell < _layout.Cells; cell++)
            {
                if (!_layout.IsUsed(page.Read, cell))
                    continue;
                long slot = (key & ~(slotsPerPage - 1)) + cell + 1;
                return slot <= through ? slot : 0;
            }
        }

        return 0;
    }

    /// <summary>Returns the page that would hold the slot, or 0 if there is none.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private uint PageOf(long slot, out int cell)
    {
        ulong key = (ulong)slot - 1;
        cell = (int)key & ((1 << _cellBits) - 1);
        if (key >= 1UL << SlotBits)
            return 0;
        ulong index = key >> _cellBits;
        if (index > uint.MaxValue)
            return 0;
        uint element = _directory.Get((uint)index);
        return (element & VacantBit) == 0 ? element : 0;
    }

    private uint AddPage()
    {
        PageNumber page = _pages.Allocate();
        Invariant.That(page.Value < VacantBit, "a slab's page number fits in 31 bits");
        uint vacant = _header.GetUInt32(VacantField);
        uint recordSize = _header.GetUInt32(RecordSizeField);
        Invariant.That(recordSize == 0 || recordSize == RecordSize, "a slab's record size never changes");
        uint index;
        if (vacant == 0)
        {
            index = _directory.Push(page.Value);
        }
        else
        {
            index = vacant - 1;
            vacant = _directory.Get(index) & ~VacantBit;
            _directory.Set(index, page.Value);
        }

        using (PageHandle handle = _header.Pin(PageIntent.Write))
        {
            Span<byte> header = _header.Write(handle);
            header.SetUInt32(VacantField, vacant);
            header.SetUInt32(RecordSizeField, (uint)RecordSize);
            header.SetUInt32(FreeListField, page.Value);
        }

        using PageHandle fresh = _pages.Pin(page, PageIntent.Write);
        CellPage.SetTag(fresh.Write, index);
        return page.Value;
    }

    private void DropPage(uint number, uint index, bool lastRecord)
    {
        _pages.Free(new PageNumber(number));
        uint vacant = 0;
        if (lastRecord)
        {
            // The last record was removed, so also free the directory that lists the record pages. This takes one step per 1,024
            // pages that the directory listed at its largest.
            _directory.Clear();
        }
        else
        {
            _directory.Set(index, VacantBit | _header.GetUInt32(VacantField));
            vacant = index + 1;
        }

        _header.SetUInt32(VacantField, vacant);
    }
}
