namespace RaftQueue.Jobs;

/// <summary>The outcome for one token of an ack, nack, extend, release or reschedule.</summary>
public enum LeaseVerbStatus : byte
{
    Ok = 0,
    LeaseLost = 1,

    /// <summary>
    /// A follow-up job, which was to be enqueued atomically with this operation, was rejected. The operation therefore had no
    /// effect, and the lease is unchanged.
    /// </summary>
    Rejected = 2,

    /// <summary>
    /// Like <see cref="Rejected"/>, but only until there is room. The command's idempotency key is not stored, so that the
    /// worker can repeat the call. Without a code, the earlier items have used up the command's work budget.
    /// </summary>
    Deferred = 3,
}
