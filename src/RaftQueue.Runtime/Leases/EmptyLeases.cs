using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>The leadership confirmation that must complete before an empty lease response may be sent.</summary>
internal sealed class EmptyLeaseConfirmation(ShardApply shard, LeaseWaiter waiter, long arrivedMicroseconds)
    : PendingRead(shard.Shard, arrivedMicroseconds)
{
    public override void Execute(ShardApply apply) => apply.Leases.Confirmed(waiter, apply.Store.AppliedIndex);

    public override void Undecided() => shard.Post(() => shard.Leases.Unconfirmed(waiter));
}

/// <summary>
/// Completes a lease request for which the leader found no jobs. It waits until this node has applied the index at which the
/// leader checked, so that jobs granted to the request in an earlier entry take precedence.
/// </summary>
internal sealed class EmptyLeaseResponse(NodeShared node, PendingRequest request, LogIndex index)
    : PendingRead(request.Shard, request.ArrivedMicroseconds)
{
    public override void Execute(ShardApply apply)
    {
        if (node.Replies.TryTake(request))
            request.Complete(CommandOutcome.Applied(Shard, index, ResultCode.Empty, default));
    }

    /// <summary>Does nothing, because the node is stopping and completes this request along with all other open ones.</summary>
    public override void Undecided() { }
}
