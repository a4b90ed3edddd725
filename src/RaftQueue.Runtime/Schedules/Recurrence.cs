using System.Diagnostics.CodeAnalysis;
using RaftQueue.Jobs;
using TimeZoneConverter;

namespace RaftQueue.Runtime;

/// <summary>
/// The occurrences of a recurring schedule, defined by a cron expression in a time zone or by a fixed period. Immutable.
/// </summary>
public sealed class Recurrence
{
    private const int MaxZoneNameLength = 64;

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
        TimeZoneInfo zone,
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
    /// Finds a time zone by its IANA or Windows name; null means UTC. Returns false if this machine does not know the zone.
    /// </summary>
    public static bool TryFindZone(string? name, [NotNullWhen(true)] out TimeZoneInfo? zone)
    {
        zone = TimeZoneInfo.Utc;
        if (name is null)
            return true;
        // .NET converts Windows names only with ICU, which the executable does not use on Linux.
        return name.Length <= MaxZoneNameLength
            && (
                TimeZoneInfo.TryFindSystemTimeZoneById(name, out zone)
                || (TZConvert.TryWindowsToIana(name, out string? iana) && TimeZoneInfo.TryFindSystemTimeZoneById(iana, out zone))
            );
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

    private long? Next(long afterMs) => _cron is null ? afterMs + _everyMs : _cron.Next(afterMs);
}
