using System.Diagnostics.CodeAnalysis;
using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>
/// The occurrences of a recurring schedule, defined by a cron expression in a time zone or by a fixed period. Immutable.
/// </summary>
public sealed class Recurrence
{
    private readonly Cron? _cron;
    private readonly long _everyMs;

    private Recurrence(Cron? cron, long everyMs)
    {
        _cron = cron;
        _everyMs = everyMs;
    }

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
        recurrence = isCron ? new Recurrence(cron, 0) : null;
        return isCron;
    }

    /// <summary>Creates a recurrence with a fixed period of at least 1 ms.</summary>
    public static Recurrence Every(long milliseconds) => new(null, milliseconds);

    /// <summary>
    /// Computes the next times of a stored schedule with this machine's time zone data. Returns false and a user-facing error
    /// message if there are none.
    /// </summary>
    /// <param name="missedUntilMs">Of the occurrences until this time, only the last is returned.</param>
    public static bool TryContinue(ScheduleTiming schedule, long missedUntilMs, out List<long> times, out string error)
    {
        (times, error) = ([], "");
        Recurrence? recurrence = null;
        if (schedule.EveryMs is { } everyMs)
            recurrence = Every(everyMs);
        else if (ZoneDatabase.System.TryFind(schedule.TimeZone, out ZoneRules? zone, out error))
            TryFromCron(schedule.Cron!, schedule.DayMatch, zone, out recurrence, out error);
        if (recurrence is null)
            return false;
        times = recurrence.Next(recurrence.BeforeLast(schedule.AfterMs, missedUntilMs), schedule.FreeCapacity);
        error = times.Count == 0 ? "The schedule has no further occurrence." : "";
        return times.Count > 0;
    }

    /// <summary>
    /// Returns the next occurrences after <paramref name="afterMs"/>, which is an earlier occurrence or the schedule's start. All
    /// times are Unix milliseconds.
    /// </summary>
    public List<long> Next(long afterMs, int count)
    {
        var times = new List<long>(count);
        for (long? time = Next(afterMs); time is { } next && times.Count < count; time = Next(next))
            times.Add(next);
        return times;
    }

    /// <summary>
    /// Skips missed occurrences except the latest. Returns a time from which <c>Next</c> yields the last occurrence at or before
    /// <paramref name="untilMs"/>, or <paramref name="afterMs"/> if there is no occurrence between the two.
    /// </summary>
    public long BeforeLast(long afterMs, long untilMs)
    {
        if (Next(afterMs) is not { } first || first > untilMs)
            return afterMs;
        if (_cron is null)
            return afterMs + (((untilMs - afterMs) / _everyMs - 1) * _everyMs);
        long low = afterMs;
        long high = untilMs;
        while (high - low > 1)
        {
            long middle = low + ((high - low) / 2);
            if (_cron.Next(middle) <= untilMs)
                low = middle;
            else
                high = middle;
        }

        return low;
    }

    private long? Next(long afterMs) =>
        _cron is not null ? _cron.Next(afterMs)
        : afterMs + _everyMs <= JobLimits.MaxTimeMs ? afterMs + _everyMs
        : null;
}
