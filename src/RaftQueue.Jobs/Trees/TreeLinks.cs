using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// Defines a job's tree: the job, its events, and the trees of the children of its waits. The links are those that every cluster
/// version stores. Children are in their parent's shard and younger than it, whereas events can be in any shard.
/// </summary>
/// <remarks>
/// A root's id in every job could not select a subtree. A cancellation has no undo, because that would have to restore the waits
/// in the opposite order.
/// </remarks>
internal static class TreeLinks
{
    /// <summary>Returns the children that still exist. A wait can name only its own new children and external jobs.</summary>
    public static List<JobId> ChildrenOf(ShardState state, in JobRecord job)
    {
        List<JobId> children = [];
        var stored = new StoredDependencies(state.Jobs.Rare(job).DependsOn.ToArray());
        for (int i = new StoredDependencies(stored.WithoutWaits()).Count; i < stored.Count; i++)
        {
            JobId id = state.Dependencies[stored[i]].Job;
            if (state.TryFind(id, out JobRecord child) && !state.Jobs.Rare(child).IsExternal)
                children.Add(id);
        }

        return [.. children.Distinct()];
    }

    /// <summary>Examines a job's next successor in this shard. After the last one, resets the cursor and returns false.</summary>
    /// <param name="ownEvent">The successor if it is an event that the job created, otherwise null.</param>
    public static bool TryNextEvent(ShardState state, in JobId parent, ref Cursor after, out JobId? ownEvent)
    {
        TreeEntry position = Successors.Before(parent);
        if (after != default)
            position = position with { Minor = after.Minor, Value = after.Value };
        bool hasNext = state.Successors.TryNext(ref position, out JobId id);
        after = hasNext ? new Cursor(position.Minor, position.Value) : default;
        bool isOwnEvent =
            hasNext
            && state.TryFind(id, out JobRecord job)
            && state.Jobs.Rare(job) is { IsExternal: true, Parent: { } creator }
            && (creator.Sequence, creator.Shard) == (parent.Sequence, parent.Shard);
        ownEvent = isOwnEvent ? id : null;
        return hasNext;
    }

    /// <summary>A position among one job's <see cref="Successors"/>. The default value precedes the first one.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public readonly record struct Cursor(long Minor, long Value)
    {
        public bool IsValid => Minor is >= 0 and <= TreeEntry.MaxMinor && Value is >= 0 and <= TreeEntry.MaxValue;
    }
}
