namespace RaftQueue.Runtime;

/// <summary>
/// Repeats the day of the month and the wall time of a start, every few months. A shorter month uses its last day. Each
/// occurrence is computed from the start, so the day does not drift. All times are Unix milliseconds. Immutable.
/// </summary>
public sealed class MonthlyAnchor(long startMs, int everyMonths, ZoneRules zone)
{
    private const long DayMs = 86_400_000;

    /// <summary>The start of the year 9800, after which the longest interval could leave the calendar.</summary>
    private const long EndOfCalendarMs = 247_090_953_600_000;

    /// <summary>Returns the first occurrence after the given time, or null at the end of the calendar.</summary>
    public long? Next(long afterMs)
    {
        if (afterMs < startMs)
            return startMs;
        if (afterMs >= EndOfCalendarMs)
            return null;
        var anchor = DateTimeOffset.FromUnixTimeMilliseconds(startMs + zone.OffsetAt(startMs).OffsetMs);
        var after = DateTimeOffset.FromUnixTimeMilliseconds(afterMs);
        // The zone's calendar can still be in the previous month.
        int months = ((after.Year - anchor.Year) * 12) + after.Month - anchor.Month - 1;
        for (int period = Math.Max(1, months / everyMonths); ; period++)
        {
            long timeMs = TimeOf(anchor.AddMonths(period * everyMonths).ToUnixTimeMilliseconds());
            if (timeMs > afterMs)
                return timeMs;
        }
    }

    /// <summary>As in <see cref="Cron"/>, a skipped time is the end of the gap, and a repeated time its first.</summary>
    private long TimeOf(long wallMs)
    {
        for (long fromMs = wallMs - DayMs; ; )
        {
            (long offsetMs, long untilMs) = zone.OffsetAt(fromMs);
            if (wallMs - offsetMs < untilMs)
                return Math.Max(wallMs - offsetMs, fromMs);
            fromMs = untilMs;
        }
    }
}
