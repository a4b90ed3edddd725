using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The part of a lease request that goes to one shard: consecutive queues from the request's list, encoded as a lease command.
/// <c>Body</c> must not change until the request completes.
/// </summary>
public readonly record struct LeaseSegment(ShardId Shard, ReadOnlyMemory<byte> Body);
