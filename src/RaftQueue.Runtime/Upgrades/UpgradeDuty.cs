using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// On a shard's leader, raises the shard's cluster version. The upgrade is decided once the first shard has the new version; the
/// other shards then follow without a request, so that an interrupted upgrade completes. Runs on the replica loop.
/// </summary>
internal sealed class UpgradeDuty(ShardReplica replica, NodeShared node)
{
    private (Term Term, LogIndex Index) _proposed;

    /// <summary>The version for the first entry of a new cluster: the newest that this node and its peers support.</summary>
    public byte InitialVersion =>
        replica.Raft.Membership!.Voters.Select(MaxVersionOf).Where(static max => max != ClusterVersions.None).Min();

    /// <summary>Follows another shard that has a higher version. Called in every iteration while this node leads.</summary>
    public void Run(long nowMicroseconds)
    {
        if (node.HighestClusterVersion > replica.Link.Applied.ClusterVersion)
            Raise(node.HighestClusterVersion, nowMicroseconds);
    }

    /// <summary>Advances an upgrade to <paramref name="version"/> by one step. The caller repeats it until it is done.</summary>
    public ClusterChangeResult Raise(byte version, long nowMicroseconds)
    {
        RaftNode raft = replica.Raft;
        AppliedView applied = replica.Link.Applied;
        if (applied.ClusterVersion >= version)
            return ClusterChangeResult.Done;
        // A rejection must be definite, so wait for any entry that may still raise the version, including an earlier leader's.
        if (applied.Term != raft.Term || (_proposed.Term == raft.Term && _proposed.Index > applied.Index))
            return ClusterChangeResult.InProgress;
        if (version > node.HighestClusterVersion && !AllMembersSupport(version))
            return ClusterChangeResult.Unsupported;
        if (replica.Proposals.CanProposeAlone)
        {
            _proposed = (raft.Term, raft.LastIndex.Next);
            // With a checkpoint at the upgrade, the previous release refuses the data directory before it joins the cluster.
            replica.Proposals.ProposeAlone(CommandType.Checkpoint, CommandBodies.Empty, nowMicroseconds, version);
        }

        return ClusterChangeResult.InProgress;
    }

    /// <summary>A disconnected member does not count as supporting the version, because it may have been downgraded.</summary>
    private bool AllMembersSupport(byte version) =>
        replica.Loop.Shards.All(shard =>
            shard.Raft.Membership is { } membership
            && membership
                .Voters.Concat(membership.Learners)
                .Concat(membership.Outgoing)
                .All(member => MaxVersionOf(member) >= version)
        );

    private byte MaxVersionOf(MemberInfo member) =>
        member.Id == node.Self
            ? node.Options.MaxClusterVersion
            : replica.Loop.Peers.HandshakeOf(member.Id)?.MaxClusterVersion ?? ClusterVersions.None;
}
