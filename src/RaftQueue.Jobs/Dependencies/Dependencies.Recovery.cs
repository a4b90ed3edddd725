using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

internal sealed partial class Dependencies
{
    /// <summary>Returns the slot of the next record after <paramref name="slot"/>, or 0 if there is none.</summary>
    public long NextRecord(long slot) => _records.NextAllocated(slot);

    /// <summary>Removes the subscriptions of other shards that those shards do not have, and therefore would never end.</summary>
    /// <param name="exists">Whether a shard has the subscription with a number.</param>
    public void RemoveOrphans(Func<ShardId, ulong, bool> exists)
    {
        for (TreeEntry last = default; _index.TryNext(last, out TreeEntry next); last = next)
        {
            if (DependencyLink.TryReadMark(next, out ShardId shard, out ulong number) && !exists(shard, number))
                _index.Remove(next);
        }

        for (TreeEntry last = default; _links.TryNext(last, out TreeEntry next); last = next)
        {
            var link = new DependencyLink(next);
            if (!link.IsRemote || exists(link.Shard, link.Dependent))
                continue;
            _links.Remove(next);
            Release(next.Major);
        }
    }
}
