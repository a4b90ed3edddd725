using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Structures;

// Splitting, redistributing and merging nodes. Both splits and merges keep the left page, so the first leaf never moves.
public sealed partial class OrderedTree
{
    /// <summary>
    /// Inserts into a full node, by shifting entries to a sibling or by splitting the node and continuing in its parent.
    /// </summary>
    private void InsertIntoFull(ReadOnlySpan<Step> path, uint page, int index, TreeKey key)
    {
        uint child = 0;
        for (int depth = path.Length; ; depth--)
        {
            bool appends = IsAppend(page, index);
            if (depth > 0 && !appends && TryShiftToSibling(path[depth - 1], key, child))
                return;
            PageNumber right = Split(page, index, key, child, appends, out TreeKey bound);
            if (depth == 0)
            {
                AddRoot(page, bound, right.Value);
                return;
            }

            Step above = path[depth - 1];
            using (PageHandle handle = Pages.Pin(new PageNumber(above.Page), PageIntent.Write))
            {
                TreeNode parent = new(handle);
                if (!parent.IsFull)
                {
                    parent.Insert(above.Index + 1, bound, right.Value);
                    return;
                }
            }

            page = above.Page;
            index = above.Index + 1;
            key = bound;
            child = right.Value;
        }
    }

    private bool IsAppend(uint page, int index)
    {
        using PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Read);
        TreeNode node = new(handle);
        return node.Next == 0 && index == node.Count;
    }

    private bool TryShiftToSibling(Step above, in TreeKey key, uint child)
    {
        using PageHandle handle = Pages.Pin(new PageNumber(above.Page), PageIntent.Write);
        TreeNode parent = new(handle);
        if (above.Index + 1 < parent.Count && HasSpace(parent.Child(above.Index + 1)))
            InsertIntoPair(parent, above.Index, key, child);
        else if (above.Index > 0 && HasSpace(parent.Child(above.Index - 1)))
            InsertIntoPair(parent, above.Index - 1, key, child);
        else
            return false;
        return true;
    }

    private bool HasSpace(uint page)
    {
        using PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Read);
        TreeNode node = new(handle);
        return node.Count <= node.ShiftLimit;
    }

    /// <summary>Balances two siblings, one of which is full, and inserts the entry into the one where it then belongs.</summary>
    private void InsertIntoPair(TreeNode parent, int leftIndex, in TreeKey key, uint child)
    {
        using PageHandle leftPage = Pages.Pin(new PageNumber(parent.Child(leftIndex)), PageIntent.Write);
        using PageHandle rightPage = Pages.Pin(new PageNumber(parent.Child(leftIndex + 1)), PageIntent.Write);
        TreeNode left = new(leftPage);
        TreeNode right = new(rightPage);
        left.Balance(right);
        TreeKey bound = right.Key(0);
        parent.SetKey(leftIndex + 1, bound);
        TreeNode target = key.IsLessThan(bound) ? left : right;
        target.Insert(target.CountBelow(key, ref _hints), key, child);
    }

    /// <summary>
    /// Moves half of a full tree node's entries to a new right sibling. If the new key is being appended at the end, as few
    /// entries as possible are moved instead, so that the old node stays full.
    /// </summary>
    private PageNumber Split(uint page, int index, in TreeKey key, uint child, bool appends, out TreeKey bound)
    {
        PageNumber fresh = Pages.Allocate();
        using PageHandle leftPage = Pages.Pin(new PageNumber(page), PageIntent.Write);
        using PageHandle rightPage = Pages.Pin(fresh, PageIntent.Write);
        TreeNode left = new(leftPage);
        TreeNode right = TreeNode.Create(rightPage, left.Level);
        right.SetNext(left.Next);
        left.SetNext(fresh.Value);
        int moved = left.Count / 2;
        // When a node is split to append at the end, no existing entry moves to a new leaf. One entry moves to a new inner node,
        // which needs at least two children so that every child has a sibling to merge with.
        if (appends)
            moved = left.IsLeaf ? 0 : 1;
        left.MoveRight(right, moved);
        int kept = left.Count;
        if (index > kept || appends)
            right.Insert(index - kept, key, child);
        else
            left.Insert(index, key, child);
        bound = right.Key(0);
        return fresh;
    }

    private void AddRoot(uint left, in TreeKey bound, uint right)
    {
        int height;
        PageNumber root = Pages.Allocate();
        using (PageHandle handle = Pages.Pin(root, PageIntent.Write))
        {
            Root(out height);
            TreeNode node = TreeNode.Create(handle, height);
            node.Insert(0, default, left);
            node.Insert(1, bound, right);
        }

        SetRoot(root.Value, height + 1);
    }

    private void RemoveFromLeaf(ReadOnlySpan<Step> path, uint page, int index, int entries)
    {
        bool isUnderfull;
        bool empty;
        using (PageHandle handle = Pages.Pin(new PageNumber(page), PageIntent.Write))
        {
            TreeNode leaf = new(handle);
            leaf.Remove(index, entries);
            isUnderfull = leaf.Count < leaf.Minimum;
            empty = leaf.Count == 0;
        }

        _header.AddToInt64(CountField, -entries);
        if (path.Length > 0)
        {
            if (isUnderfull)
                FixUnderflow(path);
        }
        else if (empty)
        {
            Pages.Free(new PageNumber(page));
            SetRoot(0, 0);
        }
    }

    /// <summary>Merges or rebalances the underfull node at the end of the path, and then its ancestors as needed.</summary>
    private void FixUnderflow(ReadOnlySpan<Step> path)
    {
        for (int depth = path.Length - 1; depth >= 0; depth--)
        {
            Step above = path[depth];
            uint emptiedPage;
            bool isParentUnderfull;
            uint onlyChild = 0;
            using (PageHandle handle = Pages.Pin(new PageNumber(above.Page), PageIntent.Write))
            {
                TreeNode parent = new(handle);
                int leftIndex = above.Index + 1 < parent.Count ? above.Index : above.Index - 1;
                Invariant.That(leftIndex >= 0, "every child node has a sibling");
                emptiedPage = MergeOrBalance(parent, leftIndex);
                isParentUnderfull = parent.Count < parent.Minimum;
                if (parent.Count == 1)
                    onlyChild = parent.Child(0);
            }

            if (emptiedPage == 0)
                return;
            Pages.Free(new PageNumber(emptiedPage));
            if (depth == 0 && onlyChild != 0)
            {
                Root(out int height);
                SetRoot(onlyChild, height - 1);
                Pages.Free(new PageNumber(above.Page));
            }

            if (!isParentUnderfull)
                return;
        }
    }

    /// <summary>
    /// Merges or balances two siblings. Returns the right page if it was merged into the left one, otherwise 0.
    /// </summary>
    private uint MergeOrBalance(TreeNode parent, int leftIndex)
    {
        uint emptiedPage = parent.Child(leftIndex + 1);
        using PageHandle leftPage = Pages.Pin(new PageNumber(parent.Child(leftIndex)), PageIntent.Write);
        using PageHandle rightPage = Pages.Pin(new PageNumber(emptiedPage), PageIntent.Write);
        TreeNode left = new(leftPage);
        TreeNode right = new(rightPage);
        if (left.Count + right.Count > left.MergeLimit)
        {
            left.Balance(right);
            parent.SetKey(leftIndex + 1, right.Key(0));
            return 0;
        }

        left.MoveLeft(right, right.Count);
        left.SetNext(right.Next);
        parent.Remove(leftIndex + 1, 1);
        return emptiedPage;
    }
}
