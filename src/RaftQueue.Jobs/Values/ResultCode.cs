namespace RaftQueue.Jobs;

/// <summary>The outcome of a command. Any code other than <see cref="Ok"/> means that the command changed nothing.</summary>
public enum ResultCode : byte
{
    Ok = 0,

    /// <summary>
    /// A lease request found no job. The request is not recorded as applied, so it can be submitted again with the same request
    /// number without counting as a duplicate.
    /// </summary>
    Empty = 1,

    /// <summary>
    /// The command is a second copy of a request that was already applied, as identified by its request number. It is ignored,
    /// and the first copy's outcome holds.
    /// </summary>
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

    /// <summary>The limit on idempotency keys has been reached, and the oldest key is too recent to be evicted.</summary>
    IdempotencyFull = 12,

    /// <summary>
    /// The shard's stored data has reached its size limit, so commands that add data, such as enqueues, are rejected.
    /// </summary>
    StateFull = 13,

    /// <summary>Too many purges, redrives and bulk changes are running.</summary>
    OperationsFull = 14,

    /// <summary>The batch has more jobs than the queue's total capacity.</summary>
    BatchTooLarge = 15,

    ScheduleNotFound = 20,

    /// <summary>The limit on recurring schedules has been reached.</summary>
    SchedulesFull = 21,
    LimitNotFound = 22,

    /// <summary>The maximum number of named limits has been reached.</summary>
    LimitsFull = 23,

    /// <summary>The command would create more queues than a quota's <c>maxQueues</c> allows.</summary>
    QueueQuotaExceeded = 24,

    /// <summary>The command would store more than a quota's <c>maxBytes</c> allows.</summary>
    ByteQuotaExceeded = 25,
    QuotaNotFound = 26,

    /// <summary>The maximum number of quotas has been reached.</summary>
    QuotasFull = 27,

    /// <summary>The jobs of a backfill exceed <see cref="JobLimits.MaxBackfillBytes"/>.</summary>
    BackfillTooLarge = 28,

    /// <summary>A schedule's end has passed again while it still owes runs from before an earlier end.</summary>
    ScheduleIsBehind = 29,

    /// <summary>
    /// A backup has paused the exchange of messages with other shards. The sending node retries, so clients never see this code.
    /// </summary>
    DeliveryPaused = 30,

    /// <summary>The caller's access token has been revoked.</summary>
    Unauthorized = 40,

    /// <summary>The command concerns a queue that the caller's access token may not use.</summary>
    Forbidden = 41,
    TokenNotFound = 42,

    /// <summary>The maximum number of secrets has been reached.</summary>
    TokensFull = 43,

    /// <summary>
    /// A follow-up job refers to an earlier one whose id is assigned by a third shard, or is not known in time.
    /// </summary>
    ReferencesOtherShard = 50,

    /// <summary>A released job is to wait for a follow-up job of another shard.</summary>
    WaitsForOtherShard = 51,

    /// <summary>A release with dependencies, or one of its follow-up jobs, names the id of a job that is not external.</summary>
    WaitsForOrdinaryJob = 52,

    /// <summary>A follow-up job of a waiting release is in a group that the released job or an ancestor holds.</summary>
    WaitsForOwnGroup = 53,

    /// <summary>A follow-up job of a release with dependencies has the unique key of a job that is not external.</summary>
    WaitsForDuplicate = 54,

    /// <summary>A release would give its job more than <see cref="JobLimits.MaxDependencies"/> dependencies.</summary>
    TooManyDependencies = 55,

    /// <summary>A message would exceed the number or the total size of the messages that one job can hold.</summary>
    MailboxFull = 56,

    /// <summary>A job has messages, and the command has no <see cref="MessageChoice"/> that applies to it.</summary>
    HasMessages = 57,

    /// <summary>A change would give another payload to a job with a resume state, and does not ask to clear that state.</summary>
    HasResumeState = 58,
}
