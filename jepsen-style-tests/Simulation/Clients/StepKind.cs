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

    /// <summary>
    /// Enqueues one batch of a <c>Burst</c>: many jobs that share the same run time, expiry, unique key window and retention.
    /// </summary>
    BurstEnqueue,

    /// <summary>Sends a lease request that waits for the burst's jobs.</summary>
    BurstWait,

    /// <summary>Acts on the burst's jobs just as they become due.</summary>
    BurstDue,

    /// <summary>Acts on the burst's jobs just as their leases, keys and lifetimes expire.</summary>
    BurstEnd,

    /// <summary>Acts on the burst's jobs just as their retention ends.</summary>
    BurstEvict,
}
