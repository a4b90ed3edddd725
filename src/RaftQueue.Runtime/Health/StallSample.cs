namespace RaftQueue.Runtime;

/// <summary>The durations that one sweep measures for a shard. <see cref="StallVerdict.Decide"/> evaluates them.</summary>
/// <param name="LogMs">How long the oldest unsynced log write has waited, or 0 if there is none.</param>
/// <param name="ApplyMs">How long the apply loop has been stuck, or 0 if it is progressing or idle.</param>
/// <param name="RecentWriteMs">The longer of the last two log writes.</param>
/// <param name="LogBehindMs">How long the peers have been committing entries without this node's disk.</param>
/// <param name="ApplyBehindMs">How long this node has been behind a peer in applying entries.</param>
internal readonly record struct StallSample(long LogMs, long ApplyMs, long RecentWriteMs, long LogBehindMs, long ApplyBehindMs);
