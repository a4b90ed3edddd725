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

    /// <summary>If the existing job is not leased, its payload and due time are replaced with those of the new job.</summary>
    Replace,
}
