using System.Text;

namespace RaftQueue.Jobs;

/// <summary>The input that the leader needs to compute the next fire times of a recurring schedule.</summary>
/// <param name="Name">The schedule's name in UTF-8.</param>
/// <param name="Number">Distinguishes the schedule's fire times from earlier ones under the same name.</param>
/// <param name="Cron">The cron expression, or null if the schedule has an interval.</param>
/// <param name="DayMatch">How the two day fields of <paramref name="Cron"/> combine.</param>
/// <param name="TimeZone">An IANA or Windows time zone name, or null for UTC.</param>
/// <param name="EveryMs">The interval between fire times.</param>
/// <param name="Missed">The policy for missed times. Unless all of them are fired, only the last one must be computed.</param>
/// <param name="AfterMs">All fire times up to this time (Unix ms) are already known.</param>
/// <param name="FreeCapacity">How many more fire times the schedule can store.</param>
public sealed record ScheduleTiming(
    byte[] Name,
    ulong Number,
    string? Cron,
    DayMatch DayMatch,
    string? TimeZone,
    long? EveryMs,
    MissedChoice Missed,
    long AfterMs,
    int FreeCapacity
)
{
    /// <inheritdoc cref="ScheduleSpec.StartAtMs"/>
    public long? StartAtMs { get; init; }

    /// <inheritdoc cref="ScheduleSpec.EndAtMs"/>
    public long? EndAtMs { get; init; }

    /// <inheritdoc cref="ScheduleSpec.EveryMonths"/>
    public int? EveryMonths { get; init; }

    /// <summary>Describes a schedule that has stored <paramref name="count"/> upcoming fire times.</summary>
    public static ScheduleTiming Of(byte[] name, ulong number, scoped in ScheduleSpec spec, long knownThroughMs, int count) =>
        new(
            name,
            number,
            spec.Cron.IsEmpty ? null : Encoding.UTF8.GetString(spec.Cron),
            spec.DayMatch,
            spec.TimeZone.IsEmpty ? null : Encoding.UTF8.GetString(spec.TimeZone),
            spec.EveryMs,
            spec.Missed,
            knownThroughMs,
            JobLimits.KnownScheduleTimes - count
        )
        {
            StartAtMs = spec.StartAtMs,
            EndAtMs = spec.EndAtMs,
            EveryMonths = spec.EveryMonths,
        };
}
