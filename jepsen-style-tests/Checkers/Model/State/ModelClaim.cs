namespace RaftQueue.Checkers.Model;

/// <summary>
/// Registers a job that needs permits from several limits as waiting for one of them, so that younger jobs cannot starve it. The
/// flags show whether a concurrency slot and a rate permit of that limit are reserved for the job.
/// </summary>
internal sealed record ModelClaim(ModelJob Job, long UntilMs, bool ReservesSlot, bool ReservesStart);
