using System.Globalization;
using RaftQueue.Jobs;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// Compares schedules with an implementation that shares no code with them: <c>zdump</c> reads the zones, and a simulated cron
/// daemon looks at the wall clock every quarter of an hour.
/// </summary>
[Trait("Category", "Long")]
public sealed class ClockChangeTests : IDisposable
{
    private const long StepMs = 15 * 60_000;
    private const long DayMs = 86_400_000;

    private static readonly Schedule[] Schedules =
    [
        new("0 * * * *", wall => wall.Minute == 0, IsInterval: true),
        new("30 * * * *", wall => wall.Minute == 30, IsInterval: true),
        new("15 */2 * * *", wall => wall.Minute == 15 && wall.Hour % 2 == 0, IsInterval: true),
        new("0,30 1-3 * * *", wall => wall is { Minute: 0 or 30, Hour: >= 1 and <= 3 }),
        .. from hour in (int[])[22, 23, 0, 1, 2, 3, 4]
        from minute in (int[])[0, 30]
        select new Schedule($"{minute} {hour} * * *", wall => wall.Hour == hour && wall.Minute == minute),
    ];

    private readonly DirectoryInfo _compiled = Directory.CreateTempSubdirectory("raftqueue-zones-");

    public void Dispose() => _compiled.Delete(recursive: true);

    [Fact]
    public void EveryZoneOfTheSystemIsRightForFourYears() => Compare(Zones.SystemDirectory, ThisYear);

    /// <summary>Compact files end with a rule instead of listing the changes until 2037.</summary>
    [Fact]
    public void EveryZoneIsRightInCompactFiles()
    {
        Zones.RunTool("/usr/sbin/zic", "", "-b", "slim", "-d", _compiled.FullName, $"{Zones.SystemDirectory}/tzdata.zi");
        Compare(_compiled.FullName, ThisYear);
    }

    [Fact]
    public void EveryZoneIsRightWhereItsListedChangesEnd() => Compare(Zones.SystemDirectory, firstYear: 2036);

    [Fact]
    public void ProbingTheOffsetsFindsTheSameChanges() =>
        Compare(Zones.SystemDirectory, ThisYear, name => new WindowsZone(TimeZoneInfo.FindSystemTimeZoneById(name)), "Europe/");

    private static int ThisYear => DateTime.UtcNow.Year;

    private static void Compare(string directory, int firstYear, Func<string, ZoneRules>? find = null, string prefix = "")
    {
        string[] names =
        [
            .. File.ReadLines($"{Zones.SystemDirectory}/tzdata.zi")
                .Where(line => line.StartsWith($"Z {prefix}", StringComparison.Ordinal))
                .Select(line => line.Split(' ')[1]),
        ];
        var differences = new List<string>();
        int changes = 0;
        foreach (string name in names)
        {
            ZoneRules zone = find?.Invoke(name) ?? Zones.Find(name, directory);
            foreach (Change change in ChangesOf(name, directory, firstYear))
            {
                changes += change.BeforeMs == change.AfterMs ? 0 : 1;
                differences.AddRange(
                    Schedules.Where(each => !Agrees(each, zone, change)).Select(each => $"{name} {each.Cron} {change}")
                );
            }
        }

        Assert.True(changes > 200, $"zdump reported only {changes} clock changes");
        Assert.True(differences.Count == 0, $"{differences.Count} differences:\n{string.Join('\n', differences.Take(20))}");
    }

    /// <summary>Returns the changes of five calendar years, after one that keeps the zone's offset at their start.</summary>
    private static IEnumerable<Change> ChangesOf(string name, string directory, int firstYear)
    {
        long offsetMs = 0;
        foreach (string line in Zones.RunTool("zdump", directory, "-i", "-c", $"{firstYear},{firstYear + 5}", name)[1..])
        {
            // The date and the wall time after the change, and the new offset: "2027-10-03 02:30 +11".
            string[] fields = line.Split('\t');
            string offset = fields[2].PadRight(5, '0');
            long newMs = (offset[0] == '-' ? -1 : 1) * MillisecondsOf($"{offset[1..3]}:{offset[3..]}");
            yield return fields[0] == "-"
                ? new Change(DayOf($"{firstYear}-01-01"), newMs, newMs)
                : new Change(DayOf(fields[0]) + MillisecondsOf($"{fields[1]}:00"[..5]) - newMs, offsetMs, newMs);
            offsetMs = newMs;
        }

        static long DayOf(string date) =>
            DateTimeOffset.Parse($"{date}T00:00Z", CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();

        static long MillisecondsOf(string time) => (long)TimeSpan.Parse(time, CultureInfo.InvariantCulture).TotalMilliseconds;
    }

    private static bool Agrees(Schedule schedule, ZoneRules zone, Change change)
    {
        Assert.True(Recurrence.TryFromCron(schedule.Cron, DayMatch.Either, zone, out Recurrence? recurrence, out _));
        (long fromMs, long untilMs) = (change.AtMs - (2 * DayMs), change.AtMs + (2 * DayMs));
        List<long> expected = Fire(schedule, change, fromMs, untilMs);
        // A schedule can also be stored at any moment, such as in a repeated hour.
        IEnumerable<long> starts = Enumerable.Range(-8, 17).Select(step => change.AtMs + (step * StepMs));
        return recurrence.Next(fromMs, expected.Count).SequenceEqual(expected)
            && starts
                .SelectMany(start => (long[])[start - 1, start])
                .All(start => recurrence.Next(start, 1)[0] == expected.First(time => time > start));
    }

    /// <summary>
    /// An interval fires when the clock shows it. A fixed time fires when the clock first reaches or passes it.
    /// </summary>
    private static List<long> Fire(Schedule schedule, Change change, long fromMs, long untilMs)
    {
        var times = new List<long>();
        long handledWallMs = fromMs + change.BeforeMs;
        for (long nowMs = fromMs + StepMs; nowMs <= untilMs; nowMs += StepMs)
        {
            long wallMs = nowMs + (nowMs < change.AtMs ? change.BeforeMs : change.AfterMs);
            bool hasPassed = false;
            while (handledWallMs < wallMs)
                hasPassed |= Matches(handledWallMs += StepMs);
            if (schedule.IsInterval ? Matches(wallMs) : hasPassed)
                times.Add(nowMs);
        }

        return times;

        bool Matches(long wallMs) => schedule.Matches(DateTime.UnixEpoch.AddMilliseconds(wallMs));
    }

    private sealed record Schedule(string Cron, Func<DateTime, bool> Matches, bool IsInterval = false);

    private sealed record Change(long AtMs, long BeforeMs, long AfterMs);
}
