using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The jobs that one running operation has yet to process, in enqueue order. This temporary index avoids a permanent one, which
/// would cost space for every job. It also records jobs that must not be selected later, because they changed during the scan.
/// </summary>
internal sealed class JobSelection(PageStore pages, PageNumber headerPage)
{
    // Each entry's sequence field is the job's sequence number shifted left by one bit; the low bit is set if the operation must
    // process the job. The value is the job's slot.
    private readonly LsmTree _tree = new(pages, headerPage, 0);

    /// <summary>Finds the entry for a job. Returns false if there is none.</summary>
    public bool TryFind(ulong sequence, out Entry entry)
    {
        bool isFound = _tree.TryNext(new TreeEntry(0, (long)sequence << 1, 0), out TreeEntry key);
        entry = EntryOf(key);
        return isFound && entry.Sequence == sequence && !entry.IsEventSearch;
    }

    /// <summary>Finds the entry of the oldest job. Returns false if there is none.</summary>
    public bool TryFirst(out Entry entry)
    {
        bool isFound = _tree.TryFirst(out TreeEntry key);
        entry = EntryOf(key);
        return isFound;
    }

    /// <summary>
    /// Copies the sequences and slots of the oldest jobs, as many as fit but at most 256, and returns their number.
    /// </summary>
    public int CopyFirst(Span<TreeEntry> into)
    {
        int count = _tree.CopyThrough(0, into);
        foreach (ref TreeEntry key in into[..count])
            key = new TreeEntry(0, (long)EntryOf(key).Sequence, key.Value);
        return count;
    }

    /// <summary>
    /// Adds an entry for a job that does not have one yet. <paramref name="isLarge"/> indicates that the shard's state is large
    /// enough for merging the tree's recent insertions to pay off; see <see cref="LsmTree.Insert"/>.
    /// </summary>
    public void Add(in Entry entry, bool isLarge) => _tree.Insert(KeyOf(entry), isLarge);

    public void Remove(in Entry entry) => Invariant.That(_tree.Remove(KeyOf(entry)), "only an existing entry is removed");

    private static TreeEntry KeyOf(in Entry entry) =>
        new(entry.IsEventSearch ? 1 : 0, ((long)entry.Sequence << 1) | (entry.IsSelected ? 1L : 0L), entry.Slot);

    private static Entry EntryOf(in TreeEntry key) => new((ulong)key.Minor >> 1, key.Value, (key.Minor & 1) != 0, key.Major != 0);

    /// <summary>
    /// A job that a bulk operation's scan has recorded. <c>IsSelected</c> indicates whether the operation must process the job.
    /// </summary>
    /// <param name="IsEventSearch">Whether only the events of this job of a tree remain. Such entries come last.</param>
    public readonly record struct Entry(ulong Sequence, long Slot, bool IsSelected, bool IsEventSearch = false);
}
