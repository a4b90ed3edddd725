namespace RaftQueue.Jobs.State;

/// <summary>The purpose of a timer. Timers with the same time fire in this order. The numbers are stored in pages.</summary>
internal enum TimerKind
{
    None = 0,

    /// <summary>A lease ends. Value: the job's slot.</summary>
    LeaseEnd = 1,

    /// <summary>A job was not leased in time. Value: the job's slot.</summary>
    Expiry = 2,

    /// <summary>
    /// The earliest job in a queue's <see cref="DueTree"/> is due. The timer's value is twice the queue's page number, plus one
    /// if the tree holds jobs that are waiting for a retry.
    /// </summary>
    Due = 3,

    /// <summary>The time window during which a job holds its unique key ends. Value: the job's slot.</summary>
    UniqueWindow = 4,

    /// <summary>A finished job's retention period ends. The timer's value is the job's storage slot.</summary>
    Retention = 5,

    /// <summary>An idempotency key expires. The timer's value is the slot of the key's record.</summary>
    Idempotency = 6,

    /// <summary>
    /// A queue retains more finished jobs than allowed, so the excess must be removed. The timer's value is the queue's page
    /// number.
    /// </summary>
    Trim = 7,

    /// <summary>
    /// The retention period of a finished purge, redrive or bulk change ends. The timer's value is the slot of the operation's
    /// record.
    /// </summary>
    Operation = 8,

    /// <summary>
    /// The dependents of a job must be notified of its new status, or its outcome no longer has to be kept for dependents that
    /// were about to be enqueued. For the timer's value, see <see cref="Dependencies"/>.
    /// </summary>
    Dependents = 9,

    /// <summary>
    /// A named rate or concurrency limit may have free permits again, or its usage record may no longer be needed. The timer's
    /// value is that record's slot in <see cref="LimitUses"/>.
    /// </summary>
    Limit = 10,

    /// <summary>A deduplication key expires. Value: the slot of its record.</summary>
    Deduplication = 11,

    /// <summary>A recurring schedule is due. Value: its slot.</summary>
    Schedule = 12,

    /// <summary>
    /// Fires when a queue that had reached its rate limit may start a job again. The timer's value is the queue's page number.
    /// </summary>
    Permit = 13,

    /// <summary>
    /// Unblocks waiting jobs after a queue's <c>groupConcurrency</c> was raised, or its <c>onDead</c> became <c>continue</c>. The
    /// timer's value is the queue's page number.
    /// </summary>
    Groups = 14,

    /// <summary>
    /// Never fires; marks a message that is waiting for delivery to another shard. The timer's value is the message's slot in
    /// <see cref="Messages"/>.
    /// </summary>
    Message = 15,
}
