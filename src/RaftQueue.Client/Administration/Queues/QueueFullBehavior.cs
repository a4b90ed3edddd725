namespace RaftQueue.Client.Administration;

/// <summary>How a full queue handles new jobs.</summary>
public enum QueueFullBehavior
{
    /// <summary>The enqueue is rejected with <c>queue_full</c>.</summary>
    Reject,

    /// <summary>The enqueue waits for capacity, and is rejected if the wait times out.</summary>
    Wait,
}
