namespace RaftQueue.Client;

/// <summary>What happens to a job when one of its dependencies dies or is cancelled.</summary>
public enum DependencyFailureBehavior
{
    /// <summary>The job dies immediately.</summary>
    Die,

    /// <summary>The job still runs, once all its dependencies have finished.</summary>
    Run,
}
