using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Structures;

/// <summary>
/// An ordered set of <see cref="TreeEntry"/> values, stored in two trees. New entries go to a small tree and are merged into the
/// large one a leaf at a time (the rolling merge of O'Neil et al., "The Log-Structured Merge-Tree", 1996). Random insertions
/// therefore dirty only the few pages of the small tree, and each write to a page of the large tree covers many entries.
/// </summary>
/// <remarks>
/// An operation costs twice as much as in an <see cref="OrderedTree"/> and merges at most 128 entries. Not thread-safe.
/// </remarks>
/// <param name="headerPage">The page that holds the header.</param>
/// <param name="headerOffset">The header's offset in that page.</param>
public sealed class LsmTree(PageStore pages, PageNumber headerPage, int headerOffset)
{
    /// <summary>The size of the header in bytes. An all-zero header is an empty set.</summary>
    public const int HeaderSize = CursorField + (2 * sizeof(long));

    /// <summary>
    /// Entries start to be merged from the small tree of recent insertions into the large main tree when the small tree exceeds
    /// the large tree's size divided by this value.
    /// </summary>
    public const int RecentShare = 16;

    private const int CursorField = 2 * OrderedTree.HeaderSize;
    private const int MinRecent = 64;
    private const int MaxMoved = 128;
    private const int MaxCopied = PageStore.MaxPrefetchedPages;

    // The maximum number of entries that one insertion moves from the small tree of recent entries to the main tree while the
    // small tree is over twice its target size, as when merging has just been enabled. It is lower than `MaxMoved`, to limit the
    // cost of one insertion.
    private const int MaxMovedWhenBacklogged = 8;

    private readonly PageHeader _header = new(pages, headerPage, headerOffset, HeaderSize);
    private readonly OrderedTree _recent = new(pages, headerPage, headerOffset);
    private readonly OrderedTree _merged = new(pages, headerPage, headerOffset + OrderedTree.HeaderSize);

    public long Count => _recent.Count + _merged.Count;

    /// <summary>Adds an entry that is not in the set.</summary>
    /// <param name="mayMerge">
    /// Whether this call may move entries from the small tree of recent insertions to the large main tree. That does not pay off
    /// while the shard holds little data.
    /// </param>
    public void Insert(in TreeEntry entry, bool mayMerge)
    {
        Invariant.That(_recent.Insert(entry), "an entry is inserted only once");
        if (!mayMerge)
            return;
        long share = Math.Max(MinRecent, _merged.Count / RecentShare);
        if (_recent.Count > share)
            MergeNextLeaf(_recent.Count > 2 * share ? MaxMovedWhenBacklogged : MaxMoved);
    }

    /// <summary>Removes the entry. Returns false if it does not exist.</summary>
    public bool Remove(in TreeEntry entry)
    {
        // Fast path: the entry to remove is usually the smallest one, which has long since moved from the tree of recent inserts
        // to the main tree.
        if (_merged.TryFirst(out TreeEntry first) && first == entry)
            return _merged.Remove(entry);
        return _recent.Remove(entry) || _merged.Remove(entry);
    }

    /// <summary>Finds the smallest entry. Returns false if the set is empty.</summary>
    public bool TryFirst(out TreeEntry entry)
    {
        bool isRecent = _recent.TryFirst(out TreeEntry recent);
        return _merged.TryFirst(out entry) ? TakeSmaller(isRecent, recent, ref entry) : TakeOnly(isRecent, recent, out entry);
    }

    /// <summary>
    /// Finds the smallest entry greater than <paramref name="after"/>, which need not exist. Returns false if there is none.
    /// </summary>
    public bool TryNext(in TreeEntry after, out TreeEntry entry)
    {
        bool isRecent = _recent.TryNext(after, out TreeEntry recent);
        return _merged.TryNext(after, out entry)
            ? TakeSmaller(isRecent, recent, ref entry)
            : TakeOnly(isRecent, recent, out entry);
    }

    /// <summary>
    /// Copies the smallest entries through <paramref name="major"/>, as many as fit but at most 256, and returns their
    /// number.
    /// </summary>
    public int CopyThrough(long major, Span<TreeEntry> into)
    {
        into = into[..Math.Min(into.Length, MaxCopied)];
        // The buffer is on the stack, because every queue has two of these trees and a buffer for each would waste memory.
        Span<TreeEntry> merging = stackalloc TreeEntry[MaxCopied];
        ReadOnlySpan<TreeEntry> recent = merging[.._recent.CopyThrough(major, merging[..into.Length])];
        int merged = _merged.CopyThrough(major, into);
        int count = Math.Min(into.Length, recent.Length + merged);
        // Merge the two sorted lists in place in `into`. First count how many entries come from each tree, then fill `into` from
        // the end, so that no unread entry is overwritten.
        int fromRecent = 0;
        for (int fromMerged = 0; fromRecent + fromMerged < count; )
        {
            bool takesRecent =
                fromMerged == merged || (fromRecent < recent.Length && recent[fromRecent].IsBefore(into[fromMerged]));
            if (takesRecent)
                fromRecent++;
            else
                fromMerged++;
        }

        int left = count - fromRecent;
        for (int at = count - 1; fromRecent > 0; at--)
            into[at] = left > 0 && recent[fromRecent - 1].IsBefore(into[left - 1]) ? into[--left] : recent[--fromRecent];
        return count;
    }

    /// <summary>
    /// Counts the entries through <paramref name="major"/>, stopping at <paramref name="max"/>. Reads one page per 200
    /// or so entries.
    /// </summary>
    public int CountThrough(long major, int max)
    {
        int recent = _recent.CountThrough(major, max);
        return recent + _merged.CountThrough(major, max - recent);
    }

    /// <summary>
    /// Returns the page to which an entry with this major key would be added. New entries go to a small tree of recent
    /// insertions; if that tree is empty, returns the default value.
    /// </summary>
    public PageNumber PageOf(long major) => _recent.PageOf(major);

    /// <summary>
    /// Returns the page that would hold an entry with this major key once it has been merged into the large main tree, or the
    /// default value if that tree is empty.
    /// </summary>
    public PageNumber MergedPageOf(long major) => _merged.PageOf(major);

    /// <summary>Prefetches the leaves with the smallest entries, for a caller that removes those in order.</summary>
    public void PrefetchFirst()
    {
        _recent.PrefetchFrom(default);
        _merged.PrefetchFrom(default);
    }

    private TreeEntry MergeCursor
    {
        get => new(_header.GetInt64(CursorField), _header.GetInt64(CursorField + sizeof(long)), TreeEntry.MaxValue);
        set
        {
            _header.SetInt64(CursorField, value.Major);
            _header.SetInt64(CursorField + sizeof(long), value.Minor);
        }
    }

    /// <summary>
    /// Performs one merge step: moves the next entries from the small tree of recent insertions to the large main tree. It moves
    /// only entries that belong in the same leaf of the main tree.
    /// </summary>
    private void MergeNextLeaf(int maxEntries)
    {
        if (!_recent.TryNext(MergeCursor, out TreeEntry next) && !_recent.TryFirst(out next))
            return;
        _merged.PrefetchFrom(next);
        if (!_merged.TryEndOfLeaf(next, out TreeEntry end))
            end = new TreeEntry(TreeEntry.MaxMajor, TreeEntry.MaxMinor, TreeEntry.MaxValue);
        Span<TreeEntry> moving = stackalloc TreeEntry[MaxMoved];
        moving = moving[.._recent.TakeRun(next, end, moving[..maxEntries])];
        foreach (ref readonly TreeEntry entry in moving)
            Invariant.That(_merged.Insert(entry), "an entry is in only one of the two trees");
        MergeCursor = moving[^1];
    }

    private static bool TakeSmaller(bool isRecent, in TreeEntry recent, ref TreeEntry entry)
    {
        if (isRecent && recent.IsBefore(entry))
            entry = recent;
        return true;
    }

    private static bool TakeOnly(bool isRecent, in TreeEntry recent, out TreeEntry entry)
    {
        entry = recent;
        return isRecent;
    }
}
