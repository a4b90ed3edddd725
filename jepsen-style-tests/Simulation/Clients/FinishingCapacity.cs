using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks a node's request budget for calls that finish work, such as acks. It is separate from the budget for new work, so that
/// an overloaded node can still drain its queues.
/// </summary>
internal static class FinishingCapacity
{
    /// <summary>
    /// Returns whether the node is too busy to accept another call that finishes work, such as an ack, with a body of this size.
    /// The usage is recomputed from the requests in flight instead of trusting the node's counters.
    /// </summary>
    public static bool IsExhausted(Node node, int bodyBytes)
    {
        var inFlight = new List<PendingRequest>();
        foreach (ShardReplica replica in node.Parts.Replica.Shards)
            node.Parts.Shared.Replies.CopyTo(replica.Shard, inFlight);
        int requests = inFlight.Count(request => request.IsFinishing);
        long bytes = inFlight.Where(request => request.IsFinishing).Sum(request => (long)request.Body.Length);
        NodeOptions options = node.Parts.Shared.Options;
        return requests >= options.MaxPendingRequests
            || bytes + bodyBytes > ReplyTable.BytesFor(finishing: true, options.MaxPendingBytes) - options.MaxPendingBytes;
    }
}
