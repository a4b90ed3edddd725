using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// A depth-first search for the jobs of a tree (see <see cref="TreeLinks"/>). It advances in short steps, each of which reads
/// one shard. Not thread-safe: one step must end before the next begins.
/// </summary>
public sealed class TreeWalk
{
    private const int LookupsPerStep = 512;

    private readonly Stack<JobId> _unvisited = [];

    // For each shard, the jobs whose events it has yet to find.
    private readonly Stack<(JobId Parent, TreeLinks.Cursor After)>[] _parents;

    public TreeWalk(JobId root, int shards)
    {
        _parents = [.. Enumerable.Range(0, shards).Select(static _ => new Stack<(JobId, TreeLinks.Cursor)>())];
        if (root.Shard.Value < shards)
            _unvisited.Push(root);
    }

    /// <summary>
    /// The shard of the next step, or null if the search is complete. Events come first, which bounds the memory.
    /// </summary>
    public ShardId? NextShard =>
        Array.FindIndex(_parents, static parents => parents.Count > 0) is >= 0 and int shard ? new ShardId((ushort)shard)
        : _unvisited.TryPeek(out JobId next) ? next.Shard
        : null;

    /// <summary>Performs one step in <see cref="NextShard"/>, and returns the slots of the jobs that it has found.</summary>
    internal List<long> Advance(ShardState state)
    {
        List<long> found = [];
        Stack<(JobId Parent, TreeLinks.Cursor After)> parents = _parents[state.Shard.Value];
        bool findsEvents = parents.Count > 0;
        for (int lookups = 0; lookups < LookupsPerStep && (findsEvents ? parents.Count : _unvisited.Count) > 0; lookups++)
        {
            if (!findsEvents)
            {
                lookups += Visit(state, _unvisited.Pop(), found);
                continue;
            }

            (JobId parent, TreeLinks.Cursor after) = parents.Pop();
            if (TreeLinks.TryNextEvent(state, parent, ref after, out JobId? ownEvent))
                parents.Push((parent, after));
            if (ownEvent is { } id)
                found.Add(id.Slot);
        }

        return found;
    }

    /// <summary>Returns the number of the job's children.</summary>
    private int Visit(ShardState state, in JobId id, List<long> found)
    {
        if (!state.TryFind(id, out JobRecord job))
            return 0;
        found.Add(id.Slot);
        foreach (Stack<(JobId, TreeLinks.Cursor)> parents in _parents)
            parents.Push((id, default));
        List<JobId> children = TreeLinks.ChildrenOf(state, job);
        children.ForEach(_unvisited.Push);
        return children.Count;
    }
}
