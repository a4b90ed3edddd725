namespace RaftQueue.Import;

/// <summary>The number of jobs that were skipped for one reason, and the id of the first as an example.</summary>
public readonly record struct SkippedJobs(long Count, string FirstId);
