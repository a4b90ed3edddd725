namespace RaftQueue.Checkers.Model;

/// <summary>
/// A claim on a limit by a job that needs permits from several limits, which keeps younger jobs from starving it. The flags show
/// whether a concurrency slot and a rate permit are reserved for the job.
/// </summary>
internal sealed record ModelClaim(ModelJob Job, long UntilMs, bool ReservesSlot, bool ReservesStart);
