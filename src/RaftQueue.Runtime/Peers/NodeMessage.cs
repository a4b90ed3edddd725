using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>Dispatches the non-Raft messages from peers and ignores malformed ones. Runs on the replica loop.</summary>
internal static class NodeMessage
{
    private const int LeaseHeaderBytes = 1 + (2 * sizeof(ulong));
    private const int ChangeHeaderBytes = 1 + (3 * sizeof(ulong));
    private const int WaitingHeaderBytes = 1 + sizeof(ulong);

    public static void Handle(ReplicaLoop loop, NodeId peer, ShardId shardId, ReadOnlyMemory<byte> payload, long nowMicroseconds)
    {
        if (shardId.Value >= loop.Shards.Count || payload.IsEmpty)
            return;
        ShardReplica shard = loop.Shard(shardId);
        var kind = (NodeMessageKind)payload.Span[0];
        ulong[] numbers = kind == NodeMessageKind.Commands ? [] : NodeMessageCodec.NumbersOf(payload.Span);
        switch (kind, numbers)
        {
            case (NodeMessageKind.Commands, _):
                shard.Proposals.AddForwarded(peer, payload[1..]);
                break;
            case (NodeMessageKind.Rejected, [var reason, var number]):
                shard.Router.Rejected(peer, (NotAppliedReason)reason, number);
                break;
            case (NodeMessageKind.ReadIndex, [var batch]):
                shard.Reads.OnRequest(peer, batch, nowMicroseconds);
                break;
            case (NodeMessageKind.ReadIndexReply, [var batch, var granted, <= long.MaxValue and var index]):
                shard.Reads.OnResponse(batch, granted == 1, new LogIndex((long)index), nowMicroseconds);
                break;
            case (NodeMessageKind.Lease, [var number, <= NodeMessageCodec.MaxWaitMs and var waitMs, ..]):
                HandleLease(loop, peer, shard, number, payload[LeaseHeaderBytes..], nowMicroseconds + ((long)waitMs * 1000));
                break;
            case (NodeMessageKind.LeaseEmpty, [var number, <= long.MaxValue and var index]):
                shard.Router.OnLeaseEmpty(number, new LogIndex((long)index));
                break;
            case (NodeMessageKind.LeaseCancel, [var number]) when loop.IncarnationOf(peer) is { } origin:
                shard.Apply.Post(() => shard.Apply.Leases.Cancel(origin, number));
                break;
            case (NodeMessageKind.HashWitness, [<= long.MaxValue and var index, _]):
                shard.Apply.Post(() => shard.Apply.Hashes.OnQuery(peer, new LogIndex((long)index)));
                break;
            case (NodeMessageKind.HashReply, [<= long.MaxValue and var index, var hash]):
                loop.Hashes.OnHashResponse(shard, peer, new LogIndex((long)index), hash);
                break;
            case (NodeMessageKind.CheckpointRoots, var roots):
                loop.Hashes.OnRootsReported(shard, peer, roots);
                break;
            case (NodeMessageKind.Named, [var term, <= long.MaxValue and var index]):
                loop.OnMembershipClaim(shard, peer, new Term((long)term), new LogIndex((long)index), nowMicroseconds);
                break;
            case (NodeMessageKind.Waiting, [var number]):
                loop.Waiting.OnQuery(peer, number);
                break;
            case (NodeMessageKind.WaitingReply, [var number, ..]):
                loop.Waiting.OnResponse(number, payload[WaitingHeaderBytes..]);
                break;
            case (NodeMessageKind.StepApplied, [<= long.MaxValue and var index]):
                shard.FollowerSteps.Applied(peer, new LogIndex((long)index), nowMicroseconds);
                break;
            default:
                HandleChange(loop, peer, shard, kind, numbers, payload.Span, nowMicroseconds);
                break;
        }
    }

    private static void HandleChange(
        ReplicaLoop loop,
        NodeId peer,
        ShardReplica shard,
        NodeMessageKind kind,
        ulong[] numbers,
        ReadOnlySpan<byte> payload,
        long nowMicroseconds
    )
    {
        switch (kind, numbers)
        {
            case (NodeMessageKind.Change, [var number, <= byte.MaxValue and var change, <= int.MaxValue and var node, ..]):
                loop.Changes.OnRequest(
                    peer,
                    shard,
                    number,
                    (ClusterChangeKind)change,
                    new NodeId((int)node),
                    payload[ChangeHeaderBytes..],
                    nowMicroseconds
                );
                break;
            case (NodeMessageKind.ChangeReply, [var number, <= byte.MaxValue and var result]):
                loop.Changes.OnResponse(number, (ClusterChangeResult)result);
                break;
            case (NodeMessageKind.UpgradePoll, [var number, ..]):
                shard.Upgrades.OnPoll(peer, number);
                break;
            case (NodeMessageKind.UpgradePollReply, [var number, ..]):
                shard.Upgrades.OnPollResponse(peer, number);
                break;
            case (NodeMessageKind.Removed, [<= long.MaxValue and var index]):
                loop.Removal.OnRemovalNotice(shard, new LogIndex((long)index));
                break;
        }
    }

    /// <summary>Registers a lease request that the peer forwarded for one of its clients.</summary>
    private static void HandleLease(
        ReplicaLoop loop,
        NodeId peer,
        ShardReplica shard,
        ulong number,
        ReadOnlyMemory<byte> body,
        long waitUntilMicroseconds
    )
    {
        if (loop.IncarnationOf(peer) is not { } origin)
            return;
        if (shard.CannotServe)
            shard.Proposals.Reject(peer, NotAppliedReason.NoLeader, number);
        else
            shard.Apply.Post(() => shard.Apply.Leases.Arrive(peer, origin, number, body, waitUntilMicroseconds));
    }
}
