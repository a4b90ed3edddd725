namespace RaftQueue.Client.Administration;

/// <summary>A set of operations that a token may perform. Except for <see cref="Admin"/>, no role includes another.</summary>
public enum TokenRole
{
    /// <summary>A role that this version of the client does not know.</summary>
    Unknown,

    /// <summary>Reads jobs, queues, schedules, limits, events, metrics and the cluster's status.</summary>
    Read,

    /// <summary>Enqueues jobs, including follow-up jobs, and reads the jobs that this token enqueued.</summary>
    Enqueue,

    /// <summary>Leases jobs and reports their outcomes.</summary>
    Work,

    /// <summary>Changes jobs, queues, schedules and limits, completes external jobs, and runs bulk operations.</summary>
    Operate,

    /// <summary>Performs all operations on all queues, and manages tokens, members and backups.</summary>
    Admin,

    /// <summary>Takes backups, which contain the payloads of all queues.</summary>
    Backup,

    /// <summary>Reads <c>/metrics</c>.</summary>
    Metrics,

    /// <summary>Completes external jobs, and finds them by their unique key.</summary>
    Complete,
}
