using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace RaftQueue.Runtime;

/// <summary>
/// The rule at the end of a <see cref="ZoneFile"/>, such as <c>IST-2IDT,M3.4.4/26,M10.5.0</c>, which gives all later clock
/// changes. Its syntax is that of POSIX's <c>TZ</c> variable, with the extension in section 3.3.2 of RFC 9636.
/// </summary>
internal sealed partial class YearlyRule(YearlyRule.Change toDaylight, YearlyRule.Change toStandard) : ZoneRules
{
    private const long HourMs = 3_600_000;
    private const string Name = "(?:[A-Za-z]+|<[^>]+>)";
    private const string Time = "[+-]?[0-9]{1,3}(?::[0-9]{1,2}){0,2}";
    private const string Day = @"M(?:[1-9]|1[0-2])\.[1-5]\.[0-6]|J?[0-9]{1,3}";

    public override (long OffsetMs, long UntilMs) OffsetAt(long timeMs)
    {
        // A year's change can fall into the first days of the next year.
        int firstYear = DateTimeOffset.FromUnixTimeMilliseconds(timeMs).Year - 1;
        (long daylightEndMs, long standardEndMs) = (toStandard.Next(timeMs, firstYear), toDaylight.Next(timeMs, firstYear));
        // The two are equal if daylight time lasts all year.
        return daylightEndMs <= standardEndMs
            ? (toStandard.OffsetBeforeMs, daylightEndMs)
            : (toDaylight.OffsetBeforeMs, standardEndMs);
    }

    /// <summary>Returns null if the rule is malformed.</summary>
    public static ZoneRules? Parse(ReadOnlySpan<byte> text)
    {
        if (Syntax().Match(Encoding.ASCII.GetString(text)) is not { Success: true, Groups: var parts })
            return null;
        // POSIX counts offsets westward.
        long standardMs = -DurationMs(parts["standard"], 0);
        if (!parts["start"].Success)
            return new FixedOffset(standardMs);
        long daylightMs = -DurationMs(parts["daylight"], -standardMs - HourMs);
        return new YearlyRule(
            new Change(parts["start"].Value, DurationMs(parts["startTime"], 2 * HourMs), standardMs),
            new Change(parts["end"].Value, DurationMs(parts["endTime"], 2 * HourMs), daylightMs)
        );
    }

    private static long DurationMs(Group text, long defaultMs)
    {
        if (!text.Success)
            return defaultMs;
        int[] parts = [.. Numbers(text.Value.TrimStart('+', '-'), ':'), 0, 0];
        return (text.Value[0] == '-' ? -1000L : 1000L) * ((parts[0] * 3600) + (parts[1] * 60) + parts[2]);
    }

    private static int[] Numbers(string text, char separator) =>
        Array.ConvertAll(text.Split(separator), static number => int.Parse(number, CultureInfo.InvariantCulture));

    [GeneratedRegex(
        $"^{Name}(?<standard>{Time})(?:{Name}(?<daylight>{Time})?"
            + $",(?<start>{Day})(?:/(?<startTime>{Time}))?,(?<end>{Day})(?:/(?<endTime>{Time}))?)?$",
        RegexOptions.ExplicitCapture,
        Timeout.Infinite
    )]
    private static partial Regex Syntax();

    /// <summary>One of the two yearly clock changes.</summary>
    /// <param name="day">
    /// <c>Mm.w.d</c> is the weekday d in week w of month m, and week 5 is the last. <c>Jn</c> is the day of the year from 1,
    /// without February 29. A plain number is the day of the year from 0.
    /// </param>
    /// <param name="timeOfDayMs">The wall time before the change. It may be on another day.</param>
    internal sealed class Change(string day, long timeOfDayMs, long offsetBeforeMs)
    {
        private readonly int[] _numbers = Numbers(day.TrimStart('M', 'J'), '.');

        public long OffsetBeforeMs => offsetBeforeMs;

        public long Next(long afterMs, int firstYear)
        {
            for (int year = firstYear; year < DateTime.MaxValue.Year - 2; year++)
            {
                long timeMs = new DateTimeOffset(DateIn(year)).ToUnixTimeMilliseconds() + timeOfDayMs - offsetBeforeMs;
                if (timeMs > afterMs)
                    return timeMs;
            }

            return long.MaxValue;
        }

        private DateTime DateIn(int year)
        {
            var first = new DateTime(year, day[0] == 'M' ? _numbers[0] : 1, 1, 0, 0, 0, DateTimeKind.Utc);
            if (_numbers is [int number])
                return first.AddDays(day[0] != 'J' || (number > 59 && DateTime.IsLeapYear(year)) ? number : number - 1);
            DateTime date = first.AddDays(((_numbers[2] + 7 - (int)first.DayOfWeek) % 7) + (7 * (_numbers[1] - 1)));
            return date.Month == first.Month ? date : date.AddDays(-7);
        }
    }
}
