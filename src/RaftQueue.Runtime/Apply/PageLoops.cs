namespace RaftQueue.Runtime;

/// <summary>The loops other than the apply loop that work on the pages of all shards.</summary>
internal sealed record PageLoops(CheckpointLoop Checkpoints, EvictionLoop Evictions);
