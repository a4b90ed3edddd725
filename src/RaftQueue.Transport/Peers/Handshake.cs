using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// The first message from each side of a connection. String fields are UTF-8 without control characters, and at most
/// <see cref="MaxTextBytes"/> bytes each.
/// </summary>
public sealed record Handshake : IControlMessage<Handshake>
{
    /// <summary>The maximum size of each string field.</summary>
    public const int MaxTextBytes = 1_000;

    // Every release sends true in these two fields, and releases up to 1.2.0 reject a peer that does not.
    private const bool HasFinalHashes = true;
    private const bool HasFinalIds = true;

    public required string ClusterId { get; init; }

    /// <summary>Gets the oldest cluster version that the sender supports.</summary>
    public byte MinClusterVersion { get; init; } = ClusterVersions.Oldest;

    /// <summary>Gets the newest cluster version that the sender supports.</summary>
    public byte MaxClusterVersion { get; init; } = ClusterVersions.Newest;

    /// <summary>Gets the sender's release, which is only displayed.</summary>
    public string ReleaseVersion { get; init; } = Release.Version;

    public required int Shards { get; init; }

    public required string Durability { get; init; }

    public required int HeartbeatMs { get; init; }

    public required int ElectionTimeoutMs { get; init; }

    public required NodeId Node { get; init; }

    /// <summary>Gets the random id of the sender's data directory, which changes if the node is wiped.</summary>
    public required Incarnation Incarnation { get; init; }

    /// <summary>Gets the node that the sender wants to reach.</summary>
    public required NodeId Target { get; init; }

    /// <summary>
    /// Gets whether the sender is not a member of any shard according to its own state. This is the case at a node's first start,
    /// and for a wiped node until the membership lists its new data directory instead of the old one.
    /// </summary>
    public bool Blank { get; init; }

    /// <summary>Gets a random value generated at every start. It distinguishes two processes that run as the same node.</summary>
    public ulong Process { get; init; }

    public string HttpAddress { get; init; } = "";

    public string PeerAddress { get; init; } = "";

    /// <summary>Gets the random id of the sender's cluster, or 0 if the sender knows no committed one.</summary>
    public ulong FoundingId { get; init; }

    /// <summary>Gets whether the sender's stored membership lists <see cref="Target"/>.</summary>
    public bool ListsTarget { get; init; }

    /// <summary>Returns whether two nodes that expected each other belong to clusters that were founded separately.</summary>
    public static bool AreFoundedSeparately(Handshake mine, Handshake theirs) =>
        mine.FoundingId != 0
        && theirs.FoundingId != 0
        && mine.FoundingId != theirs.FoundingId
        && mine.ClusterId == theirs.ClusterId
        && Address(mine, theirs) is null;

    /// <summary>
    /// Returns null if the two handshakes are compatible. Otherwise describes the first difference from the viewpoint of
    /// <paramref name="mine"/>, such as "Shards is 1 here and 4 on node 2".
    /// </summary>
    public static string? Compare(Handshake mine, Handshake theirs)
    {
        NodeId node = theirs.Node;
        return Difference("ClusterId", mine.ClusterId, theirs.ClusterId, node)
            ?? Versions(mine, theirs)
            ?? Address(mine, theirs)
            ?? (AreFoundedSeparately(mine, theirs) ? $"node {node} belongs to another cluster with the same name" : null)
            ?? Difference("Shards", mine.Shards, theirs.Shards, node)
            ?? Difference("Durability", mine.Durability, theirs.Durability, node);
    }

    static int IControlMessage<Handshake>.FieldCount => 17;

    static int IControlMessage<Handshake>.OptionalFieldCount => 2;

    static Handshake IControlMessage<Handshake>.ReadFields(ref MessagePackReader reader)
    {
        var handshake = new Handshake
        {
            ClusterId = reader.ReadText(),
            MinClusterVersion = reader.ReadByte(),
            MaxClusterVersion = reader.ReadByte(),
            ReleaseVersion = reader.ReadText(),
            Shards = reader.ReadInt32(),
            Durability = reader.ReadText(),
            HeartbeatMs = reader.ReadInt32(),
            ElectionTimeoutMs = reader.ReadInt32(),
            Node = new NodeId(reader.ReadInt32()),
            Incarnation = new Incarnation(reader.ReadUInt64()),
            Target = new NodeId(reader.ReadInt32()),
            Blank = reader.ReadBoolean(),
            HttpAddress = reader.ReadText(),
            PeerAddress = reader.ReadText(),
            Process = reader.ReadUInt64(),
        };
        reader.Skip(); // HasFinalHashes
        reader.Skip(); // HasFinalIds
        return handshake;
    }

    static Handshake IControlMessage<Handshake>.ReadOptionalField(
        Handshake message,
        int position,
        ref MessagePackReader reader
    ) =>
        position switch
        {
            0 => message with { FoundingId = reader.ReadUInt64() },
            _ => message with { ListsTarget = reader.ReadBoolean() },
        };

    void IControlMessage<Handshake>.WriteFields(ref MessagePackWriter writer)
    {
        writer.WriteString(ClusterId);
        writer.WriteByte(MinClusterVersion);
        writer.WriteByte(MaxClusterVersion);
        writer.WriteString(ReleaseVersion);
        writer.WriteInt32(Shards);
        writer.WriteString(Durability);
        writer.WriteInt32(HeartbeatMs);
        writer.WriteInt32(ElectionTimeoutMs);
        writer.WriteInt32(Node.Value);
        writer.WriteUInt64(Incarnation.Value);
        writer.WriteInt32(Target.Value);
        writer.WriteBoolean(Blank);
        writer.WriteString(HttpAddress);
        writer.WriteString(PeerAddress);
        writer.WriteUInt64(Process);
        writer.WriteBoolean(HasFinalHashes);
        writer.WriteBoolean(HasFinalIds);
        writer.WriteUInt64(FoundingId);
        writer.WriteBoolean(ListsTarget);
    }

    public bool IsValid() => Node.Value > 0 && Target.Value >= 0;

    private static string? Difference<T>(string setting, T mine, T theirs, NodeId node)
        where T : IEquatable<T> => mine.Equals(theirs) ? null : $"{setting} is {mine} here and {theirs} on node {node}";

    private static string? Versions(Handshake mine, Handshake theirs) =>
        mine.MinClusterVersion <= theirs.MaxClusterVersion && theirs.MinClusterVersion <= mine.MaxClusterVersion
            ? null
            : $"this node runs {mine.DescribeRelease()}, but node {theirs.Node} runs {theirs.DescribeRelease()}";

    private string DescribeRelease() =>
        $"RaftQueue {ReleaseVersion} with {ClusterVersions.Describe(MinClusterVersion, MaxClusterVersion)}";

    private static string? Address(Handshake mine, Handshake theirs)
    {
        if (theirs.Node == mine.Node)
            return $"NodeId is {mine.Node} on both sides of the connection";
        if (theirs.Node != mine.Target)
            return $"expected node {mine.Target}, but node {theirs.Node} responded";
        return theirs.Target == mine.Node
            ? null
            : $"node {theirs.Node} expected node {theirs.Target} at this address, but this is node {mine.Node}";
    }
}
