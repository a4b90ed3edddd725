using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// A request for a shard's newest checkpoint, provided that it covers at least log index <c>AtLeast</c>. It is encoded as the
/// MessagePack array <c>[ shard, atLeast ]</c>.
/// </summary>
[MessagePackObject]
internal sealed record TransferRequest([property: Key(0)] ShardId Shard, [property: Key(1)] LogIndex AtLeast) : IControlMessage
{
    public bool IsValid() => AtLeast >= LogIndex.Zero;
}
