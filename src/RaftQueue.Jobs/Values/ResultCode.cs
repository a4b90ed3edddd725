namespace RaftQueue.Jobs;

/// <summary>What became of a command. Everything but <see cref="Ok"/> changed nothing.</summary>
public enum ResultCode : byte
{
    Ok = 0,

    /// <summary>A lease request that found nothing. Its request number may be used again.</summary>
    Empty = 1,

    /// <summary>The request number was applied before: the first copy decided.</summary>
    DuplicateRequest = 2,
    InvalidCommand = 3,
    UniqueConflict = 4,
    IdempotencyConflict = 5,
    JobNotFound = 6,
    QueueNotFound = 7,
    WrongState = 8,
    VersionMismatch = 9,
    QueueFull = 10,
    TooManyQueues = 11,

    /// <summary>As many idempotency keys are remembered as may be, and the oldest is too young to make way.</summary>
    IdempotencyFull = 12,

    /// <summary>The state is above its high-water mark: no new work.</summary>
    StateFull = 13,

    /// <summary>Too many purges, redrives and bulk changes are running, or too many finished ones are kept.</summary>
    OperationsFull = 14,

    /// <summary>The batch has more jobs than the queue may hold at all.</summary>
    BatchTooLarge = 15,

    ScheduleNotFound = 20,

    /// <summary>There are as many recurring schedules as there may be.</summary>
    SchedulesFull = 21,
    LimitNotFound = 22,

    /// <summary>As many named limits are set as may be.</summary>
    LimitsFull = 23,

    /// <summary>
    /// A backup has paused the exchange of messages with other shards. Only nodes receive this code; they retry.
    /// </summary>
    DeliveryPaused = 30,
}
