namespace RaftQueue.Jobs;

/// <summary>The status of a job from the point of view of its dependents. The numbers are stored in logs and pages.</summary>
public enum DependencyStatus : byte
{
    /// <summary>The job is unfinished, for the first time or after a retry.</summary>
    Pending = 0,

    /// <summary>The job is dead or cancelled, and can still be retried.</summary>
    Failed = 1,

    /// <summary>Final: the job was deleted, purged, moved or reached the end of its retention before it succeeded.</summary>
    Lost = 2,

    /// <summary>Final: a later retry of the job does not affect the dependents that it has now.</summary>
    Succeeded = 3,

    /// <summary>
    /// Like <see cref="Succeeded"/>, through a late ack after the job had died. Dependents that died with it stay dead until they
    /// are retried, because a late ack does not undo the consequences of a death.
    /// </summary>
    SucceededLate = 4,
}
