using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// A job created by a recurring schedule, as recorded by the real store: the occurrence it was created for (Unix ms) and the log
/// entry that created it.
/// </summary>
public sealed record FiredJob(string Schedule, long ScheduledForMs, LogIndex Index);
