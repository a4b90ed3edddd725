using System.Globalization;
using RaftQueue.Jobs;

namespace RaftQueue.Runtime.Tests;

public sealed class CronTests
{
    /// <summary>
    /// Times are local to Berlin. The hour from 02:00 to 03:00 is skipped on 29 March 2026 and repeated on 25 October.
    /// </summary>
    [Theory]
    [InlineData("30 2 * * *", "2026-03-29", "03:00")]
    [InlineData("30 2 * * *", "2026-10-25", "02:30+2")]
    [InlineData("30 * * * *", "2026-03-29 01:00", "01:30 03:30 04:30")]
    [InlineData("30 * * * *", "2026-10-25 01:00", "01:30+2 02:30+2 02:30+1 03:30+1")]
    [InlineData("30 0-23 * * *", "2026-10-25 01:00", "01:30+2 02:30+2 02:30+1 03:30+1")]
    [InlineData("*/15 * * * *", "2026-03-29 01:30", "01:45 03:00 03:15")]
    [InlineData("*/15 * * * *", "2026-10-25 01:45", "02:00+2 02:15+2 02:30+2 02:45+2 02:00+1 02:15+1 02:30+1 02:45+1 03:00+1")]
    [InlineData("0 2-3 * * *", "2026-03-29", "03:00")]
    [InlineData("0 2,3 * * *", "2026-03-29", "03:00")]
    [InlineData("0 2-3 * * *", "2026-10-25", "02:00+2 03:00+1")]
    [InlineData("0 2,3 * * *", "2026-10-25", "02:00+2 03:00+1")]
    [InlineData("*/15 2 * * *", "2026-03-29", "03:00")]
    [InlineData("*/15 2 * * *", "2026-10-25", "02:00+2 02:15+2 02:30+2 02:45+2")]
    [InlineData("* * 2 * * *", "2026-03-29", "03:00")]
    [InlineData("0 */2 * * *", "2026-03-28 23:00", "00:00 04:00 06:00")]
    [InlineData("0 0-23/2 * * *", "2026-03-28 23:00", "00:00 04:00 06:00")]
    [InlineData("0 0/2 * * *", "2026-03-28 23:00", "00:00 04:00 06:00")]
    [InlineData("30 ? * * *", "2026-10-25 01:00", "01:30+2 02:30+2 02:30+1 03:30+1")]
    [InlineData("0 23-2 * * *", "2026-10-24 22:00", "23:00 00:00 01:00 02:00+2 23:00")]
    [InlineData("0 0,2,4 * * *", "2026-03-28 23:00", "00:00 03:00 04:00")]
    [InlineData("0 */2 * * *", "2026-10-24 23:00", "00:00+2 02:00+2 02:00+1 04:00+1")]
    [InlineData("0 2 29 3 1", "2026-03-28 23:00", "03:00 02:00")]
    public void FollowsTheLocalClockAcrossDaylightSavingChanges(string cron, string after, string expected)
    {
        TimeZoneInfo berlin = TimeZoneInfo.FindSystemTimeZoneById("Europe/Berlin");
        Cron parsed = Parse(cron, Zones.Find("Europe/Berlin"));
        var local = DateTime.Parse(after, CultureInfo.InvariantCulture);
        long time = new DateTimeOffset(local, berlin.GetUtcOffset(local))
            .AddMilliseconds(after.Length > 10 ? 0 : -1)
            .ToUnixTimeMilliseconds();
        var shown = new List<string>();
        string[] times = expected.Split(' ');
        foreach (string wanted in times)
        {
            time = parsed.Next(time)!.Value;
            DateTimeOffset next = TimeZoneInfo.ConvertTime(DateTimeOffset.FromUnixTimeMilliseconds(time), berlin);
            shown.Add(
                next.ToString("HH:mm", CultureInfo.InvariantCulture)
                    + (wanted.Contains('+', StringComparison.Ordinal) ? $"+{next.Offset.Hours}" : "")
            );
        }

        Assert.Equal(times, shown);
        if (after.Length == 10)
            Assert.True(
                parsed.Next(time) >= new DateTimeOffset(local, default).AddDays(1).AddHours(-2).ToUnixTimeMilliseconds(),
                "there is no further occurrence that day"
            );
    }

    /// <summary>
    /// An hour step of 24 or more must match both occurrences of the hour after midnight, which Havana repeats when the clocks go
    /// back.
    /// </summary>
    [Theory]
    [InlineData("30 */24 * * *")]
    [InlineData("30 */36 * * *")]
    public void AStepOfADayMatchesEveryMidnightHour(string cron)
    {
        Cron parsed = Parse(cron, Zones.Find("America/Havana"));
        long time = DateTimeOffset.Parse("2026-10-31T12:00Z", CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();
        foreach (string wanted in new[] { "2026-11-01T04:30Z", "2026-11-01T05:30Z", "2026-11-02T05:30Z" })
        {
            time = parsed.Next(time)!.Value;
            Assert.Equal(
                DateTimeOffset.Parse(wanted, CultureInfo.InvariantCulture),
                DateTimeOffset.FromUnixTimeMilliseconds(time)
            );
        }
    }

    [Theory]
    // Both day fields are restricted, so either may match: the 13th and every Friday.
    [InlineData("0 12 13 * 5", "2026-02-06 2026-02-13 2026-02-20", "2026-02-01")]
    [InlineData("0 12 13 * fri", "2026-04-10 2026-04-13 2026-04-17", "2026-04-05")]
    // The day of the month starts with an asterisk, so both day fields must match: Mondays with an odd date.
    [InlineData("0 12 */2 * 1", "2026-02-09 2026-02-23 2026-03-09", "2026-02-03")]
    [InlineData("0 0 * * 7", "2026-02-08 2026-02-15", "2026-02-03")]
    [InlineData("0 0 * * 5-7", "2026-02-06 2026-02-07 2026-02-08 2026-02-13", "2026-02-03")]
    [InlineData("0 0 29 2 *", "2028-02-29 2032-02-29", "2026-02-03")]
    [InlineData("@monthly", "2026-03-01 2026-04-01", "2026-02-03")]
    [InlineData("@Weekly", "2026-02-08 2026-02-15", "2026-02-03")]
    [InlineData("  0 0  1 jan,Jul * ", "2026-07-01 2027-01-01", "2026-02-03")]
    public void DaysFollowVixiesRules(string cron, string expected, string after)
    {
        Cron parsed = Parse(cron, ZoneRules.Utc);
        long time = new DateTimeOffset(DateTime.Parse(after, CultureInfo.InvariantCulture), default).ToUnixTimeMilliseconds();
        foreach (string day in expected.Split(' '))
        {
            time = parsed.Next(time)!.Value;
            Assert.Equal(day, DateTimeOffset.FromUnixTimeMilliseconds(time).ToString("yyyy-MM-dd", CultureInfo.InvariantCulture));
        }
    }

    /// <summary>A step larger than the field's range selects only the first value. A step may have leading zeros.</summary>
    [Theory]
    [InlineData("1-5/2147483647 * * * *", "00:01 01:01 02:01")]
    [InlineData("*/2147483647 */2147483647 * * *", "00:00 00:00")]
    [InlineData("30 0-23/2147483647 * * *", "00:30 00:30")]
    [InlineData("0 */008 * * *", "08:00 16:00 00:00")]
    [InlineData("0 00-23/8 * * *", "08:00 16:00 00:00")]
    [InlineData("0 0 1-31/2147483647 1-12/2147483647 0-7/2147483647", "00:00")]
    public void AStepMayBeOfAnyLength(string cron, string expected)
    {
        Cron parsed = Parse(cron, ZoneRules.Utc);
        long time = 0;
        foreach (string wanted in expected.Split(' '))
        {
            time = parsed.Next(time)!.Value;
            Assert.Equal(wanted, DateTimeOffset.FromUnixTimeMilliseconds(time).ToString("HH:mm", CultureInfo.InvariantCulture));
        }
    }

    [Fact]
    public void SixFieldsBeginWithTheSecond() => Assert.Equal(1_010_000, Parse("*/10 * * * * *", ZoneRules.Utc).Next(1_000_000));

    [Fact]
    public void AnImpossibleDateHasNoOccurrence() => Assert.Null(Parse("0 0 31 2 *", ZoneRules.Utc).Next(0));

    [Theory]
    [InlineData("61 * * * *", "61 is not a valid minute: use 0 to 59.")]
    [InlineData("* 1-24 * * *", "24 is not a valid hour: use 0 to 23.")]
    [InlineData("* * 0 * *", "0 is not a valid day of the month: use 1 to 31.")]
    [InlineData("* * * foo *", "foo is not a valid month: use 1 to 12, or jan to dec.")]
    [InlineData("* * * * 8", "8 is not a valid day of the week: use 0 to 7, or sun to sat.")]
    [InlineData("*/0 * * * *", "\"0\" in \"*/0\" is not a valid step: use a positive integer.")]
    [InlineData("* L * * *", "L is not a valid hour: use 0 to 23.")]
    [InlineData(
        "* * 1,L * *",
        "\"1,L\" is not a valid day of the month: use L, L-3, LW or 15W alone, not in a list, range or step."
    )]
    [InlineData(
        "* * L-31 * *",
        "\"L-31\" is not a valid day of the month: use L, L-3, LW or 15W alone, not in a list, range or step."
    )]
    [InlineData("* * W * *", "\"W\" is not a valid day of the month: use L, L-3, LW or 15W alone, not in a list, range or step.")]
    [InlineData(
        "* * * * 1#6",
        "\"1#6\" is not a valid day of the week: use 5L or 1#2 (#1 to #5) alone, not in a list, range or step."
    )]
    [InlineData(
        "* * * * L",
        "\"L\" is not a valid day of the week: use 5L or 1#2 (#1 to #5) alone, not in a list, range or step."
    )]
    [InlineData(
        "* * * *",
        "Has 4 fields, but must have five (minute, hour, day of the month, month, day of the week) or six with seconds first."
    )]
    [InlineData("1,,2 * * * *", "\"1,,2\" is not a valid minute: the list has an empty item.")]
    [InlineData("0 12 -7 * *", "\"-7\" is not a valid day of the month: to count from the end of the month, use L-6.")]
    [InlineData("0 12 -1 * *", "\"-1\" is not a valid day of the month: to count from the end of the month, use L.")]
    [InlineData("0 -7 * * *", "\"-7\" is not a valid hour: use 0 to 23, a range such as 0-23, or a step such as */2.")]
    [InlineData("0 7- * * *", "\"7-\" is not a valid hour: use 0 to 23, a range such as 0-23, or a step such as */2.")]
    [InlineData(
        "@reboot",
        "Unknown macro. The supported macros are @yearly, @annually, @monthly, @weekly, @daily, @midnight, @hourly, "
            + "@every_minute, @every_second."
    )]
    public void AnErrorNamesTheFieldItsValueAndTheValidRange(string cron, string error)
    {
        Assert.False(Cron.TryParse(cron, DayMatch.Either, ZoneRules.Utc, out _, out string actualError));
        Assert.Equal(error, actualError);
    }

    private static Cron Parse(string text, ZoneRules zone)
    {
        Assert.True(Cron.TryParse(text, DayMatch.Either, zone, out Cron? cron, out string error), error);
        return cron;
    }
}
