namespace RaftQueue.Client;

/// <summary>How long a job holds its unique key.</summary>
public enum UniqueUntil
{
    /// <summary>A value from a newer server. A request that contains it is rejected with <c>invalid_request</c>.</summary>
    Unknown = -1,

    /// <summary>Until the job succeeds, dies, is cancelled or is deleted.</summary>
    Finished,

    /// <summary>Until the job is first leased.</summary>
    Leased,

    /// <summary>For a fixed time after the job is enqueued, regardless of its state.</summary>
    Window,
}
