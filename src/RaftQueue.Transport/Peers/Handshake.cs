using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// The first message from each side of a connection. String fields are UTF-8 without control characters, and at most
/// <see cref="MaxTextBytes"/> bytes each.
/// </summary>
[MessagePackObject]
public sealed record Handshake : IControlMessage
{
    /// <summary>The protocol version of this build.</summary>
    public const ushort CurrentProtocolVersion = 2;

    /// <summary>The maximum size of each string field.</summary>
    public const int MaxTextBytes = 1_000;

    [Key(1)]
    public ushort ProtocolVersion { get; init; } = CurrentProtocolVersion;

    [Key(0)]
    public required string ClusterId { get; init; }

    [Key(2)]
    public required int Shards { get; init; }

    [Key(3)]
    public required string Durability { get; init; }

    [Key(4)]
    public required int HeartbeatMs { get; init; }

    [Key(5)]
    public required int ElectionTimeoutMs { get; init; }

    [Key(6)]
    public byte EntryFormat { get; init; } = EntryHeader.CurrentFormat;

    [Key(7)]
    public byte ApplyLevel { get; init; } = EntryHeader.CurrentApplyLevel;

    [Key(8)]
    public byte CheckpointFormat { get; init; } = 1;

    [Key(9)]
    public required NodeId Node { get; init; }

    /// <summary>Gets the random id of the sender's data directory, which changes if the node is wiped.</summary>
    [Key(10)]
    public required Incarnation Incarnation { get; init; }

    /// <summary>Gets the node that the sender wants to reach.</summary>
    [Key(11)]
    public required NodeId Target { get; init; }

    /// <summary>
    /// Gets whether the sender is not a member of any shard according to its own state. This is the case at a node's first start,
    /// and for a wiped node until the membership lists its new data directory instead of the old one.
    /// </summary>
    [Key(12)]
    public bool Blank { get; init; }

    /// <summary>Gets a random value generated at every start. It distinguishes two processes that run as the same node.</summary>
    [Key(15)]
    public ulong Process { get; init; }

    [Key(13)]
    public string HttpAddress { get; init; } = "";

    [Key(14)]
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
            ?? Difference("HeartbeatMs", mine.HeartbeatMs, theirs.HeartbeatMs, node)
            ?? Difference("ElectionTimeoutMs", mine.ElectionTimeoutMs, theirs.ElectionTimeoutMs, node)
            ?? Difference("EntryFormat", mine.EntryFormat, theirs.EntryFormat, node)
            ?? Difference("ApplyLevel", mine.ApplyLevel, theirs.ApplyLevel, node)
            ?? Difference("CheckpointFormat", mine.CheckpointFormat, theirs.CheckpointFormat, node);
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
