namespace RaftQueue.Client;

/// <summary>How long a job holds its unique key.</summary>
public enum UniqueUntil
{
    /// <summary>Until the job succeeds, dies, is cancelled or is deleted.</summary>
    Finished,

    /// <summary>Until the job is first leased.</summary>
    Leased,

    /// <summary>For a fixed time after the job is enqueued, regardless of its state.</summary>
    Window,
}
