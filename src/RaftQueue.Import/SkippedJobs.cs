namespace RaftQueue.Import;

/// <summary>Jobs that were skipped for the same reason.</summary>
/// <param name="Count">The number of jobs.</param>
/// <param name="FirstId">The id of the first one.</param>
public readonly record struct SkippedJobs(long Count, string FirstId);
