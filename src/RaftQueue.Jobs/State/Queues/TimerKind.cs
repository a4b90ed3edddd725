namespace RaftQueue.Jobs.State;

/// <summary>What a timer is for. At one time they fire in this order; the numbers stand in pages.</summary>
internal enum TimerKind
{
    None = 0,

    /// <summary>A lease ends. Value: the job's slot.</summary>
    LeaseEnd = 1,

    /// <summary>A job was not leased in time. Value: the job's slot.</summary>
    Expiry = 2,

    /// <summary>The first job of a queue's <see cref="DueTree"/>. Value: the queue's page, doubled, plus one for retries.</summary>
    Due = 3,

    /// <summary>The window of a unique key ends. Value: the holder's slot.</summary>
    UniqueWindow = 4,

    /// <summary>A finished job is forgotten. Value: its slot.</summary>
    Retention = 5,

    /// <summary>An idempotency key is forgotten. Value: its slot.</summary>
    Idempotency = 6,

    /// <summary>A queue keeps more finished jobs than it may. Value: its page.</summary>
    Trim = 7,

    /// <summary>An operation that is done is forgotten. Value: its slot.</summary>
    Operation = 8,

    /// <summary>The status of a dependency has changed, or a hold on it ends. Value: see <see cref="Dependencies"/>.</summary>
    Dependents = 9,

    /// <summary>A named limit may have room, or be needed no longer. Value: its slot among the <see cref="LimitUses"/>.</summary>
    Limit = 10,

    /// <summary>A recurring schedule is due. Value: its slot.</summary>
    Schedule = 12,

    /// <summary>A queue that had none left has a permit for a lease. Value: its page.</summary>
    Permit = 13,

    /// <summary>The groups of a queue have more places than before. Value: its page.</summary>
    Groups = 14,

    /// <summary>Never fires: something is to be brought to another shard. Value: its slot among the <see cref="Messages"/>.</summary>
    Message = 15,
}
