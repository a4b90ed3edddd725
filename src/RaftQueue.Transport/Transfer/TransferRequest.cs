using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>A request for the newest checkpoint of a shard: <c>[ shard, atLeast ]</c>.</summary>
[MessagePackObject]
internal sealed record TransferRequest([property: Key(0)] ShardId Shard, [property: Key(1)] LogIndex AtLeast) : IControlMessage
{
    public bool IsValid() => AtLeast >= LogIndex.Zero;
}
