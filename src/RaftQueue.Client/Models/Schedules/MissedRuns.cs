namespace RaftQueue.Client;

/// <summary>How a schedule handles runs that are more than a minute late.</summary>
public enum MissedRuns
{
    /// <summary>One job is enqueued for all missed runs together.</summary>
    One,
    Skip,
    All,
}
