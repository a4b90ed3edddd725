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

    /// <summary>The next five run times.</summary>
    public IReadOnlyList<DateTimeOffset> NextRuns { get; init; } = [];

    /// <summary>The id of the job that the schedule created most recently.</summary>
    public string? LastJob { get; init; }

    /// <summary>The most recent rejection of one of the schedule's jobs, or why its next times cannot be computed.</summary>
    public ScheduleError? LastError { get; init; }
}
