namespace RaftQueue.Checkers.Model;

/// <summary>
/// A claim on a limit by a job that needs several permits, and the kinds of permit that are reserved for the job.
/// </summary>
internal sealed record ModelClaim(ModelJob Job, long UntilMs, bool ReservesSlot, bool ReservesStart);
