namespace RaftQueue.Client.Administration;

/// <summary>How a full queue handles new jobs.</summary>
public enum QueueFullBehavior
{
    /// <summary>A value from a newer server. A request that contains it is rejected with <c>invalid_request</c>.</summary>
    Unknown = -1,

    /// <summary>The enqueue is rejected with <c>queue_full</c>.</summary>
    Reject,

    /// <summary>The enqueue waits for capacity, and is rejected if the wait times out.</summary>
    Wait,
}
