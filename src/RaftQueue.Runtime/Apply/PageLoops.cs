namespace RaftQueue.Runtime;

/// <summary>
/// The two background loops that write the state pages of all shards to disk: one writes checkpoints, and the other writes pages
/// that are about to be evicted from memory.
/// </summary>
internal sealed record PageLoops(CheckpointLoop Checkpoints, EvictionLoop Evictions);
