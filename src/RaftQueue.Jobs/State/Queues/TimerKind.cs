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
    /// The first job of a queue's <see cref="DueTree"/> is due. Value: the queue's page, doubled, plus one for retries.
    /// </summary>
    Due = 3,

    /// <summary>The window of a unique key ends. Value: the holder's slot.</summary>
    UniqueWindow = 4,

    /// <summary>A finished job's retention ends. Value: its slot.</summary>
    Retention = 5,

    /// <summary>An idempotency key expires. Value: its slot.</summary>
    Idempotency = 6,

    /// <summary>A queue retains more finished jobs than allowed. Value: its page.</summary>
    Trim = 7,

    /// <summary>A finished operation's retention ends. Value: its slot.</summary>
    Operation = 8,

    /// <summary>
    /// The dependents of a job must be notified of its new status, or the temporary retention of its outcome ends. Value: see
    /// <see cref="Dependencies"/>.
    /// </summary>
    Dependents = 9,

    /// <summary>
    /// A named limit may have capacity again, or may no longer be needed. Value: its slot in <see cref="LimitUses"/>.
    /// </summary>
    Limit = 10,

    /// <summary>A recurring schedule is due. Value: its slot.</summary>
    Schedule = 12,

    /// <summary>A queue whose rate was exhausted has a permit again. Value: its page.</summary>
    Permit = 13,

    /// <summary>A queue's group concurrency was raised. Value: its page.</summary>
    Groups = 14,

    /// <summary>
    /// Never fires; marks a message that is waiting for delivery to another shard. Value: its slot in <see cref="Messages"/>.
    /// </summary>
    Message = 15,
}
