using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Structures;

/// <summary>
/// A resizable array of 32-bit integers, stored as a radix tree with 1,024 children per page. It is the directory of
/// <see cref="RecordSlab"/> and <c>HashIndex</c>. A page is freed when its last element is popped.
/// </summary>
/// <remarks>
/// Reads use a lazily filled mirror of the leaf pages in managed memory (4 bytes for each page that the owner holds), so a lookup
/// needs no pin. The mirror is only a cache, but it requires that no other instance modifies the array. Not thread-safe.
/// </remarks>
internal sealed class PagedArray(PageStore pages, PageNumber headerPage, int headerOffset)
{
    /// <summary>The size of the header in bytes. An all-zero header is an empty array.</summary>
    public const int HeaderSize = 12;

    private const int Fanout = PageStore.PageSize / sizeof(uint);
    private const int FanoutBits = 10;
    private const int MaxHeight = 3;

    private const int RootField = 0;
    private const int LengthField = 4;
    private const int HeightField = 8;

    private readonly PageHeader _header = new(pages, headerPage, headerOffset, HeaderSize);
    private Chunk[] _chunks = [];

    private struct Chunk
    {
        public uint[]? Values;
        public uint Page;
    }

    public uint Length => _header.GetUInt32(LengthField);

    /// <summary>Returns the element, or 0 if the index is out of range.</summary>
    public uint Get(uint index)
    {
        uint chunk = index >> FanoutBits;
        Chunk[] chunks = _chunks;
        if (chunk < (uint)chunks.Length && chunks[chunk].Values is { } values)
            return values[index & (Fanout - 1)];
        return index < Length ? Load(chunk).Values![index & (Fanout - 1)] : 0;
    }

    public void Set(uint index, uint value)
    {
        ref Chunk chunk = ref Load(index >> FanoutBits);
        int position = (int)(index & (Fanout - 1));
        using PageHandle handle = pages.Pin(new PageNumber(chunk.Page), PageIntent.Write);
        handle.Bytes.SetUInt32(position * sizeof(uint), value);
        chunk.Values![position] = value;
    }

    /// <summary>Appends an element and returns its index.</summary>
    public uint Push(uint value)
    {
        (uint root, uint length, int height) = ReadHeader();
        if ((length & (Fanout - 1)) == 0)
            AddLeaf(ref root, length, ref height);
        WriteHeader(root, length + 1, height);
        Set(length, value);
        return length;
    }

    public void Pop()
    {
        (uint root, uint length, int height) = ReadHeader();
        Invariant.That(length > 0, "the array is not empty when an element is popped");
        length--;
        Set(length, 0);
        if ((length & (Fanout - 1)) == 0)
            RemoveLeaf(ref root, length, ref height);
        WriteHeader(root, length, height);
    }

    /// <summary>Frees all pages. The cost is proportional to the number of pages, each of which holds 1,024 elements.</summary>
    public void Clear()
    {
        (uint root, uint length, int height) = ReadHeader();
        uint chunks = (length + Fanout - 1) >> FanoutBits;
        for (uint chunk = chunks; chunk-- > 0; )
            RemoveLeaf(ref root, chunk << FanoutBits, ref height);
        WriteHeader(root, 0, height);
    }

    private static int LevelsAbove(uint chunk, int level) => (int)(chunk >> (FanoutBits * level)) & (Fanout - 1);

    private void AddLeaf(ref uint root, uint length, ref int height)
    {
        uint chunk = length >> FanoutBits;
        if (height == 0 || (ulong)length == 1UL << (FanoutBits * height))
        {
            Invariant.That(height < MaxHeight, "a paged array has at most 2^30 elements");
            PageNumber above = pages.Allocate();
            if (height > 0)
            {
                using PageHandle handle = pages.Pin(above, PageIntent.Write);
                handle.Bytes.SetUInt32(0, root);
            }

            root = above.Value;
            height++;
        }

        uint page = root;
        for (int level = height - 2; level >= 0; level--)
            page = ChildOrNew(page, LevelsAbove(chunk, level));
        Mirror(chunk, page, fresh: true);
    }

    private uint ChildOrNew(uint parent, int position)
    {
        using PageHandle handle = pages.Pin(new PageNumber(parent), PageIntent.Write);
        uint child = handle.Bytes.GetUInt32(position * sizeof(uint));
        if (child != 0)
            return child;
        child = pages.Allocate().Value;
        handle.Bytes.SetUInt32(position * sizeof(uint), child);
        return child;
    }

    /// <summary>
    /// Frees the last leaf, whose first element is <paramref name="first"/>, and any ancestors that existed only for it.
    /// </summary>
    private void RemoveLeaf(ref uint root, uint first, ref int height)
    {
        uint chunk = first >> FanoutBits;
        Unmirror(chunk);
        RemoveChild(root, chunk, height);
        if (chunk == 0)
        {
            root = 0;
            height = 0;
        }
        else if (height > 1 && (ulong)first == 1UL << (FanoutBits * (height - 1)))
        {
            PageNumber old = new(root);
            using (PageHandle handle = pages.Pin(old, PageIntent.Read))
                root = handle.Bytes.GetUInt32(0);
            pages.Free(old);
            height--;
        }
    }

    /// <summary>
    /// Frees a leaf page and every ancestor page in whose subtree it is the first leaf. Then clears the reference to the freed
    /// pages in the lowest remaining ancestor.
    /// </summary>
    private void RemoveChild(uint page, uint chunk, int height)
    {
        if (height > 1)
        {
            int level = height - 2;
            int position = LevelsAbove(chunk, level);
            uint child;
            using (PageHandle handle = pages.Pin(new PageNumber(page), PageIntent.Read))
                child = handle.Bytes.GetUInt32(position * sizeof(uint));
            RemoveChild(child, chunk, height - 1);
            bool childGone = (chunk & ((1u << (FanoutBits * level)) - 1)) == 0;
            if (childGone && position > 0)
            {
                using PageHandle handle = pages.Pin(new PageNumber(page), PageIntent.Write);
                handle.Bytes.SetUInt32(position * sizeof(uint), 0);
            }

            if (!childGone || position > 0)
                return;
        }

        pages.Free(new PageNumber(page));
    }

    private ref Chunk Load(uint chunk)
    {
        if (chunk < (uint)_chunks.Length && _chunks[chunk].Values is not null)
            return ref _chunks[chunk];
        (uint page, uint length, int height) = ReadHeader();
        Invariant.That(chunk << FanoutBits < length, "the chunk is within the array's length");
        for (int level = height - 2; level >= 0; level--)
        {
            using PageHandle handle = pages.Pin(new PageNumber(page), PageIntent.Read);
            page = handle.Bytes.GetUInt32(LevelsAbove(chunk, level) * sizeof(uint));
        }

        return ref Mirror(chunk, page, fresh: false);
    }

    private ref Chunk Mirror(uint chunk, uint page, bool fresh)
    {
        if (chunk >= (uint)_chunks.Length)
            Array.Resize(ref _chunks, Math.Max((int)chunk + 1, _chunks.Length * 2));
        ref Chunk mirror = ref _chunks[chunk];
        mirror.Values ??= new uint[Fanout];
        mirror.Page = page;
        if (!fresh)
        {
            using PageHandle handle = pages.Pin(new PageNumber(page), PageIntent.Read);
            for (int i = 0; i < Fanout; i++)
                mirror.Values[i] = handle.Bytes.GetUInt32(i * sizeof(uint));
        }

        return ref mirror;
    }

    private void Unmirror(uint chunk)
    {
        if (chunk >= (uint)_chunks.Length)
            return;
        // Keep and clear the array that caches the first leaf page, so that a length that alternates between zero and one does
        // not allocate each time.
        uint[]? kept = chunk == 0 ? _chunks[0].Values : null;
        kept?.AsSpan().Clear();
        _chunks[chunk] = new Chunk { Values = kept };
    }

    private (uint Root, uint Length, int Height) ReadHeader()
    {
        using PageHandle handle = _header.Pin(PageIntent.Read);
        ReadOnlySpan<byte> header = _header.Read(handle);
        return (header.GetUInt32(RootField), header.GetUInt32(LengthField), (int)header.GetUInt32(HeightField));
    }

    private void WriteHeader(uint root, uint length, int height)
    {
        using PageHandle handle = _header.Pin(PageIntent.Write);
        Span<byte> header = _header.Write(handle);
        header.SetUInt32(RootField, root);
        header.SetUInt32(LengthField, length);
        header.SetUInt32(HeightField, (uint)height);
    }
}
