using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>An attempt of a job as returned by a read.</summary>
public sealed record SeenAttempt(string Worker, AttemptOutcome Outcome);
