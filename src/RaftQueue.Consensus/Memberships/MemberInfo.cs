using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// A member of a shard's Raft group. Addresses have the form <c>host:port</c> and at most
/// <see cref="MembershipRecord.MaxAddressBytes"/> UTF-8 bytes. The incarnation is a random id of the node's data directory, so a
/// node that returns with the same node id after its data was wiped is a different member.
/// </summary>
public sealed record MemberInfo(NodeId Id, Incarnation Incarnation, string PeerAddress, string HttpAddress)
{
    /// <summary>
    /// Whether this learner is automatically promoted to a voter once it has caught up. This is set, for example, when a voter
    /// rejoins after losing its data.
    /// </summary>
    public bool PromoteWhenCaughtUp { get; init; }

    internal UnknownFields Unknown { get; init; } = UnknownFields.None;
}
