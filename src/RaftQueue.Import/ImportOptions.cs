using RaftQueue.Client;

namespace RaftQueue.Import;

public sealed record ImportOptions
{
    /// <summary>
    /// Returns the times after a given one at which the cluster would fire a cron schedule, or none if the schedule is invalid.
    /// </summary>
    public required Func<NewSchedule, DateTimeOffset, IEnumerable<DateTimeOffset>> Occurrences { get; init; }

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
