using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>Measures a node's capacity for calls that finish work, which is separate from its capacity for new work.</summary>
internal static class FinishingCapacity
{
    /// <summary>
    /// Returns whether another call of this size would exceed the capacity, recounted from the requests in flight.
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
