using RaftQueue.Pages;

namespace RaftQueue.Jobs.Structures;

/// <summary>Reads the leaves of an <see cref="OrderedTree"/> before they are needed. Nothing here changes a page.</summary>
internal static class LeafPrefetching
{
    private const int MaxLeaves = 32;

    /// <summary>A change of a leaf can move entries to or from the next one, whose successor may then follow.</summary>
    private const int ImminentLeaves = 3;

    /// <summary>
    /// Prefetches the leaf in which <paramref name="entry"/> belongs and the following ones, for a caller that proceeds in
    /// ascending order. It reads nothing while the next few leaves are in memory.
    /// </summary>
    public static void PrefetchFrom(this OrderedTree tree, in TreeEntry entry)
    {
        int maxLeaves = Math.Min(tree.Pages.PrefetchDepth, MaxLeaves);
        if (maxLeaves < 2)
            return;
        Span<PageNumber> leaves = stackalloc PageNumber[maxLeaves];
        int count = 0;
        TreeKey key = TreeKey.From(entry);
        TreeHints hints = default;
        for (uint page = tree.Root(out int height); height > 1; height--)
        {
            using PageHandle handle = tree.Pages.Pin(new PageNumber(page), PageIntent.Read);
            TreeNode node = new(handle);
            int index = node.CountThrough(key, ref hints) - 1;
            page = node.Child(index);
            if (height == 2)
                count = CopyIfCold(tree.Pages, node, index, leaves);
        }

        tree.Pages.Prefetch(leaves[..count]);
    }

    private static int CopyIfCold(PageStore pages, TreeNode parent, int first, scoped Span<PageNumber> leaves)
    {
        int count = Math.Min(leaves.Length, parent.Count - first);
        bool isAnyCold = false;
        for (int i = 0; i < count; i++)
        {
            leaves[i] = new PageNumber(parent.Child(first + i));
            isAnyCold |= pages.IsCold(leaves[i]);
            if (i == ImminentLeaves - 1 && !isAnyCold)
                return 0;
        }

        return count;
    }
}
