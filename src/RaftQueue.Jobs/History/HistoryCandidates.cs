namespace RaftQueue.Jobs;

/// <summary>The jobs that a shard would remove early from one queue. Immutable, so another shard's thread may use it.</summary>
/// <param name="Queue">The queue's name.</param>
/// <param name="HistoryBytes">The size of all the queue's succeeded jobs.</param>
/// <param name="JobBytes">The sizes of the removable jobs, oldest first.</param>
/// <param name="IsTruncated">Whether the shard stopped looking because it reached the bound on its work.</param>
public sealed record HistoryCandidates(byte[] Queue, long HistoryBytes, IReadOnlyList<long> JobBytes, bool IsTruncated);
