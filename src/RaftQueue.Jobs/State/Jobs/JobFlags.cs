namespace RaftQueue.Jobs.State;

/// <summary>The flags of a job record. The lowest two bits hold the <see cref="PayloadKind"/>.</summary>
[Flags]
internal enum JobFlags : ushort
{
    None = 0,
    PayloadKindLow = 1,
    PayloadKindHigh = 1 << 1,
    PayloadKindMask = PayloadKindLow | PayloadKindHigh,

    /// <summary>The job holds its unique key and is in the key index.</summary>
    HoldsKey = 1 << 2,
    KeyUntilLeased = 1 << 3,
    KeyUntilWindow = 1 << 4,
    CancelRequested = 1 << 5,

    /// <summary>
    /// The job has <c>expireAfterMs</c> and has not started. <see cref="JobRecord.Time"/> is its deadline, for which a timer is
    /// set.
    /// </summary>
    Expires = 1 << 6,

    /// <summary>The job is waiting for its next attempt after a failure, and is in its queue's tree of pending retries.</summary>
    Retrying = 1 << 7,

    /// <summary>The job has been leased since it was enqueued, rescheduled or explicitly retried.</summary>
    Started = 1 << 8,

    /// <summary>
    /// The job is invisible to readers. Its record remains because it holds a unique key until the key's window ends.
    /// </summary>
    Ghost = 1 << 9,

    /// <summary>
    /// The job is ready again because a worker released its lease, and is stored in the queue's <see cref="ReturnedJobs"/>.
    /// If the job is scheduled, it must not be pulled ahead: its handler has released it with a delay, or has nacked it after it
    /// was postponed.
    /// </summary>
    Returned = 1 << 10,

    /// <summary>
    /// The job has <c>expireAfterMs</c>, and has failed, was rescheduled, or was released after its handler had begun. A release
    /// therefore never arms its expiry again, not even after a retry.
    /// </summary>
    HasBegun = 1 << 11,

    /// <summary>
    /// The job has an ordered group, which is stored in its <see cref="RareFields"/>. A job with a
    /// <see cref="JobSpec.UnorderedGroup"/> stores it in the same field, but does not have this flag.
    /// </summary>
    Grouped = 1 << 12,

    /// <summary>The job occupies one of the concurrency slots of its ordered group (see <see cref="Groups"/>).</summary>
    HasGroupSlot = 1 << 13,

    /// <summary>The job was created by a recurring schedule, whose name is stored in its <see cref="RareFields"/>.</summary>
    FromSchedule = 1 << 14,

    /// <summary>
    /// The job was enqueued with a unique key but does not hold it, because it has released the key or never acquired it. The
    /// index of unique keys lists the job as a former holder.
    /// </summary>
    HadKey = 1 << 15,
}
