using System.Globalization;
using System.Text;
using RaftQueue.Jobs;

namespace RaftQueue.Runtime.Tests;

public sealed class ZoneDatabaseTests
{
    [Theory]
    [InlineData("../zoneinfo/Europe/Berlin")]
    [InlineData("/usr/share/zoneinfo/Europe/Berlin")]
    [InlineData("Europe/*")]
    [InlineData("Europe")]
    [InlineData("Europe/Berlin/Mitte")]
    [InlineData("Europe/Berlin\0")]
    [InlineData("leapseconds")]
    public void OnlyAZoneNameIsFound(string name) => Assert.False(ZoneDatabase.System.TryFind(name, out _, out _));

    [Fact]
    public void AStoredNameWithARepeatedSlashIsFound() =>
        Assert.True(ZoneDatabase.System.TryFind("Europe//Berlin", out _, out _));

    [Fact]
    public void OnlyUtcWorksWithoutADatabase()
    {
        var missing = new ZoneDatabase("/usr/share/zoneinfo/missing");
        Assert.True(missing.TryFind("utc", out _, out _));
        Assert.False(missing.TryFind("Europe/Berlin", out _, out string error));
        Assert.Contains("Install tzdata", error, StringComparison.Ordinal);
    }

    /// <summary>An exception would stop each leader in turn.</summary>
    [Fact]
    public void ATruncatedFileIsRejectedAndACorruptOneThrowsNothing()
    {
        byte[] file = File.ReadAllBytes($"{Zones.SystemDirectory}/Asia/Jerusalem");
        Assert.All(Enumerable.Range(0, file.Length), length => Assert.Null(ZoneFile.Read(file.AsSpan(0, length))));
        for (int i = 0; i < file.Length; i++)
        {
            byte[] corrupt = [.. file];
            corrupt[i] ^= 0x7F;
            if (ZoneFile.Read(corrupt) is { } zone && Cron.TryParse("0 2 * * *", DayMatch.Either, zone, out Cron? cron, out _))
                Assert.True(cron.Next(Time("2030-03-29T00:00Z")) > Time("2030-03-29T00:00Z"));
        }
    }

    [Theory]
    [InlineData("<+0330>-3:30<+0430>,J79/24,J263/24", "2028-01-01T00:00Z", 210, "2028-03-20T20:30Z")]
    [InlineData("AAA3BBB,59,300", "2028-01-01T00:00Z", -180, "2028-02-29T05:00Z")]
    [InlineData("<-02>2<-01>,M3.5.0/-1,M10.5.0/0", "2027-01-01T00:00Z", -120, "2027-03-28T01:00Z")]
    [InlineData("IST-1GMT0,M10.5.0,M3.5.0/1", "2027-01-01T00:00Z", 0, "2027-03-28T01:00Z")]
    [InlineData("EST5EDT,0/0,J365/25", "2027-06-01T00:00Z", -240, "2028-01-01T05:00Z")]
    public void ARuleGivesTheOffsetAndItsEnd(string rule, string time, int offsetMinutes, string until) =>
        Assert.Equal(
            (offsetMinutes * 60_000, Time(until)),
            YearlyRule.Parse(Encoding.ASCII.GetBytes(rule))!.OffsetAt(Time(time))
        );

    [Theory]
    [InlineData("2500-01-03T00:00Z")]
    [InlineData("9999-12-31T23:59Z")]
    public void ExpressionsEndWithTheCalendar(string after)
    {
        Assert.True(Cron.TryParse("0 0 * * *", DayMatch.Either, Zones.Find("Europe/Berlin"), out Cron? cron, out _));
        Assert.Null(cron.Next(Time(after)));
    }

    private static long Time(string text) => DateTimeOffset.Parse(text, CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();
}
