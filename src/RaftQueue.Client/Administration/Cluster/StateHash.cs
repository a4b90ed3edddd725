namespace RaftQueue.Client.Administration;

/// <summary>The hash of a shard's state at a log index, which is the same on all nodes.</summary>
internal sealed record StateHash(long Index, string Hash);
