using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// A member of a shard's Raft group. Addresses have the form <c>host:port</c> and at most
/// <see cref="MembershipRecord.MaxAddressBytes"/> UTF-8 bytes. The incarnation is part of the identity: the same node id with
/// another incarnation is a different member.
/// </summary>
public sealed record MemberInfo(NodeId Id, Incarnation Incarnation, string PeerAddress, string HttpAddress)
{
    /// <summary>
    /// Whether this learner is automatically promoted to a voter once it has caught up. This is set, for example, for a new
    /// incarnation that replaces a voter.
    /// </summary>
    public bool PromoteWhenCaughtUp { get; init; }
}
