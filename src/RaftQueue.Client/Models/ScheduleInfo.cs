using System.Text.Json.Serialization;

namespace RaftQueue.Client.Models;

/// <summary>A recurring schedule, as returned by the server.</summary>
public sealed record ScheduleInfo
{
    public required string Name { get; init; }

    public string? Cron { get; init; }

    public string? TimeZone { get; init; }

    public DayMatch DayMatch { get; init; }

    [JsonPropertyName("everyMs")]
    public TimeSpan? Every { get; init; }

    public int? EveryMonths { get; init; }

    /// <summary>The earliest time of an occurrence.</summary>
    public DateTimeOffset? StartAt { get; init; }

    /// <summary>The time before which all occurrences lie.</summary>
    public DateTimeOffset? EndAt { get; init; }

    public required string Queue { get; init; }

    /// <summary>The job template, as it was submitted.</summary>
    public JsonText? Job { get; init; }

    /// <summary>
    /// Whether the payload and headers were omitted from <see cref="Job"/>, because the client's token lacks
    /// <see cref="NewToken.Payloads"/>. Replacing the schedule with such a template would erase them.
    /// </summary>
    public bool PayloadHidden { get; init; }

    public MissedRuns Missed { get; init; }

    public ScheduleOverlap Overlap { get; init; }

    public bool Paused { get; init; }

    /// <summary>Whether no occurrence is left before <see cref="EndAt"/>. The schedule stays until it is deleted.</summary>
    public bool Ended { get; init; }

    /// <summary>
    /// Identifies the definition, for <see cref="ScheduleCondition.IfMatch"/>. Firing, pausing and resuming do not change it. It
    /// is null before cluster version 5.
    /// </summary>
    [JsonPropertyName("etag")]
    public string? ETag { get; init; }

    /// <summary>Up to five next run times. The list is empty if the schedule has <see cref="Ended"/>.</summary>
    public IReadOnlyList<DateTimeOffset> NextRuns { get; init; } = [];

    /// <summary>The id of the job that the schedule created most recently.</summary>
    public string? LastJob { get; init; }

    /// <summary>The most recent rejection of one of the schedule's jobs, or why its next times cannot be computed.</summary>
    public ScheduleError? LastError { get; init; }

    /// <summary>
    /// Returns the definition, to change and store it: <c>await jobs.PutScheduleAsync(name, schedule.ToNewSchedule() with { EndAt
    /// = end })</c>.
    /// </summary>
    /// <remarks>
    /// Its <see cref="NewSchedule.Condition"/> makes the put fail with <c>version_mismatch</c> if the schedule has since been
    /// changed or deleted, and with <c>upgrade_required</c> before cluster version 5. Set it to null to overwrite instead.
    /// </remarks>
    /// <exception cref="InvalidOperationException">The payload is hidden; see <see cref="PayloadHidden"/>.</exception>
    public NewSchedule ToNewSchedule() =>
        PayloadHidden
            ? throw new InvalidOperationException(
                $"The token may not read the payload and headers of schedule {Name}, so storing it again would erase them. "
                    + "Use a token that may read payloads, or pass the whole job to ToNewSchedule."
            )
            : ToNewSchedule(Job?.To(ClientJson.Default.NewJob) ?? new());

    /// <summary>Returns the definition with another job. This also works if the payload is hidden.</summary>
    /// <inheritdoc cref="ToNewSchedule()" path="/remarks"/>
    public NewSchedule ToNewSchedule(NewJob job) =>
        new(Queue)
        {
            Cron = Cron,
            TimeZone = TimeZone,
            // The default is omitted, because the server accepts the field only with a cron expression.
            DayMatch = DayMatch == DayMatch.Either ? null : DayMatch,
            Every = Every,
            EveryMonths = EveryMonths,
            StartAt = StartAt,
            EndAt = EndAt,
            Job = job ?? throw new ArgumentNullException(nameof(job)),
            Missed = Missed,
            Overlap = Overlap,
            Condition = ETag is null ? ScheduleCondition.IfExists : ScheduleCondition.IfMatch(ETag),
        };
}
