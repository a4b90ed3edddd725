namespace RaftQueue.Client;

/// <summary>What happens when a job is enqueued with a unique key that another job holds.</summary>
public enum UniqueConflict
{
    /// <summary>A value from a newer server. A request that contains it is rejected with <c>invalid_request</c>.</summary>
    Unknown = -1,

    /// <summary>The existing job is returned unchanged.</summary>
    Return,

    /// <summary>The enqueue fails with <c>unique_conflict</c>.</summary>
    Reject,

    /// <summary>
    /// The latest version runs last. A waiting job gets the payload and due time of the new one. If the existing job is running,
    /// the new job runs after it, except with <see cref="UniqueUntil.Window"/>, which returns the running job unchanged.
    /// </summary>
    Replace,
}
