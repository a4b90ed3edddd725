using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Consecutive queues of a lease request that belong to one shard, encoded as a lease command. The body must not change until the
/// request completes.
/// </summary>
public readonly record struct LeaseSegment(ShardId Shard, ReadOnlyMemory<byte> Body);
