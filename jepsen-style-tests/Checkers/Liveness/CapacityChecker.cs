using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks liveness under load (property P11): a node never admits more work than its capacity. It rejects the excess and so stays
/// available. O(1).
/// </summary>
public static class CapacityChecker
{
    public static void Requests(NodeId node, int inFlight, int capacity) =>
        Require.That(inFlight <= capacity, $"P11: node {node} has {inFlight} requests in flight, but its capacity is {capacity}");

    /// <summary>Checks the number of lease requests waiting on a leader, or of reads waiting on a node.</summary>
    public static void Waiting(NodeId node, string what, int waiting, int capacity) =>
        Require.That(waiting <= capacity, $"P11: {waiting} {what} are waiting on node {node}, but its capacity is {capacity}");

    /// <summary>
    /// Checks the number of state pages against the high-water mark above which new work is rejected. Work that was admitted
    /// concurrently may exceed the mark by <paramref name="slack"/> pages.
    /// </summary>
    public static void State(NodeId node, ShardId shard, long pages, long highWater, long slack) =>
        Require.That(
            highWater == 0 || pages <= highWater + slack,
            $"P11: shard {shard} of node {node} has {pages} pages, but new work must be rejected above {highWater}"
        );

    public static void Keys(NodeId node, ShardId shard, long keys, long limit) =>
        Require.That(
            keys <= limit,
            $"P11: shard {shard} of node {node} stores {keys} idempotency keys, but the limit is {limit}"
        );
}
