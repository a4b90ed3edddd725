using System.Runtime.InteropServices;
using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// A node of the page table in its on-disk layout: 256 little-endian entries of slot (u32), CRC32C (u32) and hash (u64). The tree
/// always has three levels (root 2, middle 1, leaf 0), and a page's position is its number. A node's hash covers only its
/// children's hashes, so it depends only on page numbers and contents. A node is immutable once a checkpoint or a reader can see
/// it.
/// </summary>
internal sealed class TableNode(int level, byte[] bytes, TableNode?[] children)
{
    public const int FanOut = 256;
    public const int RootLevel = 2;

    private readonly TableNode?[] _children = children;

    /// <summary>The node's level. A leaf has level 0, and its children are pages.</summary>
    public int Level { get; } = level;

    public byte[] Bytes { get; } = bytes;

    public TableEntry this[int index] => Entries[index];

    private Span<TableEntry> Entries => MemoryMarshal.Cast<byte, TableEntry>(Bytes.AsSpan());

    public bool IsEmpty => Bytes.AsSpan().IndexOfAnyExcept((byte)0) < 0;

    public static TableNode Empty(int level) => FromBytes(level, new byte[PageStore.PageSize]);

    /// <summary>Creates a node that takes ownership of <paramref name="bytes"/>. Child nodes are attached later.</summary>
    public static TableNode FromBytes(int level, byte[] bytes)
    {
        Invariant.That(bytes.Length == PageStore.PageSize, "a table node is exactly one slot long");
        return new TableNode(level, bytes, level == 0 ? [] : new TableNode?[FanOut]);
    }

    public TableNode Clone() => new(Level, (byte[])Bytes.Clone(), (TableNode?[])_children.Clone());

    /// <summary>Returns the child node, or null if there is none or this node is a leaf.</summary>
    public TableNode? Child(int index) => Level == 0 ? null : _children[index];

    public void Set(int index, TableEntry entry, TableNode? child = null)
    {
        Entries[index] = entry;
        if (Level > 0)
            _children[index] = child;
    }

    /// <summary>Sets the in-memory child node for the entry at <paramref name="index"/>.</summary>
    public void Attach(int index, TableNode child) => _children[index] = child;

    /// <summary>Returns the next used entry at or after <paramref name="index"/>, or 256 if there is none.</summary>
    public int NextUsed(int index)
    {
        while (index < FanOut && this[index].IsEmpty)
            index++;
        return index;
    }

    /// <summary>Returns the hash of the children's hashes, which is comparable between files.</summary>
    public ulong Hash()
    {
        Span<ulong> hashes = stackalloc ulong[FanOut];
        for (int i = 0; i < FanOut; i++)
            hashes[i] = Entries[i].Hash;
        return PageHash.Of(hashes, (ulong)Level + 1);
    }

    public uint Crc() => Crc32C.Compute(Bytes);

    /// <summary>Enumerates the leaves under this root in page order, each with the first page number that it covers.</summary>
    public IEnumerable<(TableNode Leaf, uint FirstPage)> Leaves()
    {
        Invariant.That(Level == RootLevel, "leaves are listed from the root");
        for (int i = NextUsed(0); i < FanOut; i = NextUsed(i + 1))
        {
            TableNode middle = _children[i]!;
            for (int j = middle.NextUsed(0); j < FanOut; j = middle.NextUsed(j + 1))
            {
                yield return (middle._children[j]!, (uint)(((i * FanOut) + j) * FanOut));
            }
        }
    }
}
