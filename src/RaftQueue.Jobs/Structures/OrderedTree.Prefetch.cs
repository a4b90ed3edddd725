using RaftQueue.Pages;

namespace RaftQueue.Jobs.Structures;

// Reading leaves before they are needed. Nothing here changes a page.
public sealed partial class OrderedTree
{
    private const int MaxPrefetchedLeaves = 32;

    /// <summary>A change of a leaf can move entries to or from the next one, whose successor may then follow.</summary>
    private const int ImminentLeaves = 3;

    /// <summary>
    /// Returns the leaf in which an entry with this major key belongs, or the default value if the tree is empty. Reads only the
    /// leaf's ancestors.
    /// </summary>
    public PageNumber PageOf(long major) => new(Find(TreeKey.From(LastOf(major))));

    /// <summary>
    /// Like <see cref="PageOf"/>, for a small tree whose leaves are all needed soon. While that evicts nothing, as after a
    /// restart, a cold leaf is prefetched with its successors.
    /// </summary>
    public PageNumber WarmUpPageOf(long major)
    {
        PageNumber page = PageOf(major);
        if (Pages.HasUnusedMemory && Pages.IsCold(page))
            PrefetchFrom(LastOf(major));
        return page;
    }

    /// <summary>
    /// Prefetches the leaf in which <paramref name="entry"/> belongs and the following ones, for a caller that proceeds in
    /// ascending order. It reads nothing while the next few leaves are in memory.
    /// </summary>
    public void PrefetchFrom(in TreeEntry entry)
    {
        int maxLeaves = Math.Min(Pages.PrefetchDepth, MaxPrefetchedLeaves);
        Span<Step> path = stackalloc Step[MaxHeight];
        if (maxLeaves < 2 || Descend(TreeKey.From(entry), path, out int depth) == 0 || depth == 0)
            return;
        Span<PageNumber> leaves = stackalloc PageNumber[maxLeaves];
        Step above = path[depth - 1];
        using (PageHandle handle = Pages.Pin(new PageNumber(above.Page), PageIntent.Read))
        {
            TreeNode parent = new(handle);
            leaves = leaves[..Math.Min(maxLeaves, parent.Count - above.Index)];
            bool isAnyCold = false;
            for (int i = 0; i < leaves.Length; i++)
            {
                leaves[i] = new PageNumber(parent.Child(above.Index + i));
                isAnyCold |= Pages.IsCold(leaves[i]);
                if (i == ImminentLeaves - 1 && !isAnyCold)
                    return;
            }
        }

        Pages.Prefetch(leaves);
    }

    private static TreeEntry LastOf(long major) =>
        new(Math.Min(major, TreeEntry.MaxMajor), TreeEntry.MaxMinor, TreeEntry.MaxValue);
}
