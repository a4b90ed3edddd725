namespace RaftQueue.Client;

/// <summary>How a schedule handles runs that are more than a minute late.</summary>
public enum MissedRuns
{
    /// <summary>A single job is enqueued, however many runs were missed.</summary>
    One,
    Skip,
    All,
}
