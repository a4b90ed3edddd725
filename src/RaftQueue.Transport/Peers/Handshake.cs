using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// The first message from each side of a connection. String fields are UTF-8 without control characters, and at most
/// <see cref="MaxTextBytes"/> bytes each.
/// </summary>
public sealed record Handshake : IControlMessage<Handshake>
{
    /// <summary>The protocol version of this build.</summary>
    public const ushort CurrentProtocolVersion = 3;

    /// <summary>The maximum size of each string field.</summary>
    public const int MaxTextBytes = 1_000;

    public ushort ProtocolVersion { get; init; } = CurrentProtocolVersion;

    public required string ClusterId { get; init; }

    public required int Shards { get; init; }

    public required string Durability { get; init; }

    public required int HeartbeatMs { get; init; }

    public required int ElectionTimeoutMs { get; init; }

    public byte EntryFormat { get; init; } = EntryHeader.CurrentFormat;

    public byte ApplyLevel { get; init; } = EntryHeader.CurrentApplyLevel;

    public byte CheckpointFormat { get; init; } = 1;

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

    /// <summary>
    /// Returns null if the two handshakes are compatible. Otherwise describes the first difference from the viewpoint of
    /// <paramref name="mine"/>, such as "ElectionTimeoutMs is 300 here and 500 on node 2".
    /// </summary>
    public static string? Compare(Handshake mine, Handshake theirs)
    {
        NodeId node = theirs.Node;
        return Difference("ClusterId", mine.ClusterId, theirs.ClusterId, node)
            ?? Difference("ProtocolVersion", mine.ProtocolVersion, theirs.ProtocolVersion, node)
            ?? Address(mine, theirs)
            ?? Difference("Shards", mine.Shards, theirs.Shards, node)
            ?? Difference("Durability", mine.Durability, theirs.Durability, node)
            ?? Difference("EntryFormat", mine.EntryFormat, theirs.EntryFormat, node)
            ?? Difference("ApplyLevel", mine.ApplyLevel, theirs.ApplyLevel, node)
            ?? Difference("CheckpointFormat", mine.CheckpointFormat, theirs.CheckpointFormat, node);
    }

    static int IControlMessage<Handshake>.FieldCount => 16;

    static Handshake IControlMessage<Handshake>.ReadFields(ref MessagePackReader reader) =>
        new()
        {
            ClusterId = reader.ReadText(),
            ProtocolVersion = reader.ReadUInt16(),
            Shards = reader.ReadInt32(),
            Durability = reader.ReadText(),
            HeartbeatMs = reader.ReadInt32(),
            ElectionTimeoutMs = reader.ReadInt32(),
            EntryFormat = reader.ReadByte(),
            ApplyLevel = reader.ReadByte(),
            CheckpointFormat = reader.ReadByte(),
            Node = new NodeId(reader.ReadInt32()),
            Incarnation = new Incarnation(reader.ReadUInt64()),
            Target = new NodeId(reader.ReadInt32()),
            Blank = reader.ReadBoolean(),
            HttpAddress = reader.ReadText(),
            PeerAddress = reader.ReadText(),
            Process = reader.ReadUInt64(),
        };

    void IControlMessage<Handshake>.WriteFields(ref MessagePackWriter writer)
    {
        writer.Write(ClusterId);
        writer.Write(ProtocolVersion);
        writer.Write(Shards);
        writer.Write(Durability);
        writer.Write(HeartbeatMs);
        writer.Write(ElectionTimeoutMs);
        writer.Write(EntryFormat);
        writer.Write(ApplyLevel);
        writer.Write(CheckpointFormat);
        writer.Write(Node.Value);
        writer.Write(Incarnation.Value);
        writer.Write(Target.Value);
        writer.Write(Blank);
        writer.Write(HttpAddress);
        writer.Write(PeerAddress);
        writer.Write(Process);
    }

    public bool IsValid() => Node.Value > 0 && Target.Value >= 0;

    private static string? Difference<T>(string setting, T mine, T theirs, NodeId node)
        where T : IEquatable<T> => mine.Equals(theirs) ? null : $"{setting} is {mine} here and {theirs} on node {node}";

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
