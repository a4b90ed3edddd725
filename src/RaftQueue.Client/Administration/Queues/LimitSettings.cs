namespace RaftQueue.Client.Administration;

/// <summary>The settings of a named limit, which needs a concurrency, a rate or both.</summary>
public sealed record LimitSettings
{
    /// <summary>The maximum number of jobs that are leased concurrently, 0 to lease none, or null for no limit.</summary>
    public long? Concurrency { get; init; }

    /// <summary>The maximum rate at which jobs are leased, or null for no limit.</summary>
    public QueueRate? Rate { get; init; }

    /// <summary>Whether the limit applies across the cluster (the default) or per shard.</summary>
    public LimitScope Scope { get; init; } = LimitScope.Cluster;
}
