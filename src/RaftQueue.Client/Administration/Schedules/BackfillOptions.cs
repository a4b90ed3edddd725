namespace RaftQueue.Client.Administration;

/// <summary>The settings of a backfill.</summary>
public sealed record BackfillOptions
{
    /// <summary>Whether to list the occurrences without enqueuing them.</summary>
    public bool DryRun { get; init; }

    /// <summary>
    /// A condition for the schedule. To enqueue exactly what a dry run listed, pass its <see cref="Backfill.ETag"/> to
    /// <see cref="ScheduleCondition.IfMatch"/>.
    /// </summary>
    public ScheduleCondition? Condition { get; init; }

    /// <summary>
    /// Makes it safe to repeat the call, for example after <see cref="RaftQueueException.IsOutcomeUnknown"/>: a repetition
    /// returns the first result. By default, each call has a new key. A dry run does not use up the key.
    /// </summary>
    public string? IdempotencyKey { get; init; }
}
