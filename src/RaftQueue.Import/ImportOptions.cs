namespace RaftQueue.Import;

public sealed record ImportOptions
{
    /// <summary>The queues to import. If empty, all queues are imported.</summary>
    public IReadOnlyCollection<string> Queues { get; init; } = [];

    /// <summary>
    /// Whether to remove each batch of jobs from Redis once the cluster has stored it. Otherwise the jobs are copied.
    /// </summary>
    public bool Delete { get; init; }

    /// <summary>Whether to only count the jobs, without importing them.</summary>
    public bool DryRun { get; init; }

    /// <summary>Called after each batch with the number of entries processed and the total number at the start.</summary>
    public Action<long, long>? OnProgress { get; init; }
}
