namespace RaftQueue.Import;

/// <summary>The number of jobs that one line of the report applies to, and the id of the first as an example.</summary>
public readonly record struct AffectedJobs(long Count, string FirstId);
