namespace RaftQueue.Simulation;

/// <summary>What a client does in one step. A step that has no lease or job to act on enqueues instead.</summary>
internal enum StepKind
{
    Enqueue,
    EnqueueBatch,

    /// <summary>
    /// Retries a request with the same idempotency key, possibly while the original is in flight or with a different body.
    /// </summary>
    Repeat,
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
    Retry,
    Change,
    Bulk,
    ReadOperation,
    Schedule,

    /// <summary>Sets or removes a limit on a queue.</summary>
    Limit,

    /// <summary>Extends or ends a recent lease, usually with a resume state.</summary>
    ContinueWork,

    /// <summary>Releases a recent lease and makes its job wait for new children or for external jobs.</summary>
    Wait,
    EnqueueExternal,
    Complete,

    /// <summary>Enqueues a job that replaces the holder of one of two keys.</summary>
    EnqueueVersion,

    /// <summary>Enqueues up to three jobs of one group.</summary>
    EnqueueEvents,

    /// <summary>Acks, reschedules or kills the job of the latest lease.</summary>
    FinishOrKill,

    /// <summary>Retries or cancels a job that a client has killed.</summary>
    HandleDeath,
    PutOnDead,

    /// <summary>
    /// Enqueues one batch of a <c>Burst</c>: many jobs that share the same run time, expiry, unique key window and retention.
    /// </summary>
    BurstEnqueue,

    /// <summary>Sends a lease request that waits for the jobs of a <c>Burst</c> (many jobs with identical timing).</summary>
    BurstWait,

    /// <summary>Makes calls on the jobs of a <c>Burst</c> (many jobs with identical timing) just as they become due.</summary>
    BurstDue,

    /// <summary>
    /// Makes calls on the jobs of a <c>Burst</c> (many jobs with identical timing) just as the jobs, their leases and their
    /// unique keys expire.
    /// </summary>
    BurstEnd,

    /// <summary>
    /// Makes calls on the jobs of a <c>Burst</c> (many jobs with identical timing) just as their retention ends and they are
    /// removed.
    /// </summary>
    BurstEvict,
}
