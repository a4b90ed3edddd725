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

    /// <summary>The job was scheduled by a failed attempt and is in the retry tree.</summary>
    Retrying = 1 << 7,

    /// <summary>The job has been leased since it was enqueued, rescheduled or explicitly retried.</summary>
    Started = 1 << 8,

    /// <summary>
    /// The job is invisible to readers. Its record remains because it holds a unique key until the key's window ends.
    /// </summary>
    Ghost = 1 << 9,

    /// <summary>The job is ready after a release, and is among the queue's <see cref="ReturnedJobs"/>.</summary>
    Returned = 1 << 10,

    /// <summary>The job has a group, which is stored in its <see cref="RareFields"/>.</summary>
    Grouped = 1 << 12,

    /// <summary>The job holds a slot of its group (see <see cref="Groups"/>).</summary>
    HasGroupSlot = 1 << 13,

    /// <summary>The job was created by a recurring schedule, whose name is stored in its <see cref="RareFields"/>.</summary>
    FromSchedule = 1 << 14,

    /// <summary>
    /// The job has a unique key that it no longer holds, or never held. The key index lists it as a former holder.
    /// </summary>
    HadKey = 1 << 15,
}
