namespace RaftQueue.Client;

/// <summary>What happens to a job when one of its dependencies dies or is cancelled.</summary>
public enum DependencyFailureBehavior
{
    /// <summary>A value from a newer server. A request that contains it is rejected with <c>invalid_request</c>.</summary>
    Unknown = -1,

    /// <summary>The job dies immediately.</summary>
    Die,

    /// <summary>The job still runs, once all its dependencies have finished.</summary>
    Run,
}
