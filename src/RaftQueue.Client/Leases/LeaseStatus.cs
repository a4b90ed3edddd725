namespace RaftQueue.Client.Leases;

/// <summary>The status of an ack, nack, extend, release or reschedule.</summary>
public enum LeaseStatus
{
    /// <summary>
    /// The operation may or may not have taken effect. Only returned after the client has retried for
    /// <c>MaxWorkerRetryDuration</c>.
    /// </summary>
    Unknown,

    /// <summary>The operation took effect, either now or in an earlier attempt.</summary>
    Ok,

    /// <summary>
    /// The operation had no effect, because the lease expired and the job was leased again, or another call ended the lease.
    /// </summary>
    LeaseLost,

    /// <summary>
    /// The operation had no effect and can be retried. It is returned at once if <see cref="LeaseResult.RetryAfter"/> is set, and
    /// otherwise only after the client has retried for <c>MaxWorkerRetryDuration</c>.
    /// </summary>
    NotApplied,

    /// <summary>
    /// The server rejected the operation as invalid. See <see cref="LeaseResult.Code"/> and <see cref="LeaseResult.Detail"/>.
    /// </summary>
    Invalid,
}
