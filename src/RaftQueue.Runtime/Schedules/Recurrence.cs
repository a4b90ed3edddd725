using System.Diagnostics.CodeAnalysis;
using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>
/// The occurrences of a recurring schedule, defined by a cron expression, a fixed period or a number of months. They continue
/// beyond the schedule's end. Immutable.
/// </summary>
public sealed class Recurrence
{
    private readonly Func<long, long?> _next;

    /// <summary>The period, if it is fixed.</summary>
    private readonly long? _everyMs;

    private Recurrence(Func<long, long?> next, long? everyMs = null) => (_next, _everyMs) = (next, everyMs);

    /// <summary>Creates a recurrence from a cron expression. On failure, returns false and a user-facing error message.</summary>
    public static bool TryFromCron(
        string expression,
        DayMatch dayMatch,
        ZoneRules zone,
        [NotNullWhen(true)] out Recurrence? recurrence,
        out string error
    )
    {
        bool isCron = Cron.TryParse(expression, dayMatch, zone, out Cron? cron, out error);
        recurrence = isCron ? new Recurrence(cron!.Next) : null;
        return isCron;
    }

    /// <summary>Creates a recurrence with a fixed period of at least 1 ms.</summary>
    /// <param name="startMs">The first occurrence. Without it, the period counts from the time that a caller passes.</param>
    public static Recurrence Every(long milliseconds, long? startMs = null) =>
        new(
            afterMs => afterMs < startMs ? startMs : afterMs + milliseconds - ((afterMs - startMs ?? 0) % milliseconds),
            milliseconds
        );

    /// <summary>
    /// Creates the recurrence of a stored schedule with this machine's time zone data. On failure, returns false and a
    /// user-facing error message.
    /// </summary>
    public static bool TryCreate(ScheduleTiming schedule, [NotNullWhen(true)] out Recurrence? recurrence, out string error)
    {
        (recurrence, error) = (null, "");
        long? startMs = schedule.StartAtMs;
        if (schedule.EveryMs is { } everyMs)
            recurrence = Every(everyMs, startMs);
        else if (!ZoneDatabase.System.TryFind(schedule.TimeZone, out ZoneRules? zone, out error))
            return false;
        else if (schedule.EveryMonths is { } months)
            recurrence = new(new MonthlyAnchor(startMs!.Value, months, zone).Next);
        else if (Cron.TryParse(schedule.Cron!, schedule.DayMatch, zone, out Cron? cron, out error))
            recurrence = new(afterMs => cron.Next(afterMs < startMs ? startMs.Value - 1 : afterMs));
        return recurrence is not null;
    }

    /// <summary>
    /// Computes the next times of a stored schedule with this machine's time zone data. Returns false and a user-facing error
    /// message if there are none.
    /// </summary>
    /// <param name="missedUntilMs">Of the occurrences until this time and before the end, only the last is returned.</param>
    public static bool TryContinue(ScheduleTiming schedule, long missedUntilMs, out List<long> times, out string error)
    {
        times = [];
        if (!TryCreate(schedule, out Recurrence? recurrence, out error))
            return false;
        missedUntilMs = Math.Min(missedUntilMs, schedule.EndAtMs - 1 ?? long.MaxValue);
        times = recurrence.Next(recurrence.BeforeLast(schedule.AfterMs, missedUntilMs), schedule.FreeCapacity);
        error = times.Count == 0 ? "The schedule has no further occurrence." : "";
        return times.Count > 0;
    }

    /// <summary>
    /// Returns the next occurrences after <paramref name="afterMs"/>, which is an earlier occurrence or the schedule's start. All
    /// times are Unix milliseconds.
    /// </summary>
    public List<long> Next(long afterMs, int count) => [.. After(afterMs).Take(count)];

    /// <inheritdoc cref="Next(long, int)"/>
    public IEnumerable<long> After(long afterMs)
    {
        for (long? time = Next(afterMs); time is { } next; time = Next(next))
            yield return next;
    }

    /// <summary>
    /// Skips missed occurrences except the latest. Returns a time from which <c>Next</c> yields the last occurrence at or before
    /// <paramref name="untilMs"/>, or <paramref name="afterMs"/> if there is no occurrence between the two.
    /// </summary>
    public long BeforeLast(long afterMs, long untilMs)
    {
        if (Next(afterMs) is not { } first || first > untilMs)
            return afterMs;
        if (_everyMs is { } everyMs)
            return first + (((untilMs - first) / everyMs - 1) * everyMs);
        long low = afterMs;
        long high = untilMs;
        while (high - low > 1)
        {
            long middle = low + ((high - low) / 2);
            if (Next(middle) <= untilMs)
                low = middle;
            else
                high = middle;
        }

        return low;
    }

    private long? Next(long afterMs) => _next(afterMs) is <= JobLimits.MaxTimeMs and long time ? time : null;
}
