using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Structures;

/// <summary>The header fields that a data structure stores at a fixed offset of a page.</summary>
internal readonly struct PageHeader
{
    private readonly PageNumber _page;
    private readonly int _offset;

    public PageHeader(PageStore pages, PageNumber page, int offset, int size)
    {
        Invariant.That(offset >= 0 && offset <= PageStore.PageSize - size, "a header fits in its page");
        Pages = pages;
        _page = page;
        _offset = offset;
    }

    public PageStore Pages { get; }

    /// <summary>
    /// Pins the page in order to access several fields together (see <see cref="Read"/> and <see cref="Write"/>).
    /// </summary>
    public PageHandle Pin(PageIntent intent) => Pages.Pin(_page, intent);

    public ReadOnlySpan<byte> Read(PageHandle page) => page.Read[_offset..];

    public Span<byte> Write(PageHandle page) => page.Write[_offset..];

    public uint GetUInt32(int field)
    {
        using PageHandle page = Pin(PageIntent.Read);
        return Read(page).GetUInt32(field);
    }

    public long GetInt64(int field)
    {
        using PageHandle page = Pin(PageIntent.Read);
        return Read(page).GetInt64(field);
    }

    public void SetUInt32(int field, uint value)
    {
        using PageHandle page = Pin(PageIntent.Write);
        Write(page).SetUInt32(field, value);
    }

    public void SetInt64(int field, long value)
    {
        using PageHandle page = Pin(PageIntent.Write);
        Write(page).SetInt64(field, value);
    }

    public long AddToInt64(int field, long delta)
    {
        using PageHandle page = Pin(PageIntent.Write);
        Span<byte> header = Write(page);
        long sum = header.GetInt64(field) + delta;
        header.SetInt64(field, sum);
        return sum;
    }
}
