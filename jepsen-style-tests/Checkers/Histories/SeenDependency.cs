using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>A dependency of a job as returned by a lease request.</summary>
public sealed record SeenDependency(JobId Id, JobState? State, string? Result);
