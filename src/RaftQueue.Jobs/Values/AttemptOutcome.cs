namespace RaftQueue.Jobs;

public enum AttemptOutcome : byte
{
    Running = 0,
    Succeeded = 1,
    Failed = 2,
    Released = 3,

    /// <summary>The lease expired. This counts as a failed attempt with the error "lease expired".</summary>
    Expired = 4,
    Rescheduled = 5,

    /// <summary>The attempt was released, failed or expired after cancellation had been requested.</summary>
    Cancelled = 6,
}
