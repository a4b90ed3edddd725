using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>
/// Records that a job to which a limit applies became leased, either by a new lease or because a worker revived an expired lease
/// by extending it.
/// </summary>
/// <param name="Name">The named limit or, for the queue's own <c>concurrency</c>, a description of the queue.</param>
/// <param name="Setting">The limit's setting at that time.</param>
/// <param name="Leased">The number of leased jobs in the shard to which the limit applied, including this one.</param>
/// <param name="IsStart">True for a new lease, and false for a revived one.</param>
/// <param name="Sequence">The job's sequence number.</param>
/// <param name="StampMs">The cluster time in Unix ms.</param>
public sealed record LogPermit(string Name, Limit Setting, long Leased, bool IsStart, ulong Sequence, long StampMs);
