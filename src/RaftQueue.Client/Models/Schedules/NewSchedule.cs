using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>A recurring schedule, which enqueues a job at the times given by <see cref="Cron"/> or <see cref="Every"/>.</summary>
/// <param name="Queue">The queue that receives the jobs.</param>
public sealed record NewSchedule(string Queue)
{
    /// <summary>
    /// A cron expression: five fields (minute, hour, day of month, month, day of week), six fields starting with the second, or a
    /// macro such as <c>@daily</c>.
    /// </summary>
    public string? Cron { get; init; }

    /// <summary>
    /// The IANA or Windows time zone in which <see cref="Cron"/> is evaluated, such as <c>Europe/Berlin</c>. The default is UTC.
    /// </summary>
    public string? TimeZone { get; init; }

    /// <summary>How the two day fields of <see cref="Cron"/> combine. The default is <see cref="DayMatch.Either"/>.</summary>
    public DayMatch? DayMatch { get; init; }

    /// <summary>A fixed interval of at least one second. Cannot be combined with <see cref="Cron"/>.</summary>
    [JsonPropertyName("everyMs")]
    public TimeSpan? Every { get; init; }

    /// <summary>
    /// The job to enqueue, which must not set <see cref="NewJob.RunAt"/>. The default is a job without a payload.
    /// </summary>
    public NewJob? Job { get; init; }

    public MissedRuns? Missed { get; init; }

    public ScheduleOverlap? Overlap { get; init; }
}
