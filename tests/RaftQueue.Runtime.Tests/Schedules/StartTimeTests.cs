using System.Globalization;
using RaftQueue.Jobs;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests the occurrences of schedules that have a start.</summary>
public sealed class StartTimeTests
{
    private const long Hour = 3_600_000;
    private const string Berlin = "Europe/Berlin";

    [Theory]
    // A shorter month uses its last day, and the day does not drift.
    [InlineData("UTC", 1, "2027-01-31T09:00Z 2027-02-28T09:00Z 2027-03-31T09:00Z 2027-04-30T09:00Z 2027-05-31T09:00Z")]
    [InlineData("UTC", 1, "2027-12-31T23:59:59.999Z 2028-01-31T23:59:59.999Z 2028-02-29T23:59:59.999Z")]
    [InlineData("UTC", 1, "2027-02-28T09:00Z 2027-03-28T09:00Z")]
    [InlineData("UTC", 3, "2027-08-31T09:00Z 2027-11-30T09:00Z 2028-02-29T09:00Z 2028-05-31T09:00Z")]
    [InlineData("UTC", 12, "2024-02-29T09:00Z 2025-02-28T09:00Z 2026-02-28T09:00Z 2027-02-28T09:00Z 2028-02-29T09:00Z")]
    [InlineData("UTC", 1_200, "2000-02-29T09:00Z 2100-02-28T09:00Z 2200-02-28T09:00Z 2300-02-28T09:00Z 2400-02-29T09:00Z")]
    // The day is that of the zone, where it is another month than in UTC.
    [InlineData("Pacific/Kiritimati", 1, "2027-02-01T00:00+14:00 2027-03-01T00:00+14:00 2027-04-01T00:00+14:00")]
    [InlineData("Etc/GMT+12", 1, "2027-01-31T23:00-12:00 2027-02-28T23:00-12:00 2027-03-31T23:00-12:00")]
    // A skipped time is the end of the gap, even if that is a whole day.
    [InlineData(Berlin, 1, "2027-02-28T02:30+01:00 2027-03-28T03:00+02:00 2027-04-28T02:30+02:00")]
    [InlineData("Australia/Lord_Howe", 1, "2027-09-03T02:15+10:30 2027-10-03T02:30+11:00 2027-11-03T02:15+11:00")]
    [InlineData("Pacific/Apia", 1, "2011-11-30T09:00-10:00 2011-12-31T00:00+14:00 2012-01-30T09:00+14:00")]
    // A repeated time is its first instant, unless the start itself is the second.
    [InlineData(Berlin, 1, "2026-09-25T02:30+02:00 2026-10-25T02:30+02:00 2026-11-25T02:30+01:00")]
    [InlineData(Berlin, 1, "2026-10-25T02:30+01:00 2026-11-25T02:30+01:00")]
    [InlineData(Berlin, 132, "2026-10-25T02:30+01:00 2037-10-25T02:30+02:00")]
    public void MonthsRepeatTheDayAndWallTimeOfTheStart(string zone, int months, string occurrences)
    {
        long[] times = Array.ConvertAll(occurrences.Split(' '), Ms);
        var anchor = new MonthlyAnchor(times[0], months, Zones.Find(zone));
        Assert.Equal(times[0], anchor.Next(0));
        Assert.All(times, time => Assert.Equal(time, anchor.Next(time - 1)));
        Assert.All(times.Zip(times[1..]), pair =>
        {
            Assert.Equal(pair.Second, anchor.Next(pair.First));
            Assert.Equal(pair.Second, anchor.Next(pair.First + Hour));
        });
    }

    [Theory]
    [InlineData(1, "9000-02-01T00:00Z", "9000-02-28T09:00+01:00")]
    [InlineData(1, "9000-07-01T00:00Z", "9000-07-31T09:00+02:00")]
    [InlineData(1_200, "9799-12-31T00:00Z", "9827-01-31T09:00+01:00")]
    [InlineData(1, "9999-12-31T23:59:59.999Z", null)]
    [InlineData(1_200, "9927-02-01T00:00Z", null)]
    public void MonthsContinueUntilTheEndOfTheCalendar(int months, string after, string? expected) =>
        Assert.Equal(
            expected is null ? null : Ms(expected),
            new MonthlyAnchor(Ms("2027-01-31T09:00+01:00"), months, Zones.Find(Berlin)).Next(Ms(after))
        );

    [Theory]
    [InlineData(0, 10 * Hour)]
    [InlineData((10 * Hour) - 1, 10 * Hour)]
    [InlineData(10 * Hour, 13 * Hour)]
    [InlineData((13 * Hour) - 1, 13 * Hour)]
    [InlineData((3_000_011 * Hour) + 5, 3_000_013 * Hour)]
    public void AnIntervalCountsFromTheStart(long afterMs, long expectedMs) =>
        Assert.Equal([expectedMs, expectedMs + (3 * Hour)], Recurrence.Every(3 * Hour, startMs: 10 * Hour).Next(afterMs, 2));

    [Fact]
    public void AnIntervalStopsAtTheEndOfTheCalendar() =>
        Assert.Equal(
            [JobLimits.MaxTimeMs - Hour, JobLimits.MaxTimeMs],
            Recurrence.Every(Hour, JobLimits.MaxTimeMs - Hour).Next(0, 5)
        );

    [Theory]
    [InlineData("2027-01-31T09:00Z", "2027-01-31T09:00Z")]
    [InlineData("2027-01-31T09:00:00.001Z", "2027-02-01T09:00Z")]
    public void ACronExpressionIncludesItsStart(string start, string first)
    {
        Assert.True(
            Recurrence.TryContinue(Timing("0 9 * * *", null) with { StartAtMs = Ms(start) }, 0, out List<long> times, out _)
        );
        Assert.Equal([Ms(first), Ms(first) + (24 * Hour)], times);
    }

    /// <summary>The end is an occurrence, which is excluded. The times continue beyond it.</summary>
    [Theory]
    [InlineData("0 9 L * *", null, null, "2027-04-30T09:00Z")]
    [InlineData(null, 24 * Hour, null, "2027-05-30T09:00Z")]
    [InlineData(null, null, 1, "2027-04-30T09:00Z")]
    public void AfterAnOutageAcrossTheEndTheLastOccurrenceBeforeItIsNext(string? cron, long? everyMs, int? months, string last)
    {
        long endMs = Ms("2027-05-31T09:00Z");
        ScheduleTiming timing = Timing(cron, everyMs) with
        {
            StartAtMs = Ms("2027-01-31T09:00Z"),
            EndAtMs = endMs,
            EveryMonths = months,
        };
        Assert.True(Recurrence.TryContinue(timing, Ms("2030-01-01T00:00Z"), out List<long> times, out _));
        Assert.Equal([Ms(last), endMs], times);
    }

    private static ScheduleTiming Timing(string? cron, long? everyMs) =>
        new([], 1, cron, DayMatch.Either, TimeZone: null, everyMs, MissedChoice.One, AfterMs: 0, FreeCapacity: 2);

    private static long Ms(string time) => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();
}
