using System.Diagnostics.CodeAnalysis;
using Cronos;
using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>
/// Computes the occurrences of a cron expression in a time zone. The expression has five fields following Vixie cron's rules, or
/// six with seconds first, or is a macro such as <c>@daily</c>. It may use the extensions of Quartz and Hangfire. Immutable.
/// </summary>
/// <remarks>
/// Daylight saving time is handled according to the hour field. <c>*</c>, <c>*/n</c>, <c>0/n</c>, <c>0-23</c> and <c>0-23/n</c>
/// are intervals, which fire whenever the local clock shows a matching time: a skipped hour adds no run, and a repeated hour runs
/// twice. All other values are fixed times: a time in a skipped hour fires once right after the gap, and a time in a repeated
/// hour fires only the first time. Cronos decides this from the syntax of each field, so expressions are normalized to one syntax
/// per meaning.
/// </remarks>
public sealed class Cron
{
    private static readonly Dictionary<string, string> Macros = new(StringComparer.OrdinalIgnoreCase)
    {
        ["@yearly"] = "0 0 1 1 *",
        ["@annually"] = "0 0 1 1 *",
        ["@monthly"] = "0 0 1 * *",
        ["@weekly"] = "0 0 * * 0",
        ["@daily"] = "0 0 * * *",
        ["@midnight"] = "0 0 * * *",
        ["@hourly"] = "0 * * * *",
        ["@every_minute"] = "* * * * *",
        ["@every_second"] = "* * * * * *",
    };

    private static readonly CronField[] Fields =
    [
        CronField.Second,
        CronField.Minute,
        CronField.Hour,
        CronField.DayOfMonth,
        CronField.Month,
        CronField.DayOfWeek,
    ];

    private readonly CronValues[] _values;
    private readonly CronExpression[] _expressions;
    private readonly TimeZoneInfo _zone;
    private readonly bool _isInterval;

    private Cron(string[] parts, CronValues[] values, DayMatch dayMatch, TimeZoneInfo zone)
    {
        _values = values;
        _zone = zone;
        string hours = parts[2].Replace("0-23", "*", StringComparison.Ordinal).Replace('?', '*');
        if (hours.StartsWith("0/", StringComparison.Ordinal))
            hours = $"*{hours[1..]}";
        _isInterval = hours == "*" || (hours.StartsWith("*/", StringComparison.Ordinal) && !hours.Contains(','));
        // Rewrite the hour step in a normalized form, because the Cronos parser rejects a step of 24 hours or more, and leading
        // zeros in a step.
        if (_isInterval)
            hours = values[2].Numbers.Count == 1 ? "0-0" : $"*/{values[2].Numbers.ElementAt(1)}";
        string time = $"{values[0]} {values[1]} {(_isInterval ? hours : values[2].ToString())}";
        bool eitherDay = dayMatch == DayMatch.Either && parts[3][0] is not ('*' or '?') && parts[5][0] is not ('*' or '?');
        string[] days = eitherDay
            ? [$"{values[3]} {values[4]} *", $"* {values[4]} {values[5]}"]
            : [$"{values[3]} {values[4]} {values[5]}"];
        _expressions = [.. days.Select(day => CronExpression.Parse($"{time} {day}", CronFormat.IncludeSeconds))];
    }

    /// <summary>Parses a cron expression.</summary>
    /// <param name="error">
    /// On failure, a user-facing message with the field, its value and the allowed values. Empty on success.
    /// </param>
    public static bool TryParse(
        string text,
        DayMatch dayMatch,
        TimeZoneInfo zone,
        [NotNullWhen(true)] out Cron? cron,
        out string error
    )
    {
        ArgumentNullException.ThrowIfNull(text);
        cron = null;
        if (text.StartsWith('@') && !Macros.TryGetValue(text, out text!))
        {
            error = $"Unknown macro. The supported macros are {string.Join(", ", Macros.Keys)}.";
            return false;
        }

        string[] parts = text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        if (parts.Length == 5)
            parts = ["0", .. parts];
        if (parts.Length != 6)
        {
            error =
                $"Has {parts.Length} fields, but must have five (minute, hour, day of the month, month, "
                + $"day of the week) or six with seconds first.";
            return false;
        }

        var values = new CronValues[Fields.Length];
        for (int i = 0; i < Fields.Length; i++)
        {
            if (!Fields[i].TryRead(parts[i], out values[i], out error))
                return false;
        }

        cron = new Cron(parts, values, dayMatch, zone);
        error = "";
        return true;
    }

    /// <summary>
    /// Returns a warning if a valid expression has Quartz's form and a numeric weekday, which means another day in Quartz. Such
    /// an expression is also valid in Hangfire, whose numbers are ours, so it cannot be rejected.
    /// </summary>
    public static string? WarningFor(string? text) =>
        text?.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries) is [_, _, _, "?", _, var weekdays]
        && weekdays.Split(',').Any(static item => item.Split('#', '/')[0].Any(char.IsAsciiDigit))
            ? $"the weekday {weekdays} counts from 0 for Sunday, whereas Quartz counts from 1. Use names, such as MON-FRI."
            : null;

    /// <summary>
    /// Returns the first occurrence after the given time, in Unix milliseconds, or null if there is none, as for February 31.
    /// </summary>
    public long? Next(long afterMs)
    {
        long? next = null;
        foreach (CronExpression expression in _expressions)
        {
            if (Next(expression, afterMs) is { } time && !(time >= next))
                next = time;
        }

        return next;
    }

    private long? Next(CronExpression expression, long afterMs)
    {
        DateTimeOffset after = DateTimeOffset.FromUnixTimeMilliseconds(afterMs);
        while (expression.GetNextOccurrence(after, _zone) is { } next)
        {
            // Cronos moves a time in a skipped hour to after the gap, even for intervals, so such results are filtered out.
            if (!_isInterval || Matches(next))
                return next.ToUnixTimeMilliseconds();
            after = next;
        }

        return null;
    }

    private bool Matches(DateTimeOffset local) =>
        _values[0].Numbers.Contains(local.Second)
        && _values[1].Numbers.Contains(local.Minute)
        && _values[2].Numbers.Contains(local.Hour);
}
