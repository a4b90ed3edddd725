using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Advances a membership change, leadership transfer or upgrade by one step each time the leader receives the
/// <see cref="ClusterChange"/> request, which is resent until it is done. Runs on the replica loop.
/// </summary>
internal static class ClusterChangeStep
{
    /// <summary>
    /// The placeholder incarnation (data directory id) of a member that has never connected. When the member connects, it is
    /// treated like a node whose directory was wiped, and the leader replaces the placeholder with the real incarnation.
    /// </summary>
    public static Incarnation PlaceholderIncarnation => new(1);

    public static ClusterChangeResult Execute(ShardReplica shard, ClusterChange change, long nowMicroseconds)
    {
        RaftNode raft = shard.Raft;
        if (!raft.LeaderReady)
            return ClusterChangeResult.NoLeader;
        if (change.Kind == ClusterChangeKind.Lead)
            return Lead(shard, change.Node, nowMicroseconds);
        if (change.Kind == ClusterChangeKind.Upgrade)
            return shard.Upgrades.Raise(change.ClusterVersion, nowMicroseconds);
        if (raft.Membership!.IsJoint || raft.MembershipIndex > raft.CommitIndex)
            return ClusterChangeResult.InProgress;
        return change.Kind switch
        {
            ClusterChangeKind.Add => Add(raft, change, nowMicroseconds / 1000),
            ClusterChangeKind.Remove => Remove(shard, change.Node, nowMicroseconds / 1000),
            _ => ClusterChangeResult.NoLeader, // an unknown kind of change, sent by a node that runs a newer version
        };
    }

    private static ClusterChangeResult Lead(ShardReplica shard, NodeId to, long nowMicroseconds)
    {
        MembershipRecord membership = shard.Raft.Membership!;
        if (to == shard.Self)
        {
            shard.StayLeader(nowMicroseconds);
            return ClusterChangeResult.Done;
        }

        if (membership.Find(to) is null)
            return ClusterChangeResult.NotAMember;
        if (!membership.Voters.Any(voter => voter.Id == to))
            return ClusterChangeResult.IsLearner;
        bool isTransferring =
            shard.CouldLead(to, nowMicroseconds / 1000) && shard.Raft.TransferLeadership(to, nowMicroseconds / 1000);
        return isTransferring ? ClusterChangeResult.InProgress : ClusterChangeResult.CannotLead;
    }

    private static ClusterChangeResult Add(RaftNode raft, ClusterChange change, long nowMs)
    {
        foreach (MemberInfo member in raft.Membership!.Voters.Concat(raft.Membership.Learners))
        {
            bool isSame = member.PeerAddress == change.Peer && member.HttpAddress == change.Http;
            if (member.Id == change.Node)
                return isSame ? ClusterChangeResult.Done : ClusterChangeResult.IsTaken;
            if (member.PeerAddress == change.Peer)
                return ClusterChangeResult.IsTaken;
        }

        if (raft.Membership.Voters.Count + raft.Membership.Learners.Count >= NodeOptions.MaxMembers)
            return ClusterChangeResult.TooMany;
        var learner = new MemberInfo(change.Node, PlaceholderIncarnation, change.Peer, change.Http)
        {
            PromoteWhenCaughtUp = true,
        };
        // If the change cannot be proposed now, the next request retries it.
        raft.ProposeMembershipChange(MembershipChange.AddLearner(learner), nowMs);
        return ClusterChangeResult.InProgress;
    }

    private static ClusterChangeResult Remove(ShardReplica shard, NodeId id, long nowMs)
    {
        MembershipRecord membership = shard.Raft.Membership!;
        if (membership.Find(id) is null)
            return ClusterChangeResult.NotAMember;
        if (membership.IsVoter(id))
        {
            List<MemberInfo> remaining = [.. membership.Voters.Where(voter => voter.Id != id)];
            if (remaining.Count == 0)
                return ClusterChangeResult.LastVoter;
            if (remaining.Count(voter => voter.Id == shard.Self || shard.IsUpToDate(voter.Id, nowMs)) <= remaining.Count / 2)
                return ClusterChangeResult.NoMajority;
            // Transfer leadership first, because removing the leader would force an election.
            if (id == shard.Self)
                return shard.Raft.TransferLeadership(NodeId.None, nowMs)
                    ? ClusterChangeResult.InProgress
                    : ClusterChangeResult.NoMajority;
        }

        shard.Raft.ProposeMembershipChange(MembershipChange.Remove(id), nowMs);
        return ClusterChangeResult.InProgress;
    }
}
