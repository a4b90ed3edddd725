namespace RaftQueue.Checkers;

/// <summary>The kind of a client call, such as enqueue or ack. History files store it in the <c>f</c> field.</summary>
public enum OperationKind
{
    Enqueue,
    Lease,
    Ack,
    Nack,
    Extend,
    Release,
    Reschedule,
    Cancel,
    Read,
    ReadQueue,
    ListQueues,
    PutQueue,
    Purge,
    Redrive,

    /// <summary>Manually retries one finished job.</summary>
    Retry,

    /// <summary>Updates the fields of one job.</summary>
    Change,

    /// <summary>Cancels, retries, deletes or moves all jobs that match a filter.</summary>
    Bulk,

    /// <summary>Reads the progress of a purge, redrive or bulk change.</summary>
    ReadOperation,
    Pause,
    Resume,
    DeleteQueue,

    /// <summary>Sets or removes a named limit in one shard.</summary>
    PutLimit,
    PutSchedule,
    DeleteSchedule,
    PauseSchedule,
    ResumeSchedule,
    RunSchedule,
    BackfillSchedule,

    /// <summary>Reports the outcome of an external job.</summary>
    Complete,
}
