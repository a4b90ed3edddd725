using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>The range of one shard's log that <see cref="StorageCheck"/> found.</summary>
/// <param name="FirstIndex">
/// The first stored entry or, if there is none, the index after the last one discarded for a checkpoint.
/// </param>
/// <param name="LastIndex">The last stored entry or, if there is none, the last one discarded for a checkpoint.</param>
public sealed record CheckedLog(ShardId Shard, LogIndex FirstIndex, LogIndex LastIndex);
