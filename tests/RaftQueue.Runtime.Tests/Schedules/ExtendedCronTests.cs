using System.Globalization;
using Cronos;
using RaftQueue.Jobs;

namespace RaftQueue.Runtime.Tests;

public sealed class ExtendedCronTests
{
    private static readonly DateTimeOffset Start = new(2026, 1, 1, 12, 0, 0, default);

    [Theory]
    [InlineData("0 0 L * *", DayMatch.Either, "01-31 02-28 03-31 04-30")]
    [InlineData("0 0 l-2 * ?", DayMatch.Either, "01-29 02-26 03-29")]
    [InlineData("0 0 LW * *", DayMatch.Either, "01-30 02-27 03-31")]
    [InlineData("0 0 15W * *", DayMatch.Either, "01-15 02-16 03-16 04-15")]
    [InlineData("0 0 1W 8 *", DayMatch.Either, "08-03")]
    [InlineData("0 0 ? * 5L", DayMatch.Either, "01-30 02-27 03-27")]
    [InlineData("0 0 * * mon#2", DayMatch.Either, "01-12 02-09 03-09")]
    [InlineData("0 0 * * 7#1", DayMatch.Either, "01-04 02-01 03-01")]
    [InlineData("0 0 ? * fri-mon", DayMatch.Either, "01-02 01-03 01-04 01-05 01-09")]
    [InlineData("0 0 1 nov-feb *", DayMatch.Either, "02-01 11-01 12-01 01-01")]
    [InlineData("0 0 L * 1#1", DayMatch.Either, "01-05 01-31 02-02 02-28")]
    [InlineData("0 0 1-7 * 1", DayMatch.Either, "01-02 01-03 01-04 01-05 01-06 01-07 01-12")]
    [InlineData("0 0 1-7 * 1", DayMatch.Both, "01-05 02-02 03-02 04-06")]
    [InlineData("0 0 13 * fri", DayMatch.Both, "02-13 03-13 11-13")]
    public void MatchesTheDays(string text, DayMatch dayMatch, string expected)
    {
        string[] days = expected.Split(' ');
        Assert.Equal(
            days,
            Occurrences(text, dayMatch, days.Length).Select(time => time.ToString("MM-dd", CultureInfo.InvariantCulture))
        );
    }

    /// <summary>Hangfire passes its expressions to the parser of Cronos, which RaftQueue gives only normalized ones.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public void BothDayFieldsMeanWhatTheyMeanInHangfire()
    {
        string[] times = ["0 0", "0/25 9", "45-15/7 3", "50-10,30 22-2", "0 22-6/3", "7/20 5/6", "? 4", "0 ?/7"];
        string[] days = ["*", "?", "L", "L-3", "LW", "L-5W", "1W", "31W", "1-7", "28-3", "27-6/4", "10/7", "*/2"];
        string[] months = ["*", "nov-feb", "10-5/3", "2/5"];
        string[] weekdays = ["*", "?", "5L", "SUNL", "1#2", "wed#5", "fri-mon", "5-3/2", "mon-sun", "1/2", "6-0"];
        IEnumerable<string> expressions = from time in times select $"{time} * * *";
        expressions = expressions.Concat(
            from day in days
            from month in months
            from weekday in weekdays
            select $"0 0 {day} {month} {weekday}"
        );
        foreach (string text in expressions.Append("@every_minute").Append("@every_second"))
        {
            var hangfire = CronExpression.Parse(text);
            DateTimeOffset[] expected = [.. hangfire.GetOccurrences(Start, Start.AddYears(30), TimeZoneInfo.Utc, false).Take(20)];
            IEnumerable<DateTimeOffset> actual = Occurrences(text, DayMatch.Both, 20).Where(time => time < Start.AddYears(30));
            Assert.True(expected.SequenceEqual(actual), text);
        }
    }

    [Theory]
    [InlineData("W. Europe Standard Time", 120)]
    [InlineData("Pacific Standard Time", -420)]
    [InlineData("India Standard Time", 330)]
    [InlineData("UTC+12", 720)]
    public void FindsAZoneByItsWindowsName(string name, int julyOffsetMinutes) =>
        Assert.Equal(julyOffsetMinutes * 60_000, Zones.Find(name).OffsetAt(Start.AddMonths(6).ToUnixTimeMilliseconds()).OffsetMs);

    private static IEnumerable<DateTimeOffset> Occurrences(string text, DayMatch dayMatch, int count)
    {
        Assert.True(Recurrence.TryFromCron(text, dayMatch, ZoneRules.Utc, out Recurrence? cron, out string error), error);
        return cron.Next(Start.ToUnixTimeMilliseconds(), count).Select(DateTimeOffset.FromUnixTimeMilliseconds);
    }
}
