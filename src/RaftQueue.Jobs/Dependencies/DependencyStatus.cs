namespace RaftQueue.Jobs;

/// <summary>The status of a job from the point of view of its dependents. The numbers are stored in logs and pages.</summary>
public enum DependencyStatus : byte
{
    /// <summary>The job has not finished yet, or has been retried after a failure.</summary>
    Pending = 0,

    /// <summary>The job is dead or cancelled, and can still be retried.</summary>
    Failed = 1,

    /// <summary>
    /// The job was deleted, purged, moved or expired from retention without having succeeded. This status is final.
    /// </summary>
    Lost = 2,

    /// <summary>The job succeeded. This status is final for its current dependents, even if the job is retried later.</summary>
    Succeeded = 3,
}
