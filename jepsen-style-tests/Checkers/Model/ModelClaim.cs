namespace RaftQueue.Checkers.Model;

/// <summary>
/// The claim of a job that needs several permits on one of its limits, and which kinds of permit are reserved for it.
/// </summary>
internal sealed record ModelClaim(ModelJob Job, long UntilMs, bool ReservesSlot, bool ReservesStart);
