using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>A worker got a job that a limit applies to, or got it back with a late extend.</summary>
/// <param name="Name">The named limit; for the queue's own <c>concurrency</c>, a description of the queue.</param>
/// <param name="Setting">What the limit allowed at that moment.</param>
/// <param name="Leased">The leased jobs of the shard that the limit applied to, including this one.</param>
/// <param name="IsStart">False for a late extend.</param>
/// <param name="Sequence">The job's sequence.</param>
/// <param name="StampMs">The cluster's time, Unix ms.</param>
public sealed record LogPermit(string Name, Limit Setting, long Leased, bool IsStart, ulong Sequence, long StampMs);
