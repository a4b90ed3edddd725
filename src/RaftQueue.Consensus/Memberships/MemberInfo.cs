using System.Buffers.Binary;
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

    /// <summary>
    /// The random id that distinguishes the member's cluster from others with the same name, or 0 if none is assigned yet. It is
    /// the start of the member's extension, because a leader of release 1.1 preserves those, but not the membership's own.
    /// </summary>
    public ulong FoundingId => Unknown.Bytes.Length < sizeof(ulong) ? 0 : BinaryPrimitives.ReadUInt64LittleEndian(Unknown.Bytes);

    internal UnknownFields Unknown { get; init; } = UnknownFields.None;

    internal MemberInfo WithFoundingId(ulong id)
    {
        byte[] bytes = [.. new byte[sizeof(ulong)], .. Unknown.Bytes.Skip(sizeof(ulong))];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, id);
        return this with { Unknown = Unknown with { Bytes = bytes } };
    }
}
