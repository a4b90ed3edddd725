using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Detects that this node is being removed from the cluster. During the joint configuration it still receives the log, sees that
/// it is only in the outgoing set, and has a short time to finish requests in flight. After that it receives no more entries, so
/// the leader notifies it explicitly. Used on the replica loop, except for the tasks.
/// </summary>
internal sealed class Removal(NodeShared node)
{
    private readonly TaskCompletionSource _began = new(node.CompletionOptions);
    private readonly TaskCompletionSource _removed = new(node.CompletionOptions);
    private readonly LogIndex[] _removedAt = new LogIndex[node.Options.Shards];
    private bool _wasMember;
    private bool _loggedWaiting;

    /// <summary>Completes when a shard has irrevocably started to remove this node.</summary>
    public Task Began => _began.Task;

    /// <summary>Completes when this node is no longer a member of any shard.</summary>
    public Task Removed => _removed.Task;

    /// <summary>
    /// Records a leader's notice that it has committed a membership without this node. The index means nothing in another
    /// cluster's log, and a node without a membership may yet found one. Notices repeat, so a doubtful one can be dropped.
    /// </summary>
    public void OnRemovalNotice(ShardReplica shard, NodeId leader, LogIndex index)
    {
        if (ClusterIdentity.IsOfOwnCluster(shard.Loop, leader))
            _removedAt[shard.Shard.Value] = LogIndex.Max(_removedAt[shard.Shard.Value], index);
        if (_wasMember || _loggedWaiting)
            return;
        _loggedWaiting = true;
        node.Log.Info("this node is not a member of the cluster yet; waiting to be added");
    }

    public void Sweep(ReplicaLoop loop)
    {
        if (_removed.Task.IsCompleted)
            return;
        bool isRemoved = true;
        foreach (ShardReplica shard in loop.Shards)
        {
            MembershipRecord? membership = shard.Raft.Membership;
            LogIndex removedAt = _removedAt[shard.Shard.Value];
            bool isNamed = membership?.Contains(node.Self, node.Incarnation) == true;
            _wasMember |= isNamed;
            isRemoved &= removedAt > LogIndex.Zero && (!isNamed || shard.Raft.MembershipIndex < removedAt);
            if (isNamed && IsLeaving(membership!, node.Self) && shard.Raft.MembershipIndex <= shard.Raft.CommitIndex)
                _began.TrySetResult();
        }

        if (!isRemoved || !_wasMember)
            return;
        node.Log.Warning(
            "this node was removed from the cluster and is stopping; to add it again, start it with an empty data directory"
        );
        _began.TrySetResult();
        _removed.TrySetResult();
    }

    /// <summary>
    /// As the leader, notifies each connected node that is not a member that it has been removed. This includes a node that was
    /// removed and then added again with its old data directory: a new member must start empty.
    /// </summary>
    public void NotifyNonMembers(ShardReplica shard, PeerTable peers)
    {
        if (shard.Loop.Identity.IsStray)
            return; // Its peers were never its members, and one of release 1.1 would exit.
        RaftNode raft = shard.Raft;
        if (!raft.LeaderReady || raft.Membership is not { IsJoint: false } membership || raft.MembershipIndex > raft.CommitIndex)
            return;
        foreach (NodeId peer in peers.ConnectedPeers())
        {
            // A peer of another cluster stays connected briefly if this node had no id yet, and release 1.2 obeys every notice.
            Handshake theirs = peers.HandshakeOf(peer)!;
            if (theirs.FoundingId != 0 && theirs.FoundingId != shard.Loop.Identity.FoundingId)
                continue;
            bool isRemoved =
                membership.Find(peer) is not { } member
                || (member.Incarnation == ClusterChangeStep.PlaceholderIncarnation && !theirs.Blank);
            if (isRemoved)
                NodeMessageCodec.Send(node, peer, shard.Shard, NodeMessageKind.Removed, (ulong)raft.MembershipIndex.Value);
        }
    }

    /// <summary>Returns whether leaving the joint configuration removes the given node.</summary>
    public static bool IsLeaving(MembershipRecord joint, NodeId id) =>
        joint.Outgoing.Any(old => old.Id == id) && !joint.Voters.Concat(joint.Learners).Any(member => member.Id == id);
}
