using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>The range of one shard's log that <see cref="StorageCheck"/> found.</summary>
/// <param name="FirstIndex">The first stored entry, or the one after the last released entry.</param>
/// <param name="LastIndex">The last stored entry, or the last released entry.</param>
public sealed record CheckedLog(ShardId Shard, LogIndex FirstIndex, LogIndex LastIndex);
