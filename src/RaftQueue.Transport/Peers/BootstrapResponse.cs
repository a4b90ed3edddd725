using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// A node's report of whether it has ever stored anything, which a starting node uses to decide whether the cluster is new
/// (DESIGN 3, bootstrap). A node without a log may vote only if all configured members report that they have never stored
/// anything, and have the same cluster id, shard count and members.
/// </summary>
[MessagePackObject]
public sealed record BootstrapResponse : IControlMessage
{
    [Key(0)]
    public required Incarnation Incarnation { get; init; }

    [Key(1)]
    public required string ClusterId { get; init; }

    /// <summary>Gets the number of shards, from 1 to 65,536.</summary>
    [Key(2)]
    public required int Shards { get; init; }

    /// <summary>
    /// Gets the digest of the configured members, as computed by <see cref="DigestOf"/>. Equal member lists have equal digests.
    /// </summary>
    [Key(3)]
    public required ulong MembersDigest { get; init; }

    /// <summary>Gets one flag per shard, which is true if the sender has never stored anything for that shard.</summary>
    [Key(4)]
    public required IReadOnlyList<bool> BlankShards { get; init; }

    /// <summary>
    /// Gets, for each of the <see cref="Shards"/> shards, the root hash of the restored backup that the shard starts from while
    /// it has no log, or 0 if it starts empty. The list is empty if no shard starts from a backup.
    /// </summary>
    [Key(5)]
    public IReadOnlyList<ulong> States { get; init; } = [];

    /// <summary>Gets whether the sender has never stored anything for any shard.</summary>
    [IgnoreMember]
    public bool IsBlank => BlankShards.All(blank => blank);

    /// <summary>Returns an order-independent digest of the members' ids and addresses.</summary>
    public static ulong DigestOf(IEnumerable<PeerAddress> members)
    {
        string text = string.Join('\n', members.OrderBy(member => member.Id).Select(member => $"{member.Id}={member.Address}"));
        return System.Buffers.Binary.BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
    }

    /// <summary>Decodes a response. Returns false if it is malformed or out of bounds.</summary>
    public static bool TryDecode(ReadOnlyMemory<byte> bytes, [NotNullWhen(true)] out BootstrapResponse? response) =>
        ControlMessageCodec.TryDecode(bytes, out response);

    bool IControlMessage.IsValid() =>
        Shards is >= 1 and <= 65_536
        && BlankShards.Count == Shards
        && States is not null
        && (States.Count == 0 || States.Count == Shards);
}
