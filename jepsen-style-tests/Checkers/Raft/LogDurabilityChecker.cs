using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks Raft safety (property P10) across restarts: a node that restarts with the same data directory either still has all
/// committed entries that it had stored durably, or does not vote. O(1).
/// </summary>
public sealed class LogDurabilityChecker
{
    private readonly Dictionary<(ShardId Shard, Incarnation Life), long> _stored = [];

    /// <summary>
    /// Records that a node has durably stored the committed entries through this index, so that after a restart it would
    /// recognize corruption in them instead of discarding them as an incomplete last write.
    /// </summary>
    public void OnStored(ShardId shard, Incarnation incarnation, long index)
    {
        if (index > _stored.GetValueOrDefault((shard, incarnation)))
            _stored[(shard, incarnation)] = index;
    }

    /// <summary>
    /// Checks that a restarted node is not allowed to vote if it has lost entries that it had stored.
    /// <paramref name="lastIndex"/> is where its log ends now.
    /// </summary>
    public void OnStart(ShardId shard, Incarnation incarnation, NodeId node, long lastIndex, bool mayVote)
    {
        long stored = _stored.GetValueOrDefault((shard, incarnation));
        Require.That(
            !mayVote || lastIndex >= stored,
            $"P10: node {node} starts with shard {shard} up to {lastIndex}, had stored it up to {stored}, "
                + $"and is still allowed to vote"
        );
    }
}
