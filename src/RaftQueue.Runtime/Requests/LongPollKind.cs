namespace RaftQueue.Runtime;

/// <summary>What a request waits for while it holds its connection.</summary>
public enum LongPollKind
{
    /// <summary>Jobs to lease.</summary>
    Lease,

    /// <summary>A job's result, capacity in a full queue, or events.</summary>
    Other,
}
