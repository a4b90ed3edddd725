using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Structures;

/// <summary>
/// An ordered set of <see cref="TreeEntry"/> values, stored as a B+tree with linked siblings and 19 bytes per leaf entry (after
/// Comer, "The Ubiquitous B-Tree", 1979). As in a B*-tree, a full node first shifts entries to a sibling and splits only if that
/// is full too. Appending to the rightmost node starts an empty node instead, so that ascending insertions fill their pages.
/// </summary>
/// <remarks>
/// An operation reads one page per level and changes at most three of them, usually one. The first leaf keeps its page while the
/// tree has entries, so <see cref="TryFirst"/> reads two pages at any height. Not thread-safe.
/// </remarks>
/// <param name="headerPage">The page that holds the header.</param>
/// <param name="headerOffset">The header's offset in that page.</param>
public sealed partial class OrderedTree(PageStore pages, PageNumber headerPage, int headerOffset)
{
    /// <summary>The size of the header in bytes. An all-zero header is an empty tree.</summary>
    public const int HeaderSize = 24;

    private const int CountField = 0;
    private const int RootField = 8;
    private const int FirstField = 12;
    private const int HeightField = 16;

    // This height cannot be exceeded: all but one inner node per level have at least 77 children, so 12 levels would need more
    // pages than there are page numbers.
    private const int MaxHeight = 12;

    private readonly PageHeader _header = new(pages, headerPage, headerOffset, HeaderSize);
    private TreeHints _hints;

    private struct Step
    {
        public uint Page;
        public int Index;
    }

    public long Count => _header.GetInt64(CountField);

    internal PageStore Pages => _header.Pages;

    /// <summary>Adds the entry. Returns false if it already exists.</summary>
    public bool Insert(in TreeEntry entry)
    {
        TreeKey key = TreeKey.From(entry);
        Span<Step> path = stackalloc Step[MaxHeight];
        uint page = Descend(key, path, out int depth);
        if (page == 0)
        {
            CreateRoot(key);
            return true;
        }

        int index;
        bool full;
        using (PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Write))
        {
            TreeNode leaf = new(handle);
            index = leaf.CountBelow(key, ref _hints);
            if (index < leaf.Count && leaf.Key(index).IsSameAs(key))
                return false;
            full = leaf.IsFull;
            if (!full)
                leaf.Insert(index, key, 0);
        }

        if (full)
            InsertIntoFull(path[..depth], page, index, key);
        _header.AddToInt64(CountField, 1);
        return true;
    }

    /// <summary>
    /// Adds new entries, which must be in ascending order. Entries that end up adjacent in a leaf are inserted in one step.
    /// </summary>
    public void InsertAll(ReadOnlySpan<TreeEntry> entries)
    {
        while (!entries.IsEmpty)
        {
            int added = entries.Length > 1 ? InsertRun(entries) : 0;
            if (added == 0)
            {
                // Fall back to a single insertion, which can split or rebalance a full leaf.
                Invariant.That(Insert(entries[0]), "an entry is inserted only once");
                added = 1;
            }

            entries = entries[added..];
        }
    }

    /// <summary>
    /// Inserts as many of the first entries as belong at the same position in one leaf and fit into that leaf. Returns the number
    /// inserted.
    /// </summary>
    private int InsertRun(ReadOnlySpan<TreeEntry> entries)
    {
        TreeKey first = TreeKey.From(entries[0]);
        uint page = FindLeaf(first, out TreeKey? end);
        if (page == 0)
            return 0;
        int added = 0;
        using (PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Write))
        {
            TreeNode leaf = new(handle);
            int index = leaf.CountBelow(first, ref _hints);
            if (index < leaf.Count)
            {
                end = leaf.Key(index);
                Invariant.That(!first.IsSameAs(end.Value), "an entry is inserted only once");
            }

            int maxCount = Math.Min(entries.Length, leaf.Capacity - leaf.Count);
            // Take the entries that fit in this leaf and are in strictly ascending order. A duplicate stops the loop, and the
            // next call detects it.
            while (
                added < maxCount
                && (end is null || TreeKey.From(entries[added]).IsLessThan(end.Value))
                && (added == 0 || entries[added - 1].IsBefore(entries[added]))
            )
                added++;
            leaf.InsertAll(index, entries[..added]);
        }

        _header.AddToInt64(CountField, added);
        return added;
    }

    /// <summary>Removes the entry. Returns false if it does not exist.</summary>
    public bool Remove(in TreeEntry entry) => RemoveRun(new ReadOnlySpan<TreeEntry>(in entry)) == 1;

    /// <summary>
    /// Removes existing entries, which must be in ascending order. Entries that are adjacent in a leaf are removed in one step.
    /// </summary>
    public void RemoveAll(ReadOnlySpan<TreeEntry> entries)
    {
        while (!entries.IsEmpty)
        {
            int removed = RemoveRun(entries);
            Invariant.That(removed > 0, "an entry that is removed exists in the tree");
            entries = entries[removed..];
        }
    }

    /// <summary>
    /// Removes as many of the first <c>entries</c> as are stored next to each other in one leaf, and returns how many were
    /// removed.
    /// </summary>
    private int RemoveRun(ReadOnlySpan<TreeEntry> entries)
    {
        TreeKey first = TreeKey.From(entries[0]);
        Span<Step> path = stackalloc Step[MaxHeight];
        uint page = Descend(first, path, out int depth);
        if (page == 0)
            return 0;
        int index;
        int count = 0;
        using (PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Read))
        {
            TreeNode leaf = new(handle);
            index = leaf.CountBelow(first, ref _hints);
            int maxCount = Math.Min(entries.Length, leaf.Count - index);
            while (count < maxCount && leaf.Key(index + count).IsSameAs(TreeKey.From(entries[count])))
                count++;
        }

        if (count > 0)
            RemoveFromLeaf(path[..depth], page, index, count);
        return count;
    }

    /// <summary>
    /// Removes the entries in the range from <paramref name="from"/> (inclusive) to <paramref name="end"/> (exclusive), copies
    /// them to <paramref name="into"/> and returns their number. Stops at the end of one leaf or when <paramref name="into"/> is
    /// full.
    /// </summary>
    public int TakeRun(in TreeEntry from, in TreeEntry end, Span<TreeEntry> into)
    {
        TreeKey first = TreeKey.From(from);
        TreeKey bound = TreeKey.From(end);
        Span<Step> path = stackalloc Step[MaxHeight];
        uint page = Descend(first, path, out int depth);
        if (page == 0)
            return 0;
        int index;
        int count = 0;
        using (PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Read))
        {
            TreeNode leaf = new(handle);
            index = leaf.CountBelow(first, ref _hints);
            for (; count < into.Length && index + count < leaf.Count && leaf.Key(index + count).IsLessThan(bound); count++)
                into[count] = leaf.Key(index + count).ToEntry();
        }

        if (count > 0)
            RemoveFromLeaf(path[..depth], page, index, count);
        return count;
    }

    /// <summary>Finds the smallest entry. Returns false if the tree is empty.</summary>
    public bool TryFirst(out TreeEntry entry) => TryFirstOf(_header.GetUInt32(FirstField), out entry);

    /// <summary>
    /// Finds the smallest entry greater than <paramref name="after"/>, which need not exist. Returns false if there is none.
    /// </summary>
    public bool TryNext(in TreeEntry after, out TreeEntry entry)
    {
        TreeKey key = TreeKey.From(after);
        uint page = Find(key);
        if (page == 0)
            return TryFirstOf(0, out entry);
        uint next;
        using (PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Read))
        {
            TreeNode leaf = new(handle);
            int index = leaf.CountThrough(key, ref _hints);
            if (index < leaf.Count)
            {
                entry = leaf.Key(index).ToEntry();
                return true;
            }

            next = leaf.Next;
        }

        return TryFirstOf(next, out entry);
    }

    /// <summary>
    /// Copies the smallest entries greater than <paramref name="after"/>, as many as fit, and returns their number.
    /// </summary>
    public int CopyAfter(in TreeEntry after, Span<TreeEntry> into)
    {
        TreeKey key = TreeKey.From(after);
        int copied = 0;
        for (uint page = Find(key); page != 0 && copied < into.Length; )
        {
            using PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Read);
            TreeNode leaf = new(handle);
            for (int i = leaf.CountThrough(key, ref _hints); i < leaf.Count && copied < into.Length; i++)
                into[copied++] = leaf.Key(i).ToEntry();
            page = leaf.Next;
        }

        return copied;
    }

    /// <summary>Finds the largest entry through <paramref name="major"/>. Returns false if there is none.</summary>
    public bool TryLastThrough(long major, out TreeEntry entry)
    {
        TreeKey above = TreeKey.From(new TreeEntry(Math.Min(major, TreeEntry.MaxMajor), TreeEntry.MaxMinor, TreeEntry.MaxValue));
        entry = default;
        uint root = Root(out int height);
        return root != 0 && TryLastThrough(above, root, height - 1, out entry);
    }

    private bool TryLastThrough(in TreeKey key, uint page, int level, out TreeEntry entry)
    {
        uint child;
        uint previousChild;
        using (PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Read))
        {
            TreeNode node = new(handle);
            int last = node.CountThrough(key, ref _hints) - 1;
            if (level == 0)
            {
                entry = last < 0 ? default : node.Key(last).ToEntry();
                return last >= 0;
            }

            (child, previousChild) = (node.Child(last), last > 0 ? node.Child(last - 1) : 0);
        }

        // A separator outlives the entry that it was copied from, so all entries of the child may be above the key.
        return TryLastThrough(key, child, level - 1, out entry)
            || (previousChild != 0 && TryLastThrough(key, previousChild, level - 1, out entry));
    }

    /// <summary>
    /// Copies the smallest entries through <paramref name="major"/>, as many as fit, and returns their number.
    /// </summary>
    public int CopyThrough(long major, Span<TreeEntry> into)
    {
        uint page = _header.GetUInt32(FirstField);
        int copied = 0;
        while (page != 0 && copied < into.Length)
        {
            using PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Read);
            TreeNode leaf = new(handle);
            int count = Math.Min(leaf.Count, into.Length - copied);
            for (int i = 0; i < count; i++)
            {
                TreeEntry entry = leaf.Key(i).ToEntry();
                if (entry.Major > major)
                    return copied;
                into[copied++] = entry;
            }

            page = leaf.Next;
        }

        return copied;
    }

    /// <summary>
    /// Returns the leaf in which an entry with this major key belongs, or the default value if the tree is empty. Reads only the
    /// leaf's ancestors.
    /// </summary>
    public PageNumber PageOf(long major) =>
        new(Find(TreeKey.From(new TreeEntry(Math.Min(major, TreeEntry.MaxMajor), TreeEntry.MaxMinor, TreeEntry.MaxValue))));

    /// <summary>
    /// Finds the exclusive upper bound of the leaf in which <paramref name="entry"/> belongs, without reading that leaf. The
    /// entry need not exist. Returns false for the last leaf.
    /// </summary>
    public bool TryEndOfLeaf(in TreeEntry entry, out TreeEntry end)
    {
        FindLeaf(TreeKey.From(entry), out TreeKey? next);
        end = next?.ToEntry() ?? default;
        return next is not null;
    }

    /// <summary>
    /// Counts the entries through <paramref name="major"/>, stopping at <paramref name="max"/>. Reads one page per 200
    /// or so entries.
    /// </summary>
    public int CountThrough(long major, int max)
    {
        uint page = _header.GetUInt32(FirstField);
        TreeKey above = TreeKey.From(new TreeEntry(Math.Min(major, TreeEntry.MaxMajor), TreeEntry.MaxMinor, TreeEntry.MaxValue));
        int counted = 0;
        while (page != 0 && counted < max)
        {
            using PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Read);
            TreeNode leaf = new(handle);
            int here = leaf.CountThrough(above, ref _hints);
            counted += here;
            page = here < leaf.Count ? 0 : leaf.Next;
        }

        return Math.Min(counted, max);
    }

    /// <summary>
    /// Counts the entries from <paramref name="from"/> up to but excluding <paramref name="end"/>, stopping at
    /// <paramref name="max"/>. Reads one page per 200 or so entries.
    /// </summary>
    public int CountBetween(in TreeEntry from, in TreeEntry end, int max)
    {
        TreeKey first = TreeKey.From(from);
        TreeKey bound = TreeKey.From(end);
        uint page = Find(first);
        int counted = 0;
        while (page != 0 && counted < max)
        {
            using PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Read);
            TreeNode leaf = new(handle);
            int start = leaf.CountBelow(first, ref _hints);
            if (max - counted <= leaf.Count - start && leaf.Key(start + max - counted - 1).IsLessThan(bound))
                return max;
            int below = leaf.CountBelow(bound, ref _hints);
            counted += below - start;
            page = below < leaf.Count ? 0 : leaf.Next;
        }

        return Math.Min(counted, max);
    }

    private bool TryFirstOf(uint page, out TreeEntry entry)
    {
        entry = default;
        if (page == 0)
            return false;
        using PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Read);
        TreeNode leaf = new(handle);
        Invariant.That(leaf.Count > 0, "no leaf is empty");
        entry = leaf.Key(0).ToEntry();
        return true;
    }

    internal uint Root(out int height)
    {
        using PageHandle handle = _header.Pin(PageIntent.Read);
        ReadOnlySpan<byte> header = _header.Read(handle);
        height = (int)header.GetUInt32(HeightField);
        return header.GetUInt32(RootField);
    }

    private uint Find(in TreeKey key)
    {
        uint page = Root(out int height);
        for (int level = height - 1; level > 0; level--)
        {
            using PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Read);
            TreeNode node = new(handle);
            page = node.Child(node.CountThrough(key, ref _hints) - 1);
        }

        return page;
    }

    /// <summary>
    /// Returns the leaf in which the key belongs, or 0 if the tree is empty. <paramref name="end"/> is the leaf's exclusive upper
    /// bound, or null for the last leaf.
    /// </summary>
    private uint FindLeaf(in TreeKey key, out TreeKey? end)
    {
        end = null;
        uint page = Root(out int height);
        for (int level = height - 1; level > 0; level--)
        {
            using PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Read);
            TreeNode node = new(handle);
            int index = node.CountThrough(key, ref _hints) - 1;
            if (index + 1 < node.Count)
                end = node.Key(index + 1);
            page = node.Child(index);
        }

        return page;
    }

    /// <summary>
    /// Returns the leaf in which the key belongs, or 0 if the tree is empty. <paramref name="path"/> receives the ancestors, root
    /// first, each with the index of the child that was followed.
    /// </summary>
    private uint Descend(in TreeKey key, Span<Step> path, out int depth)
    {
        uint page = Root(out int height);
        depth = Math.Max(height - 1, 0);
        for (int i = 0; i < depth; i++)
        {
            using PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Read);
            TreeNode node = new(handle);
            int index = node.CountThrough(key, ref _hints) - 1;
            path[i] = new Step { Page = page, Index = index };
            page = node.Child(index);
        }

        return page;
    }

    private void CreateRoot(in TreeKey key)
    {
        PageNumber root = Pages.Allocate();
        using (PageHandle handle = Pages.Pin(root, PageIntent.Write))
            TreeNode.Create(handle, 0).Insert(0, key, 0);
        using PageHandle top = _header.Pin(PageIntent.Write);
        Span<byte> header = _header.Write(top);
        header.SetInt64(CountField, 1);
        header.SetUInt32(FirstField, root.Value);
        header.SetUInt32(RootField, root.Value);
        header.SetUInt32(HeightField, 1);
    }

    private void SetRoot(uint root, int height)
    {
        Invariant.That(height <= MaxHeight, "the tree's height does not exceed MaxHeight");
        using PageHandle handle = _header.Pin(PageIntent.Write);
        Span<byte> header = _header.Write(handle);
        header.SetUInt32(RootField, root);
        header.SetUInt32(HeightField, (uint)height);
        if (root == 0)
            header.SetUInt32(FirstField, 0);
    }
}
