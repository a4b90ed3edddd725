using System.Buffers.Binary;
using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;

namespace RaftQueue.Jobs.Tests.Structures;

/// <summary>
/// Parses the pages of a tree according to the documented layout, independently of the code that writes them, and checks every
/// node.
/// </summary>
internal sealed class TreeValidator
{
    private const int LeafCapacity = 215;
    private const int InnerCapacity = 177;

    private readonly PageStore _pages;
    private readonly List<TreeEntry> _entries = [];
    private readonly Dictionary<int, List<(uint Page, uint Next)>> _levels = [];
    private int _nodes;

    private TreeValidator(PageStore pages) => _pages = pages;

    /// <summary>
    /// Returns every entry in order. Fails if the tree is malformed or the store holds pages that do not belong to the tree.
    /// </summary>
    public static List<TreeEntry> Validate(PageStore pages)
    {
        var validator = new TreeValidator(pages);
        ReadOnlySpan<byte> header = TestPages.Copy(pages, 1).AsSpan(TestPages.HeaderOffset, OrderedTree.HeaderSize);
        long count = BinaryPrimitives.ReadInt64LittleEndian(header);
        uint root = BinaryPrimitives.ReadUInt32LittleEndian(header[8..]);
        uint first = BinaryPrimitives.ReadUInt32LittleEndian(header[12..]);
        int height = BinaryPrimitives.ReadInt32LittleEndian(header[16..]);
        if (root == 0)
        {
            Assert.Equal(0, count);
            Assert.Equal(0, height);
            Assert.Equal(0u, first);
        }
        else
        {
            validator.CheckNode(root, height - 1, isRoot: true, lower: null, upper: null);
            Assert.Equal(first, validator._levels[0][0].Page);
        }

        Assert.Equal(count, validator._entries.Count);
        Assert.Equal(pages.AllocatedPages, validator._nodes + 1);
        validator.CheckLinks();
        return validator._entries;
    }

    private void CheckLinks()
    {
        foreach (List<(uint Page, uint Next)> level in _levels.Values)
            for (int i = 0; i < level.Count; i++)
                Assert.Equal(i + 1 < level.Count ? level[i + 1].Page : 0, level[i].Next);
    }

    private void CheckNode(uint page, int level, bool isRoot, TreeEntry? lower, TreeEntry? upper)
    {
        _nodes++;
        byte[] bytes = TestPages.Copy(_pages, page);
        int count = BinaryPrimitives.ReadUInt16LittleEndian(bytes);
        uint next = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(4));
        Assert.Equal(level, bytes[2]);
        Assert.Equal(0, bytes[3]);
        int capacity = level == 0 ? LeafCapacity : InnerCapacity;
        int minCount = level == 0 ? 1 : 2;
        if (!isRoot && next != 0)
            minCount = capacity * 7 / 16;
        Assert.InRange(count, minCount, capacity);
        if (!_levels.TryGetValue(level, out List<(uint, uint)>? nodes))
            _levels[level] = nodes = [];
        nodes.Add((page, next));

        int stride = level == 0 ? 19 : 23;
        Assert.True(bytes.AsSpan(8 + count * stride).IndexOfAnyExcept((byte)0) < 0, "the unused tail of a node must be zeroed");
        TreeEntry? before = null;
        for (int i = 0; i < count; i++)
        {
            ReadOnlySpan<byte> entry = bytes.AsSpan(8 + i * stride, stride);
            TreeEntry key = Decode(entry);
            Assert.True(before is null || Less(before.Value, key), "the keys of a node must ascend");
            Assert.True(lower is null || !Less(key, lower.Value), "no key may be below its subtree's lower bound");
            Assert.True(upper is null || Less(key, upper.Value), "every key must be below the next subtree's lower bound");
            before = key;
            if (level == 0)
            {
                _entries.Add(key);
                continue;
            }

            if (i == 0)
                Assert.Equal(lower ?? default, key);
            TreeEntry? end = i + 1 < count ? Decode(bytes.AsSpan(8 + (i + 1) * stride, stride)) : upper;
            CheckNode(BinaryPrimitives.ReadUInt32LittleEndian(entry[19..]), level - 1, isRoot: false, i == 0 ? lower : key, end);
        }
    }

    private static TreeEntry Decode(ReadOnlySpan<byte> bytes)
    {
        UInt128 number =
            ((UInt128)BinaryPrimitives.ReadUInt64LittleEndian(bytes) << 64) | BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]);
        long low = bytes[16] | ((long)bytes[17] << 8) | ((long)bytes[18] << 16);
        return new TreeEntry(
            (long)(number >> 80),
            (long)(number >> 24) & TreeEntry.MaxMinor,
            ((long)(number & 0xFFFFFF) << 24) | low
        );
    }

    private static bool Less(TreeEntry left, TreeEntry right) => TreeOrder.Compare(left, right) < 0;
}
