namespace RaftQueue.Jobs;

/// <summary>
/// The action that a bulk change applies to the jobs that match its filter. The numbers are stored in logs and pages.
/// </summary>
public enum BulkAction : byte
{
    /// <summary>Cancels unfinished jobs, and confirms the cancellation of jobs that a dependency cancelled.</summary>
    Cancel = 1,

    /// <summary>Restarts dead and cancelled jobs.</summary>
    Retry = 2,

    /// <summary>Deletes finished jobs. A purge or queue deletion uses it to delete all jobs that are not leased.</summary>
    Delete = 3,

    /// <summary>Moves waiting and dead jobs to another queue.</summary>
    Move = 4,

    /// <summary>
    /// Moves each dead letter to the queue in which it died. Other jobs move to the operation's target queue, if it has one.
    /// </summary>
    MoveBack = 5,

    /// <summary>Ends the backoff of jobs that have failed. The filter must have <see cref="JobFilter.Retrying"/> set.</summary>
    RetryNow = 6,
}
