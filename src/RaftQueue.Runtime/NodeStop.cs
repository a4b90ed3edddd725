using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Performs a graceful stop: transfers leadership, completes waiting requests, and lets requests in flight finish until none are
/// left or the deadline passes. Runs on the replica loop.
/// </summary>
internal sealed class NodeStop(NodeShared node, long deadlineMicroseconds)
{
    private readonly TaskCompletionSource _drained = new(node.CompletionOptions);

    public Task Drained => _drained.Task;

    public void Sweep(ReplicaLoop loop, long nowMicroseconds)
    {
        bool leads = false;
        foreach (ShardReplica shard in loop.Shards)
        {
            // A sole voter has no peer to transfer leadership to.
            if (shard.Raft is not { Role: Role.Leader, Membership.Voters.Count: > 1 })
                continue;
            leads = true;
            if (!shard.Raft.IsTransferring)
                shard.Raft.TransferLeadership(NodeId.None, nowMicroseconds / 1000);
        }

        // The check and the closing are one step. A request that arrived between them could be sent to the log just before the
        // node stops, and would end with an unknown outcome instead of being rejected.
        if ((!leads && !node.StopDelays.Any && node.Replies.CloseIfEmpty()) || nowMicroseconds >= deadlineMicroseconds)
            _drained.TrySetResult();
    }
}
