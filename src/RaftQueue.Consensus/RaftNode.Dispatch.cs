using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

// Filters incoming messages and dispatches them to their handlers.
public sealed partial class RaftNode
{
    private bool ShouldAccept(Message message)
    {
        if (_elections.HardStateLost)
            return false;
        if (message.To != _state.Self || message.From == _state.Self || message.From.IsNone)
            return false;
        if (message.Shard != _state.Options.Shard || message.Term.Value < 0)
            return false;
        if (Membership is null && IsFromOtherCluster(message))
            return false;
        bool counted =
            message.Kind
            is MessageKind.PreVoteReply
                or MessageKind.VoteReply
                or MessageKind.AppendReply
                or MessageKind.HeartbeatReply;
        if (!counted || message.FromIncarnation.IsNone)
            return true;

        // The sender must have the incarnation (data directory id) that the membership lists. Only replies that count toward a
        // quorum are checked, because a lagging node may not know the leader's incarnation yet.
        return Membership?.Find(message.From) is not { } member || member.Incarnation == message.FromIncarnation;
    }

    /// <summary>
    /// For a node that was restored from a backup and has not joined a cluster, returns whether the sender leads a cluster that
    /// started from a different state. The restored state must not be mistaken for a prefix of that cluster's log, so the node
    /// can catch up only from a checkpoint with a higher index than its own.
    /// </summary>
    private bool IsFromOtherCluster(Message message)
    {
        LogIndex end = _state.Log.CheckpointIndex;
        bool describesLog =
            message.Kind is MessageKind.Append or MessageKind.CheckpointOffer
            || (message.Kind == MessageKind.Heartbeat && message.Index.Value > 0);
        return describesLog && (message.Index < end || (message.Index == end && message.LogTerm != _state.Log.CheckpointTerm));
    }

    /// <summary>
    /// Rejects a message from an earlier term. A stale leader must learn of the higher term. Otherwise a node that once raised
    /// its term could never catch up, because its pre-votes fail and it ignores the leader's messages.
    /// </summary>
    private void RejectStaleTerm(Message message)
    {
        switch (message.Kind)
        {
            case MessageKind.PreVote:
                _messages.VoteReply(MessageKind.PreVoteReply, message.From, Term, reject: true);
                break;
            case MessageKind.Vote:
                _messages.VoteReply(MessageKind.VoteReply, message.From, Term, reject: true);
                break;
            case MessageKind.Append:
            case MessageKind.Heartbeat:
            case MessageKind.CheckpointOffer:
                _messages.AppendRejection(message.From, message.Index, LogIndex.Zero, Term.Zero, 0);
                break;
        }
    }

    private void Dispatch(Message message)
    {
        switch (message.Kind)
        {
            case MessageKind.PreVote:
                if (Leader == message.From && message.Term > Term)
                    _elections.LeaderSteppedDown();
                _elections.HandlePreVote(message);
                break;
            case MessageKind.PreVoteReply:
                _elections.HandlePreVoteReply(message);
                break;
            case MessageKind.Vote:
                _elections.HandleVote(message);
                break;
            case MessageKind.VoteReply:
                _elections.HandleVoteReply(message);
                break;
            case MessageKind.AppendReply:
                if (_replication.PeerOf(message.From) is { } follower)
                    _replication.HandleAppendReply(follower, message);
                break;
            case MessageKind.HeartbeatReply:
                if (_replication.PeerOf(message.From) is { } peer)
                    _replication.HandleHeartbeatReply(peer, message);
                break;
            case MessageKind.Append:
            case MessageKind.Heartbeat:
            case MessageKind.CheckpointOffer:
                Follow(message);
                break;
            case MessageKind.TimeoutNow:
                if (Leader == message.From)
                    _elections.HandleTimeoutNow();
                break;
        }
    }

    private void Follow(Message message)
    {
        Invariant.That(Role != Role.Leader, "a term has at most one leader");
        BecomeFollower(message.From);
        _elections.HeardFromLeader();
        switch (message.Kind)
        {
            case MessageKind.Append:
                _following.HandleAppend(message);
                _elections.LogChanged();
                break;
            case MessageKind.Heartbeat:
                _following.HandleHeartbeat(message);
                break;
            default:
                _following.HandleCheckpointOffer(message);
                break;
        }
    }
}
