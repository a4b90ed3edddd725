using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Structures;

/// <summary>
/// Stores byte strings of up to 16 MiB. Small blobs are stored in the cells of a size class, many per page. The classes grow in
/// steps of 8 bytes up to 256, and then follow sizes that divide a page, each at most 50% larger than the previous one. Blobs
/// above 2,032 bytes are stored in a chain of whole pages.
/// </summary>
/// <remarks>
/// The reference holds the length, so a blob costs its class size plus 0.6% for the page's bitmap. Operations take constant time
/// plus time proportional to the blob's length. The caller assigns each blob to a district, a group of blobs that are used
/// together. A district's blobs share pages, so that they are read and written together, and mix with other districts only if
/// many cells are free. References are trusted: using one that was freed or never written violates an invariant or returns
/// another blob's bytes. Not thread-safe.
/// </remarks>
/// <param name="headerPage">The page that holds the header.</param>
/// <param name="headerOffset">The header's offset in that page.</param>
public sealed partial class BlobStore(PageStore pages, PageNumber headerPage, int headerOffset)
{
    /// <summary>The size of the header in bytes. An all-zero header is an empty store.</summary>
    public const int HeaderSize = DistrictsField + PagedArray.HeaderSize;

    /// <summary>The maximum length of a blob in bytes.</summary>
    public const int MaxLength = 16 << 20;

    private const int CountField = 0;
    private const int ClassesField = 8; // the page with each class's free list and counts; 0 while the store is empty
    private const int DistrictsField = 16;

    private const int ChainHeader = 4; // The size of the next-page number at the start of each page in a chain.
    private const int ChainBytes = PageStore.PageSize - ChainHeader;

    private readonly PageStore _pages = pages;
    private readonly PageHeader _header = new(pages, headerPage, headerOffset, HeaderSize);

    public long Count => _header.GetInt64(CountField);

    /// <summary>Stores a copy of <paramref name="data"/>, which may be empty and must not exceed 16 MiB.</summary>
    /// <param name="district">
    /// The group of pages in which to store the blob, up to <see cref="MaxDistrict"/>. It is ignored for a blob that needs its
    /// own chain of pages.
    /// </param>
    public BlobRef Write(ReadOnlySpan<byte> data, int district = 0)
    {
        Invariant.That(data.Length <= MaxLength, "a blob has at most 16 MiB");
        Invariant.That((uint)district <= MaxDistrict, "the district is within range");
        uint classes = UpdateCount(1);
        return data.Length > BlobClasses.MaxCell ? WriteChain(data) : WriteCell(data, classes, district);
    }

    /// <summary>Returns the blob's length in bytes without reading a page.</summary>
    public int Length(BlobRef blob)
    {
        Invariant.That(!blob.IsNone, "the blob reference is not None");
        return blob.Length;
    }

    /// <summary>Copies the blob, or as much of its beginning as fits, to the start of <paramref name="destination"/>.</summary>
    public void Read(BlobRef blob, Span<byte> destination)
    {
        int length = Math.Min(Length(blob), destination.Length);
        if (!blob.IsChain)
        {
            using PageHandle page = _pages.Pin(new PageNumber(blob.Page), PageIntent.Read);
            Cell(page, blob)[..length].CopyTo(destination);
            return;
        }

        uint number = blob.Page;
        for (int done = 0; done < length; done += ChainBytes)
        {
            using PageHandle page = _pages.Pin(new PageNumber(number), PageIntent.Read);
            page.Read.Slice(ChainHeader, Math.Min(ChainBytes, length - done)).CopyTo(destination[done..]);
            number = page.Read.GetUInt32(0);
        }
    }

    /// <summary>Frees the blob. A page that becomes empty is returned to the page store.</summary>
    public void Free(BlobRef blob)
    {
        int length = Length(blob);
        if (blob.IsChain)
            FreeChain(blob);
        else
            FreeCell(blob);
        UpdateCount(-1);
    }

    private static int ChainPages(int length) => (length + ChainBytes - 1) / ChainBytes;

    private static ReadOnlySpan<byte> Cell(PageHandle page, BlobRef blob)
    {
        CellPage layout = BlobClasses.Layout(BlobClasses.Of(blob.Length));
        Invariant.That(layout.IsUsed(page.Read, blob.Cell), "only an allocated blob is accessed");
        return page.Read.Slice(layout.OffsetOf(blob.Cell), blob.Length);
    }

    private BlobRef WriteCell(ReadOnlySpan<byte> data, uint classes, int district)
    {
        int sizeClass = BlobClasses.Of(data.Length);
        CellPage layout = BlobClasses.Layout(sizeClass);
        PageHeader list = FreeListOf(classes, district, sizeClass);
        uint freePage = FreeListHead(list);
        if (freePage == 0 && IsSparse(classes, sizeClass))
            freePage = FindFreePageNearby(classes, district, sizeClass);
        if (freePage == 0)
        {
            PageNumber fresh = _pages.Allocate();
            using (PageHandle handle = _pages.Pin(fresh, PageIntent.Write))
                CellPage.SetTag(handle.Write, TagOf(district, sizeClass));
            freePage = fresh.Value;
            SetFreeListHead(list, freePage);
            UpdateClassCounts(classes, sizeClass, pages: 1, layout.Cells);
        }

        using PageHandle page = _pages.Pin(new PageNumber(freePage), PageIntent.Write);
        Span<byte> bytes = page.Write;
        int cell = layout.Take(bytes);
        data.CopyTo(bytes[layout.OffsetOf(cell)..]);
        UpdateClassCounts(classes, sizeClass, pages: 0, cells: -1);
        if (CellPage.Used(bytes) == layout.Cells)
        {
            int owner = DistrictOfTag(CellPage.Tag(bytes));
            if (owner != district)
                list = FreeListOf(classes, owner, sizeClass);
            SetFreeListHead(list, CellPage.Unlink(_pages, bytes, freePage));
        }

        return BlobRef.InCell(freePage, cell, data.Length);
    }

    private void FreeCell(BlobRef blob)
    {
        int sizeClass = BlobClasses.Of(blob.Length);
        CellPage layout = BlobClasses.Layout(sizeClass);
        uint classes = _header.GetUInt32(ClassesField);
        int used;
        using (PageHandle page = _pages.Pin(new PageNumber(blob.Page), PageIntent.Write))
        {
            Span<byte> bytes = page.Write;
            int district = DistrictOfTag(CellPage.Tag(bytes));
            Invariant.That(CellPage.Tag(bytes) == TagOf(district, sizeClass), "a blob is stored in a page of its size class");
            used = layout.Release(bytes, blob.Cell);
            if (used == 0)
            {
                PageHeader list = FreeListOf(classes, district, sizeClass);
                uint head = FreeListHead(list);
                uint left = CellPage.Unlink(_pages, bytes, head);
                if (left != head)
                    SetFreeListHead(list, left);
            }
            else if (used == layout.Cells - 1)
            {
                PageHeader list = FreeListOf(classes, district, sizeClass);
                CellPage.Link(_pages, bytes, blob.Page, FreeListHead(list));
                SetFreeListHead(list, blob.Page);
            }
        }

        UpdateClassCounts(classes, sizeClass, pages: 0, cells: 1);
        if (used > 0)
            return;
        _pages.Free(new PageNumber(blob.Page));
        UpdateClassCounts(classes, sizeClass, pages: -1, -layout.Cells);
    }

    /// <summary>
    /// Stores a large blob in a chain of pages. The last page is written first, so that each page's successor is known and the
    /// page is written only once.
    /// </summary>
    private BlobRef WriteChain(ReadOnlySpan<byte> data)
    {
        uint next = 0;
        for (int part = ChainPages(data.Length) - 1; part >= 0; part--)
        {
            int start = part * ChainBytes;
            PageNumber number = _pages.Allocate();
            using PageHandle page = _pages.Pin(number, PageIntent.Write);
            page.Write.SetUInt32(0, next);
            data.Slice(start, Math.Min(ChainBytes, data.Length - start)).CopyTo(page.Write[ChainHeader..]);
            next = number.Value;
        }

        return BlobRef.InChain(next, data.Length);
    }

    private void FreeChain(BlobRef blob)
    {
        uint number = blob.Page;
        for (int left = ChainPages(blob.Length); left > 0; left--)
        {
            uint next;
            using (PageHandle page = _pages.Pin(new PageNumber(number), PageIntent.Read))
                next = page.Read.GetUInt32(0);
            _pages.Free(new PageNumber(number));
            number = next;
        }

        Invariant.That(number == 0, "a chain's page count matches the blob's length");
    }

    /// <summary>
    /// Adds <c>count</c> to the number of blobs, and returns the page that holds each size class's free list and counters. That
    /// page is allocated with the first blob and freed with the last.
    /// </summary>
    private uint UpdateCount(int count)
    {
        using PageHandle handle = _header.Pin(PageIntent.Write);
        Span<byte> header = _header.Write(handle);
        long blobs = header.GetInt64(CountField) + count;
        Invariant.That(blobs >= 0, "no more blobs are freed than were written");
        header.SetInt64(CountField, blobs);
        uint classes = header.GetUInt32(ClassesField);
        if (blobs > 0 && classes == 0)
        {
            classes = _pages.Allocate().Value;
        }
        else if (blobs == 0 && classes != 0)
        {
            FreeDistricts();
            _pages.Free(new PageNumber(classes));
            classes = 0;
        }

        header.SetUInt32(ClassesField, classes);
        return classes;
    }

    private static uint FreeListHead(PageHeader list) => list.GetUInt32(0);

    private static void SetFreeListHead(PageHeader list, uint page) => list.SetUInt32(0, page);
}
