using System.CommandLine;
using RaftQueue.Runtime;

namespace RaftQueue.Commands;

/// <summary>A time as it was typed for a schedule. Without an offset, it is a wall time in the schedule's zone.</summary>
/// <param name="Value">The time, with a wall time read as UTC, or null for <c>none</c>.</param>
internal sealed record ScheduleTime(string Text, DateTimeOffset? Value, bool IsWallTime)
{
    private const long DayMs = TimeSpan.MillisecondsPerDay;

    /// <summary>Creates an option whose value is a timestamp, <c>now</c> or, if it can be removed, <c>none</c>.</summary>
    public static Option<ScheduleTime?> Option(string name, string description, bool isRemovable) =>
        new(name)
        {
            Description = description + " Without an offset, it is in the schedule's time zone.",
            HelpName = isRemovable ? "2030-01-31T12:00|now|none" : "2030-01-31T12:00|now",
            Required = !isRemovable,
            CustomParser = result =>
            {
                string text = result.Tokens.Single().Value;
                if (text == "now")
                    return new(text, DateTimeOffset.UtcNow, IsWallTime: false);
                if (text == "none" && isRemovable)
                    return new(text, Value: null, IsWallTime: false);
                if (Times.Parse(text) is { } time)
                    return new(text, time, !Times.HasOffset(text));
                result.AddError(
                    $"\"{text}\" is not a valid time; use a value such as 2030-01-31T12:00, 2030-01-31T12:00+01:00 or now."
                );
                return null;
            },
        };

    /// <summary>Returns the instant, for a schedule with this zone. Null is UTC.</summary>
    /// <exception cref="UsageException">The zone is unknown, or a clock change skips or repeats the wall time.</exception>
    public DateTimeOffset? In(string? zone)
    {
        if (!IsWallTime)
            return Value;
        if (!ZoneDatabase.System.TryFind(zone, out ZoneRules? rules, out string error))
            throw new UsageException($"cannot read {Text} without an offset. {error}");

        // The offsets a day before and after include those on both sides of any clock change that affects the wall time.
        long wallMs = Value!.Value.ToUnixTimeMilliseconds();
        long[] offsets =
        [
            .. new[] { wallMs - DayMs, wallMs + DayMs }
                .Select(timeMs => rules.OffsetAt(timeMs).OffsetMs)
                .Distinct()
                .Where(offsetMs => rules.OffsetAt(wallMs - offsetMs).OffsetMs == offsetMs),
        ];
        if (offsets is not [var only])
            throw new UsageException(
                $"a clock change in {zone} {(offsets is [] ? "skips" : "repeats")} {Text}; add an offset, or use another time."
            );
        long utcMs = wallMs - only;
        return utcMs >= 0 && utcMs <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            ? DateTimeOffset.FromUnixTimeMilliseconds(utcMs)
            : throw new UsageException($"{Text} is not between the years 1970 and 9999.");
    }
}
