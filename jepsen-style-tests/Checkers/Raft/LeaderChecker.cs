using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks the liveness of leaders (property P11) from periodic observations: a node leads only for a bounded time while its disk
/// or its apply loop is stalled, and work that is due, such as making a delayed job ready, happens within a bounded time while
/// there is a leader able to process it. O(1).
/// </summary>
public sealed class LeaderChecker(long maxStuckMs, long maxLateMs)
{
    private readonly Dictionary<(ShardId Shard, NodeId Node), (long Term, long SinceMs)> _late = [];

    /// <summary>
    /// Checks that a leader has not been stalled for too long. <paramref name="stuckSinceMs"/> is when its oldest unfinished disk
    /// or apply work started, or null if it has none.
    /// </summary>
    public void ObserveProgress(ShardId shard, NodeId leader, long? stuckSinceMs, long nowMs) =>
        Require.That(
            stuckSinceMs is not { } since || nowMs - since <= maxStuckMs,
            $"P11: node {leader} still leads shard {shard}, {nowMs - stuckSinceMs} ms after its disk or its apply loop stalled"
        );

    /// <summary>
    /// Records whether a leader has due work that it could process. Fails if that has been true in every observation for too
    /// long.
    /// </summary>
    public void ObserveDueWork(ShardId shard, NodeId leader, long term, bool isDue, long nowMs)
    {
        if (!isDue)
        {
            _late.Remove((shard, leader));
            return;
        }

        if (!_late.TryGetValue((shard, leader), out (long Term, long SinceMs) late) || late.Term != term)
        {
            _late[(shard, leader)] = (term, nowMs);
            return;
        }

        Require.That(
            nowMs - late.SinceMs <= maxLateMs,
            $"P11: node {leader} leads term {term} of shard {shard} but has not processed due work after "
                + $"{nowMs - late.SinceMs} ms"
        );
    }

    /// <summary>
    /// Records that a node is not the leader or did not get to run. This resets the timer that measures how long the node, as
    /// leader, has left due work unprocessed.
    /// </summary>
    public void ObserveInactive(ShardId shard, NodeId node) => _late.Remove((shard, node));
}
