namespace RaftQueue.Client.Administration;

/// <summary>The action to apply to all jobs that match a filter.</summary>
public enum BulkAction
{
    /// <summary>A value from a newer server. A request that contains it is rejected with <c>invalid_request</c>.</summary>
    Unknown = -1,

    /// <summary>
    /// Cancels unfinished jobs, and confirms the cancellation of jobs that a dependency cancelled. With
    /// <see cref="JobFilter.HoldsGroup"/>, it cancels the dead jobs that hold their groups.
    /// </summary>
    Cancel,

    /// <summary>
    /// Makes dead jobs ready again and resets their attempt counts. It includes cancelled jobs only if the filter selects them by
    /// their state or id. If <see cref="JobFilter.Retrying"/> is true, it instead makes the jobs that wait in their backoff due,
    /// and keeps their attempt counts.
    /// </summary>
    Retry,

    /// <summary>Deletes finished jobs.</summary>
    Delete,

    /// <summary>Moves waiting or dead jobs. Each becomes a new job in another queue, and the original is cancelled.</summary>
    Move,

    /// <summary>Moves each dead letter back to the queue in which it died, and skips other jobs.</summary>
    Return,
}
