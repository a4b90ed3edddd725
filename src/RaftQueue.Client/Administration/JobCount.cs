namespace RaftQueue.Client.Administration;

/// <summary>The number of jobs that match a filter.</summary>
public sealed record JobCount
{
    /// <summary>The number of jobs.</summary>
    public long Count { get; init; }

    /// <summary>The cluster time of the count, for <see cref="ChangeJobsOptions.CountedAt"/>.</summary>
    public DateTimeOffset CountedAt { get; init; }
}
