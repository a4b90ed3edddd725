namespace RaftQueue.JobService;

/// <summary>Whether an ack, nack, extend, release or reschedule took effect.</summary>
public enum LeaseVerbState
{
    Ok,

    /// <summary>The job is not leased under this token, or never was.</summary>
    LeaseLost,

    /// <summary>The operation had no effect and can be retried.</summary>
    NotApplied,

    /// <summary>The operation may have taken effect. A retry returns the actual result.</summary>
    Unknown,

    /// <summary>The operation is invalid, so retrying it unchanged cannot succeed.</summary>
    Invalid,
}
