namespace RaftQueue.Jobs;

/// <summary>
/// The state of a job; docs/internals/architecture.md lists the transitions. The numbers are stored in logs, pages and results.
/// </summary>
public enum JobState : byte
{
    /// <summary>The job is waiting for its due time, because it was delayed or will be retried after a failed attempt.</summary>
    Scheduled = 0,

    /// <summary>The job is available to workers.</summary>
    Ready = 1,

    /// <summary>A worker holds the job until its lease ends.</summary>
    Leased = 2,

    /// <summary>The job completed successfully. It is kept until its retention ends.</summary>
    Succeeded = 3,

    /// <summary>
    /// The job failed permanently for a <see cref="JobReason"/>. It is kept until its retention ends, and can be retried
    /// manually.
    /// </summary>
    Dead = 4,

    /// <summary>
    /// The job was cancelled or moved to another queue, such as a dead letter queue. It is kept until its retention ends.
    /// </summary>
    Cancelled = 5,

    /// <summary>The job waits for dependencies or a predecessor, or is due and waits for earlier jobs of its group.</summary>
    Blocked = 6,
}
