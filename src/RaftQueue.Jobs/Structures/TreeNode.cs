using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Structures;

/// <summary>
/// A page of an <see cref="OrderedTree"/>. Layout: entry count (2 bytes), level (1 byte, 0 for a leaf), a zero byte, the next
/// page of the same level (4 bytes, 0 for the last), the packed entries, and zero padding. An entry is a 19-byte key (8, 8 and 3
/// bytes); in an inner node it is followed by the child page (4 bytes), for whose keys it is the lower bound. The very first key
/// of an inner level is zero, which means unbounded.
/// </summary>
/// <remarks>A node is a view of a pinned page and must not outlive the pin. Modifying it requires a write pin.</remarks>
internal readonly ref struct TreeNode
{
    public const int LeafCapacity = (PageStore.PageSize - HeaderBytes) / KeyBytes;
    public const int InnerCapacity = (PageStore.PageSize - HeaderBytes) / InnerBytes;

    private const int HeaderBytes = 8;
    private const int KeyBytes = 19;
    private const int InnerBytes = KeyBytes + sizeof(uint);

    private const int CountField = 0;
    private const int LevelField = 2;
    private const int NextField = 4;

    private readonly Span<byte> _bytes;
    private readonly int _stride;

    public TreeNode(PageHandle page)
    {
        _bytes = page.Bytes;
        _stride = _bytes[LevelField] == 0 ? KeyBytes : InnerBytes;
    }

    public int Count => _bytes.GetUInt16(CountField);

    public int Level => _bytes[LevelField];

    public bool IsLeaf => _stride == KeyBytes;

    public uint Next => _bytes.GetUInt32(NextField);

    public int Capacity => IsLeaf ? LeafCapacity : InnerCapacity;

    public bool IsFull => Count == Capacity;

    /// <summary>
    /// The minimum number of entries in a node, below which it is merged or rebalanced with a sibling. The rightmost node of a
    /// level may have fewer.
    /// </summary>
    public int Minimum => Capacity * 7 / 16;

    /// <summary>Two siblings are merged if they have at most this many entries in total.</summary>
    public int MergeLimit => Capacity * 7 / 8;

    /// <summary>A full node may move entries to a sibling node only if the sibling has at most this many entries.</summary>
    public int ShiftLimit => Capacity - Capacity / 8;

    /// <summary>Initializes a zeroed page as a node of the given level.</summary>
    public static TreeNode Create(PageHandle page, int level)
    {
        page.Write[LevelField] = (byte)level;
        return new TreeNode(page);
    }

    public void SetNext(uint page) => _bytes.SetUInt32(NextField, page);

    public TreeKey Key(int index)
    {
        ReadOnlySpan<byte> entry = _bytes.Slice(Offset(index), KeyBytes);
        return new TreeKey(entry.GetUInt64(0), entry.GetUInt64(8), entry.GetUInt16(16) | ((uint)entry[18] << 16));
    }

    public uint Child(int index) => _bytes.GetUInt32(Offset(index) + KeyBytes);

    public void SetKey(int index, in TreeKey key)
    {
        Span<byte> entry = _bytes.Slice(Offset(index), KeyBytes);
        entry.SetUInt64(0, key.High);
        entry.SetUInt64(8, key.Middle);
        entry.SetUInt16(16, (ushort)key.Low);
        entry[18] = (byte)(key.Low >> 16);
    }

    /// <summary>
    /// Returns the number of keys less than <paramref name="key"/>. In an inner node, the first entry is treated as less than any
    /// key.
    /// </summary>
    /// <param name="hints">The results of the tree's last searches, which are tried first and updated.</param>
    public int CountBelow(in TreeKey key, ref TreeHints hints)
    {
        ref byte first = ref Entries(out int count);
        int low = IsLeaf ? 0 : 1;
        ref byte hint = ref hints[Level % TreeHints.Levels];
        if (
            hint >= low
            && hint <= count
            && (hint == count || !IsBelow(ref Unsafe.Add(ref first, hint * _stride), key))
            && (hint == low || IsBelow(ref Unsafe.Add(ref first, (hint - 1) * _stride), key))
        )
            return hint;
        int left = count - low;
        while (left > 0)
        {
            int half = left >> 1;
            ref byte middle = ref Unsafe.Add(ref first, (low + half) * _stride);
            // A search for a hash waits mostly for memory, so both candidates for the next comparison are requested now.
            Prefetch(ref Unsafe.Subtract(ref middle, ((half + 1) >> 1) * _stride));
            Prefetch(ref Unsafe.Add(ref middle, ((left - half + 1) >> 1) * _stride));
            if (IsBelow(ref middle, key))
            {
                low += half + 1;
                left -= half + 1;
            }
            else
            {
                left = half;
            }
        }

        hint = (byte)low;
        return low;
    }

    /// <summary>
    /// Returns the number of keys less than or equal to <paramref name="key"/>. In an inner node, the first entry is counted
    /// regardless of its key.
    /// </summary>
    public int CountThrough(in TreeKey key, ref TreeHints hints)
    {
        int below = CountBelow(key, ref hints);
        return below < Count && Key(below).IsSameAs(key) ? below + 1 : below;
    }

    public void Insert(int index, in TreeKey key, uint child)
    {
        int count = Count;
        Invariant.That(count < Capacity, "a tree node has space for the inserted entry");
        _bytes.Slice(Offset(index), (count - index) * _stride).CopyTo(_bytes[Offset(index + 1)..]);
        SetKey(index, key);
        if (!IsLeaf)
            _bytes.SetUInt32(Offset(index) + KeyBytes, child);
        _bytes.SetUInt16(CountField, (ushort)(count + 1));
    }

    /// <summary>Inserts consecutive entries into a leaf.</summary>
    public void InsertAll(int index, ReadOnlySpan<TreeEntry> entries)
    {
        int count = Count;
        Invariant.That(IsLeaf && count + entries.Length <= Capacity, "the node is a leaf with space for the inserted entries");
        _bytes[Offset(index)..Offset(count)].CopyTo(_bytes[Offset(index + entries.Length)..]);
        for (int i = 0; i < entries.Length; i++)
            SetKey(index + i, TreeKey.From(entries[i]));
        _bytes.SetUInt16(CountField, (ushort)(count + entries.Length));
    }

    public void Remove(int index, int entries)
    {
        int count = Count;
        _bytes[Offset(index + entries)..Offset(count)].CopyTo(_bytes[Offset(index)..]);
        _bytes[Offset(count - entries)..Offset(count)].Clear();
        _bytes.SetUInt16(CountField, (ushort)(count - entries));
    }

    /// <summary>Moves entries from the end of this node to the front of its right sibling.</summary>
    public void MoveRight(TreeNode right, int entries)
    {
        int count = Count;
        int other = right.Count;
        Invariant.That(other + entries <= Capacity, "a tree node has space for the moved entries");
        Span<byte> moved = _bytes[Offset(count - entries)..Offset(count)];
        right._bytes[HeaderBytes..Offset(other)].CopyTo(right._bytes[Offset(entries)..]);
        moved.CopyTo(right._bytes[HeaderBytes..]);
        moved.Clear();
        _bytes.SetUInt16(CountField, (ushort)(count - entries));
        right._bytes.SetUInt16(CountField, (ushort)(other + entries));
    }

    /// <summary>Moves entries from the front of the right sibling to the end of this node.</summary>
    public void MoveLeft(TreeNode right, int entries)
    {
        int count = Count;
        Invariant.That(count + entries <= Capacity, "a tree node has space for the moved entries");
        right._bytes[HeaderBytes..Offset(entries)].CopyTo(_bytes[Offset(count)..]);
        _bytes.SetUInt16(CountField, (ushort)(count + entries));
        right.Remove(0, entries);
    }

    /// <summary>Distributes the entries evenly between this node and its right sibling.</summary>
    public void Balance(TreeNode right)
    {
        int count = Count;
        int half = (count + right.Count) / 2;
        if (count > half)
            MoveRight(right, count - half);
        else
            MoveLeft(right, half - count);
    }

    private int Offset(int index) => HeaderBytes + index * _stride;

    // Returns a reference to the first entry for the binary search, which skips bounds checks. The entry count is therefore
    // validated against the page size here.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ref byte Entries(out int count)
    {
        count = Count;
        Invariant.That(count <= Capacity && _bytes.Length == PageStore.PageSize, "a tree node's entries fit in its page");
        return ref Unsafe.Add(ref MemoryMarshal.GetReference(_bytes), HeaderBytes);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool IsBelow(ref byte entry, in TreeKey key)
    {
        ulong high = ReadUInt64(ref entry);
        return high != key.High ? high < key.High : IsBelowSameHigh(ref entry, key);
    }

    private static bool IsBelowSameHigh(ref byte entry, in TreeKey key)
    {
        ulong middle = ReadUInt64(ref Unsafe.Add(ref entry, 8));
        if (middle != key.Middle)
            return middle < key.Middle;
        uint low = Unsafe.Add(ref entry, 16) | ((uint)Unsafe.Add(ref entry, 17) << 8) | ((uint)Unsafe.Add(ref entry, 18) << 16);
        return low < key.Low;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static unsafe void Prefetch(ref byte at)
    {
        if (Sse.IsSupported)
            Sse.Prefetch0(Unsafe.AsPointer(ref at));
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong ReadUInt64(ref byte at) => Unsafe.ReadUnaligned<ulong>(ref at);
}
