using System.Runtime.CompilerServices;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Structures;

// A district is a set of pages for blobs that are used together. Each has its own free lists (pages with free cells), one per
// size class. The lists of district 0 are stored in the class page, followed by the number of pages and of free cells in each
// class (8 bytes each). The lists of other districts are stored in pages that are allocated on first use and freed with the last
// blob. If too many cells are free, a district uses the pages of other districts.
public sealed partial class BlobStore
{
    /// <summary>The highest district number. Blobs with the same district number are stored in the same pages.</summary>
    public const int MaxDistrict = 2_048;

    // A page's tag holds the size class of its blobs in this many low bits. The higher bits hold the page's district, a group of
    // pages that keeps related blobs together.
    private const int ClassBits = 8;

    private const int MinSparsePages = 16;
    private const int SparseShare = 3;

    // The blob pages are divided into groups (districts), each with its own lists of free space. For each range of districts,
    // this array holds the number of the page that stores those lists, or 0 if that page is not allocated.
    private readonly PagedArray _districts = new(pages, headerPage, headerOffset + DistrictsField);
    private readonly byte[] _moving = new byte[BlobClasses.MaxCell];

    private static readonly int DistrictBytes = BlobClasses.Count * sizeof(uint);
    private static readonly int DistrictsPerPage = PageStore.PageSize / DistrictBytes;

    /// <summary>
    /// Returns the number of the district in which a blob is stored, or 0 for a large blob that has its own chain of pages. A
    /// district is a group of pages for blobs that are used together.
    /// </summary>
    public int DistrictOf(BlobRef blob)
    {
        if (blob.IsChain)
            return 0;
        using PageHandle page = _pages.Pin(new PageNumber(blob.Page), PageIntent.Read);
        return DistrictOfTag(CellPage.Tag(page.Read));
    }

    /// <summary>
    /// Moves a blob to the pages of a district, a group of pages for blobs that are used together. Only the returned reference is
    /// valid afterwards.
    /// </summary>
    public BlobRef Move(BlobRef blob, int district)
    {
        if (blob.IsNone || blob.IsChain || DistrictOf(blob) == district)
            return blob;
        Read(blob, _moving);
        BlobRef moved = Write(_moving.AsSpan(0, blob.Length), district);
        Free(blob);
        return moved;
    }

    /// <summary>
    /// Pins the page of a small blob in memory and returns a handle for accessing the blob in place. The blob must not be one
    /// that has its own chain of pages.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public RecordHandle Pin(BlobRef blob, PageIntent intent)
    {
        CellPage layout = BlobClasses.Layout(BlobClasses.Of(blob.Length));
        PageHandle page = _pages.Pin(new PageNumber(blob.Page), intent);
        Invariant.That(!blob.IsChain && layout.IsUsed(page.Read, blob.Cell), "only a blob in an allocated cell is pinned");
        return new RecordHandle(page, layout.OffsetOf(blob.Cell), blob.Length);
    }

    /// <summary>
    /// Returns the page in which a district would store its next blob of this length, or the default value if that is not known
    /// or the page does not exist yet. Intended for <see cref="PageStore.Prefetch"/>.
    /// </summary>
    public PageNumber OpenPageOf(int district, int length)
    {
        (int index, int within) = Math.DivRem(district - 1, DistrictsPerPage);
        if (district == 0 || length is <= 0 or > BlobClasses.MaxCell || _districts.Get((uint)index) is not (> 0 and var lists))
            return default;
        return new PageNumber(FreeListHead(ListAt(lists, within, BlobClasses.Of(length))));
    }

    private static uint TagOf(int district, int sizeClass) => (uint)(district << ClassBits) | (uint)sizeClass;

    private static int DistrictOfTag(uint tag) => (int)(tag >> ClassBits);

    /// <summary>
    /// Returns where the head of a free list is stored, allocating that page if necessary. There is one list of pages with free
    /// cells for each district (group of pages) and size class.
    /// </summary>
    private PageHeader FreeListOf(uint classes, int district, int sizeClass)
    {
        if (district == 0)
            return ListAt(classes, 0, sizeClass);
        (int index, int within) = Math.DivRem(district - 1, DistrictsPerPage);
        uint page = _districts.Get((uint)index);
        if (page == 0)
        {
            while (_districts.Length <= index)
                _districts.Push(0);
            page = _pages.Allocate().Value;
            _districts.Set((uint)index, page);
        }

        return ListAt(page, within, sizeClass);
    }

    private PageHeader ListAt(uint page, int within, int sizeClass) =>
        new(_pages, new PageNumber(page), (within * DistrictBytes) + (sizeClass * sizeof(uint)), sizeof(uint));

    /// <summary>
    /// Returns whether more than a third of the cells for blobs of this size class are free. If so, districts (groups of pages
    /// for blobs that are used together) share their free cells. Without sharing, the state would grow without bound if most jobs
    /// are removed or rescheduled before they are due.
    /// </summary>
    private bool IsSparse(uint classes, int sizeClass)
    {
        using PageHandle page = _pages.Pin(new PageNumber(classes), PageIntent.Read);
        long pageCount = page.Read.GetInt64(CountsOf(sizeClass));
        long free = page.Read.GetInt64(CountsOf(sizeClass) + sizeof(long));
        return pageCount >= MinSparsePages && free > pageCount * BlobClasses.Layout(sizeClass).Cells / SparseShare;
    }

    /// <summary>
    /// Returns a page with free cells from another district (a group of pages for blobs that are used together), or 0 if there is
    /// none. It prefers the districts numbered just below the given one, but searches in an order that needs few page reads.
    /// </summary>
    private uint FindFreePageNearby(uint classes, int district, int sizeClass)
    {
        uint groups = _districts.Length;
        (int own, int first) = Math.DivRem(Math.Max(district - 1, 0), DistrictsPerPage);
        for (uint i = 0; i < groups; i++)
        {
            uint lists = _districts.Get(((uint)own + groups - i) % groups);
            if (lists == 0)
                continue;
            using PageHandle page = _pages.Pin(new PageNumber(lists), PageIntent.Read);
            for (int before = 0; before < DistrictsPerPage; before++)
            {
                int within = (first + DistrictsPerPage - before) % DistrictsPerPage;
                uint freePage = page.Read.GetUInt32((within * DistrictBytes) + (sizeClass * sizeof(uint)));
                if (freePage != 0)
                    return freePage;
            }
        }

        return FreeListHead(ListAt(classes, 0, sizeClass));
    }

    private void UpdateClassCounts(uint classes, int sizeClass, int pages, int cells)
    {
        using PageHandle page = _pages.Pin(new PageNumber(classes), PageIntent.Write);
        Span<byte> counts = page.Write.Slice(CountsOf(sizeClass), 2 * sizeof(long));
        counts.SetInt64(0, counts.GetInt64(0) + pages);
        counts.SetInt64(sizeof(long), counts.GetInt64(sizeof(long)) + cells);
    }

    private static int CountsOf(int sizeClass) => DistrictBytes + (sizeClass * 2 * sizeof(long));

    private void FreeDistricts()
    {
        uint length = _districts.Length;
        for (uint i = 0; i < length; i++)
        {
            if (_districts.Get(i) is not 0 and var page)
                _pages.Free(new PageNumber(page));
        }

        if (length > 0)
            _districts.Clear();
    }
}
