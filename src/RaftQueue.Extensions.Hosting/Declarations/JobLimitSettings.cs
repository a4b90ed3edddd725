namespace RaftQueue.Extensions.Hosting;

/// <summary>The fields of a limit that <c>AddJobLimit</c> declares. A null property keeps the value in the cluster.</summary>
public sealed record JobLimitSettings
{
    /// <summary>The maximum number of jobs that are leased concurrently, at least 1.</summary>
    public long? Concurrency { get; init; }

    /// <summary>The maximum rate at which jobs are leased.</summary>
    public QueueRate? Rate { get; init; }

    /// <summary>Whether the limit applies across the cluster, as a new limit does by default, or per shard.</summary>
    public LimitScope? Scope { get; init; }
}
