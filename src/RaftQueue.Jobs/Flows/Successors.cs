using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// Finds the jobs of this shard that have a given job, of any shard, as their parent or as a dependency. An entry belongs to the
/// successor and is removed with it, so a job does not grow with the number of its successors.
/// </summary>
/// <remarks>
/// The subscriptions of dependents cannot serve as this index, because they do not name the dependents in other shards. A list in
/// the predecessor would need messages from those shards, and a flow id would fail when one job joins two flows.
/// </remarks>
/// <param name="tree">
/// One entry per link: the predecessor's sequence number, its shard combined with the low bits of the successor's sequence
/// number, which keep the successors in enqueue order, and the successor's slot.
/// </param>
internal sealed class Successors(ShardState state, OrderedTree tree)
{
    private const int ShardShift = 40;
    private const ulong OrderMask = (1UL << ShardShift) - 1;

    /// <summary>Returns the position before the first successor of a job.</summary>
    public static TreeEntry Before(in JobId predecessor) => Entry(predecessor, sequence: 0, slot: 0);

    public void Add(in JobId predecessor, in JobId successor) =>
        tree.Insert(Entry(predecessor, successor.Sequence, successor.Slot));

    public bool Contains(in JobId predecessor, ulong successorSequence)
    {
        TreeEntry before = Entry(predecessor, successorSequence, slot: 0);
        return tree.TryNext(before, out TreeEntry next) && (next.Major, next.Minor) == (before.Major, before.Minor);
    }

    /// <summary>Removes the links from a job's parent and dependencies, whose records must still exist, to the job.</summary>
    public void Remove(long slot, in JobRecord job)
    {
        if (job.Rare.IsNone || tree.Count == 0)
            return;
        RareFields rare = state.Jobs.Rare(job);
        if (rare.Parent is { } parent)
            tree.Remove(Entry(parent, job.Sequence, slot));
        var stored = new StoredDependencies(rare.DependsOn);
        for (int i = 0; i < stored.Count; i++)
            tree.Remove(Entry(state.Dependencies[stored[i]].Job, job.Sequence, slot));
    }

    /// <summary>Advances a position to the next successor of the same job. Returns false if there is none.</summary>
    public bool TryNext(ref TreeEntry position, out JobId successor)
    {
        successor = default;
        if (
            !tree.TryNext(position, out TreeEntry next)
            || next.Major != position.Major
            || next.Minor >> ShardShift != position.Minor >> ShardShift
        )
            return false;
        position = next;
        successor = new JobId(state.Jobs.Load(next.Value).Sequence, state.Shard, next.Value);
        return true;
    }

    private static TreeEntry Entry(in JobId predecessor, ulong sequence, long slot) =>
        new(
            Dependencies.Key(predecessor.Sequence),
            ((long)predecessor.Shard.Value << ShardShift) | (long)(sequence & OrderMask),
            slot
        );
}
