namespace RaftQueue.Client.Administration;

/// <summary>An occurrence of a backfill.</summary>
public sealed record BackfillJob
{
    /// <summary>The time of the occurrence, which the job has as <see cref="JobInfo.ScheduledFor"/>.</summary>
    public required DateTimeOffset ScheduledFor { get; init; }

    /// <summary>The job's id, or null in a dry run.</summary>
    public string? Id { get; init; }
}
