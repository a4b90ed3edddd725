using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Dispatches the non-Raft messages from peers. Every pattern accepts further numbers, which a newer release may append. Runs on
/// the replica loop.
/// </summary>
internal static class NodeMessage
{
    /// <summary>Returns false if the message was ignored because it is malformed or has an unknown kind.</summary>
    public static bool TryHandle(
        ReplicaLoop loop,
        NodeId peer,
        ShardId shardId,
        ReadOnlyMemory<byte> payload,
        long nowMicroseconds
    )
    {
        if (
            shardId.Value >= loop.Shards.Count
            || !NodeMessageCodec.TryRead(payload, out NodeMessageKind kind, out ulong[] numbers, out ReadOnlyMemory<byte> data)
        )
            return false;
        ShardReplica shard = loop.Shard(shardId);
        switch (kind, numbers)
        {
            case (NodeMessageKind.Commands, _):
                shard.Proposals.AddForwarded(peer, data);
                return true;
            case (NodeMessageKind.Rejected, [var reason, var number, ..]):
                shard.Router.Rejected(peer, ReasonOf(reason), number);
                return true;
            case (NodeMessageKind.ReadIndex, [var batch, ..]):
                shard.Reads.OnRequest(peer, batch, nowMicroseconds);
                return true;
            case (NodeMessageKind.ReadIndexReply, [var batch, var granted, <= long.MaxValue and var index, ..]):
                shard.Reads.OnResponse(batch, granted == 1, new LogIndex((long)index), nowMicroseconds);
                return true;
            case (NodeMessageKind.Lease, [var number, <= NodeMessageCodec.MaxWaitMs and var waitMs, ..]):
                HandleLease(loop, peer, shard, number, data, nowMicroseconds + ((long)waitMs * 1000));
                return true;
            case (NodeMessageKind.LeaseEmpty, [var number, <= long.MaxValue and var index, ..]):
                shard.Router.OnLeaseEmpty(number, new LogIndex((long)index));
                return true;
            case (NodeMessageKind.LeaseCancel, [var number, ..]):
                if (loop.IncarnationOf(peer) is { } origin)
                    shard.Apply.Post(() => shard.Apply.Leases.Cancel(origin, number));
                return true;
            case (NodeMessageKind.HashWitness, [<= long.MaxValue and var index, _, ..]):
                shard.Apply.Post(() => shard.Apply.Hashes.OnQuery(peer, new LogIndex((long)index)));
                return true;
            case (NodeMessageKind.HashReply, [<= long.MaxValue and var index, var hash, ..]):
                loop.Hashes.OnHashResponse(shard, peer, new LogIndex((long)index), hash);
                return true;
            case (NodeMessageKind.CheckpointRoots, var roots):
                loop.Hashes.OnRootsReported(shard, peer, roots);
                return true;
            case (NodeMessageKind.Named, [var term, <= long.MaxValue and var index, ..]):
                loop.OnMembershipClaim(shard, peer, new Term((long)term), new LogIndex((long)index), nowMicroseconds);
                return true;
            case (NodeMessageKind.Waiting, [var number, ..]):
                loop.Waiting.OnQuery(peer, number);
                return true;
            case (NodeMessageKind.WaitingReply, [var number, ..]):
                loop.Waiting.OnResponse(number, data);
                return true;
            case (NodeMessageKind.StepApplied, [<= long.MaxValue and var index, ..]):
                shard.FollowerSteps.Applied(peer, new LogIndex((long)index), nowMicroseconds);
                return true;
            case (NodeMessageKind.Health, [_, ..]):
                return !loop.Peers.IsConnected(peer) || loop.Health.TryReceive(peer, numbers, data.Span, nowMicroseconds);
            case (NodeMessageKind.Configuration, _):
                return loop.Configuration.TryReceive(peer, data.Span);
            case (NodeMessageKind.SlowLeader, [<= long.MaxValue and var term, ..]):
                shard.SlowLeader.RecordMove(new Term((long)term), nowMicroseconds / 1000);
                return true;
            default:
                return TryHandleChange(loop, peer, shard, kind, numbers, data.Span, nowMicroseconds);
        }
    }

    private static bool TryHandleChange(
        ReplicaLoop loop,
        NodeId peer,
        ShardReplica shard,
        NodeMessageKind kind,
        ulong[] numbers,
        ReadOnlySpan<byte> data,
        long nowMicroseconds
    )
    {
        switch (kind, numbers)
        {
            case (
                NodeMessageKind.Change,
                [var number, <= byte.MaxValue and var change, <= int.MaxValue and var node, <= byte.MaxValue and var version, ..]
            ):
                loop.Changes.OnRequest(
                    peer,
                    shard,
                    number,
                    new ClusterChange((ClusterChangeKind)change, new NodeId((int)node)) { ClusterVersion = (byte)version },
                    data,
                    nowMicroseconds
                );
                return true;
            case (NodeMessageKind.ChangeReply, [var number, var result, ..]):
                loop.Changes.OnResponse(number, ResultOf(result));
                return true;
            case (NodeMessageKind.UpgradePoll, [var number, ..]):
                shard.Upgrades.OnPoll(peer, number);
                return true;
            case (NodeMessageKind.UpgradePollReply, [var number, ..]):
                shard.Upgrades.OnPollResponse(peer, number);
                return true;
            case (NodeMessageKind.Removed, [<= long.MaxValue and var index, ..]):
                loop.Removal.OnRemovalNotice(shard, peer, new LogIndex((long)index));
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Decodes the reason for a rejection. In every release, the message itself means that the request was not proposed, so an
    /// unknown reason is still definite and is reported as a condition that the client can retry.
    /// </summary>
    private static NotAppliedReason ReasonOf(ulong reason) =>
        reason is >= (ulong)NotAppliedReason.NoLeader and <= (ulong)NotAppliedReason.CannotRespond
            ? (NotAppliedReason)reason
            : NotAppliedReason.Overloaded;

    /// <summary>
    /// Decodes the result of a change. An unknown result proves neither success nor failure, so the change counts as in progress,
    /// and its outcome is unknown unless a later reply decides it.
    /// </summary>
    private static ClusterChangeResult ResultOf(ulong result) =>
        result <= byte.MaxValue && Enum.IsDefined((ClusterChangeResult)result)
            ? (ClusterChangeResult)result
            : ClusterChangeResult.InProgress;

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
