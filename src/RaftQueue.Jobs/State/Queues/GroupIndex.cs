using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>A set of jobs of one queue, ordered by group and then by sequence.</summary>
internal sealed class GroupIndex(OrderedTree tree)
{
    /// <summary>The slot of the first job of any group, or 0 if the set is empty.</summary>
    public long First => tree.TryFirst(out TreeEntry first) ? first.Value : 0;

    public void Add(long group, ulong sequence, long slot) =>
        Invariant.That(tree.Insert(new TreeEntry(group, (long)sequence, slot)), "a job is indexed once for its group");

    public void Remove(long group, ulong sequence, long slot) =>
        Invariant.That(tree.Remove(new TreeEntry(group, (long)sequence, slot)), "a job that leaves its group's index is in it");

    /// <summary>Returns the group's job with the lowest sequence, or null if the group has none.</summary>
    public (ulong Sequence, long Slot)? FirstOf(long group) =>
        tree.Count > 0 && tree.TryNext(new TreeEntry(group, 0, 0), out TreeEntry first) && first.Major == group
            ? ((ulong)first.Minor, first.Value)
            : null;
}
