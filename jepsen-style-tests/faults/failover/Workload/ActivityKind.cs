namespace RaftQueue.Failover;

/// <summary>What a customer of the application does in each round. Each kind has a queue with its name in lowercase.</summary>
internal enum ActivityKind
{
    /// <summary>Schedules jobs for up to two seconds later.</summary>
    Reminders,

    /// <summary>Requests the same export several times, in a queue with <c>uniqueBy</c>.</summary>
    Exports,

    /// <summary>Enqueues jobs in one group, some of which fail once.</summary>
    Bookings,

    /// <summary>
    /// Enqueues jobs in one group for an ordered batch handler, which forwards each to a group in another queue.
    /// </summary>
    Changes,

    /// <summary>Enqueues jobs with steps and a follow-up job, and sends each of their messages twice.</summary>
    Orders,

    /// <summary>Enqueues jobs in two queues that share a concurrency limit.</summary>
    Mails,

    /// <summary>Enqueues jobs that run longer than a lease, and reads their progress.</summary>
    Imports,

    /// <summary>Enqueues jobs that die or are postponed, which an operator then edits and retries.</summary>
    Repairs,

    /// <summary>Enqueues jobs that outlast the workers' grace period, and whose handlers return early if cancelled.</summary>
    Mailings,

    /// <summary>Enqueues jobs that order from the faster of two suppliers, and are then replayed.</summary>
    Purchases,

    /// <summary>Saves a document several times, and replaces its job each time, mostly while that job runs.</summary>
    Versions,
}
