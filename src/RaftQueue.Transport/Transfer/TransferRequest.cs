using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// A request for a shard's newest checkpoint, provided that it covers at least log index <c>AtLeast</c>. It is encoded as the
/// MessagePack array <c>[ shard, atLeast ]</c>.
/// </summary>
internal sealed record TransferRequest(ShardId Shard, LogIndex AtLeast) : IControlMessage<TransferRequest>
{
    public static int FieldCount => 2;

    public static TransferRequest ReadFields(ref MessagePackReader reader) =>
        new(new ShardId(reader.ReadUInt16()), new LogIndex(reader.ReadInt64()));

    public void WriteFields(ref MessagePackWriter writer)
    {
        writer.WriteUInt16(Shard.Value);
        writer.WriteInt64(AtLeast.Value);
    }

    public bool IsValid() => AtLeast >= LogIndex.Zero;
}
