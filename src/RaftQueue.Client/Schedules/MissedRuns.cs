namespace RaftQueue.Client;

/// <summary>How a schedule handles runs that are more than a minute late.</summary>
public enum MissedRuns
{
    /// <summary>A value from a newer server. A request that contains it is rejected with <c>invalid_request</c>.</summary>
    Unknown = -1,

    /// <summary>A single job is enqueued, however many runs were missed.</summary>
    One,
    Skip,
    All,
}
