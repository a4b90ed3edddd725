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
public sealed record BootstrapResponse : IControlMessage<BootstrapResponse>
{
    private const int MaxShards = 65_536;

    public required Incarnation Incarnation { get; init; }

    public required string ClusterId { get; init; }

    /// <summary>Gets the number of shards, from 1 to 65,536.</summary>
    public required int Shards { get; init; }

    /// <summary>
    /// Gets the digest of the configured members, as computed by <see cref="DigestOf"/>. Equal member lists have equal digests.
    /// </summary>
    public required ulong MembersDigest { get; init; }

    /// <summary>Gets one flag per shard, which is true if the sender has never stored anything for that shard.</summary>
    public required IReadOnlyList<bool> BlankShards { get; init; }

    /// <summary>
    /// Gets, for each of the <see cref="Shards"/> shards, the root hash of the restored backup that the shard starts from while
    /// it has no log, or 0 if it starts empty. The list is empty if no shard starts from a backup.
    /// </summary>
    public IReadOnlyList<ulong> States { get; init; } = [];

    /// <summary>Gets whether the sender has never stored anything for any shard.</summary>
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

    static int IControlMessage<BootstrapResponse>.FieldCount => 6;

    static BootstrapResponse IControlMessage<BootstrapResponse>.ReadFields(ref MessagePackReader reader) =>
        new()
        {
            Incarnation = new Incarnation(reader.ReadUInt64()),
            ClusterId = reader.ReadText(),
            Shards = reader.ReadInt32(),
            MembersDigest = reader.ReadUInt64(),
            BlankShards = reader.ReadFlags(),
            States = ReadStates(ref reader),
        };

    void IControlMessage<BootstrapResponse>.WriteFields(ref MessagePackWriter writer)
    {
        writer.WriteUInt64(Incarnation.Value);
        writer.WriteString(ClusterId);
        writer.WriteInt32(Shards);
        writer.WriteUInt64(MembersDigest);
        writer.WriteFlags(BlankShards);
        writer.WriteArrayHeader(States.Count);
        foreach (ulong state in States)
            writer.WriteUInt64(state);
    }

    bool IControlMessage<BootstrapResponse>.IsValid() =>
        Shards is >= 1 and <= MaxShards && BlankShards.Count == Shards && (States.Count == 0 || States.Count == Shards);

    private static ulong[] ReadStates(ref MessagePackReader reader)
    {
        ulong[] states = new ulong[reader.ReadCount(max: MaxShards)];
        for (int i = 0; i < states.Length; i++)
            states[i] = reader.ReadUInt64();
        return states;
    }
}
