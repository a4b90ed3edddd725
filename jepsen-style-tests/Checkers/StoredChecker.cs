using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// P10 across restarts: a node that restarts with the same incarnation either still has all committed entries that it had stored
/// durably, or does not vote. O(1).
/// </summary>
public sealed class StoredChecker
{
    private readonly Dictionary<(ShardId Shard, Incarnation Life), long> _stored = [];

    /// <summary>
    /// Records that a node has stored the committed entries through this index in such a way that corruption in them cannot be
    /// mistaken for a torn tail.
    /// </summary>
    public void Stores(ShardId shard, Incarnation life, long index)
    {
        if (index > _stored.GetValueOrDefault((shard, life))) _stored[(shard, life)] = index;
    }

    /// <summary>Checks a node that starts with a log ending at <paramref name="lastIndex"/>.</summary>
    public void Starts(ShardId shard, Incarnation life, NodeId node, long lastIndex, bool mayVote)
    {
        long stored = _stored.GetValueOrDefault((shard, life));
        Require.That(
            !mayVote || lastIndex >= stored,
            $"P10: node {node} starts with shard {shard} up to {lastIndex}, had stored it up to {stored}, and is still allowed to vote");
    }
}
