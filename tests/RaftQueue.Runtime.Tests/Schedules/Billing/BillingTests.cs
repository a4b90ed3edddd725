using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;
using Xunit.Abstractions;
using static RaftQueue.Runtime.Tests.Subscription;

namespace RaftQueue.Runtime.Tests;

/// <summary>Bills 5,000 subscriptions, which start on every day of 2024, for three years each.</summary>
public sealed class BillingTests(ITestOutputHelper output)
{
    private static readonly DateTime s_leapYear = new(2024, 1, 1);

    /// <summary>All but Kolkata change their clocks, between 1:00 and 3:00.</summary>
    private static readonly TimeZoneInfo[] s_zones = Array.ConvertAll(
        ["America/Los_Angeles", "Asia/Kolkata", "Europe/Berlin", "Australia/Adelaide", "Pacific/Auckland"],
        TimeZoneInfo.FindSystemTimeZoneById
    );

    [Fact]
    [Trait("Category", "Long")]
    public void EverySubscriptionIsBilledOncePerPeriodThroughFaults() => Replay.WithSeeds(1, nameof(BillingTests), seed =>
        {
            var random = new Choices(seed);
            Subscription[] subscriptions =
            [
                .. Enumerable.Range(0, Math.Max(500, TestRuns.Times(5_000))).Select(i => Create(i, random)),
            ];
            AssertCalendarIsCovered(subscriptions);
            using var cluster = new BillingCluster(seed);
            var run = new BillingRun(cluster, subscriptions, random);

            run.Run(outageMs: InstantOf(s_leapYear.AddYears(3).AddDays(random.Below(180)), TimeZoneInfo.Utc));

            output.WriteLine($"Seed {seed}: {string.Join(", ", run.Seen)}");
            Assert.DoesNotContain(Enum.GetValues<BillingRun.Evidence>(), each => run.Seen.GetValueOrDefault(each) == 0);
            AssertAllHaveEnded(cluster, subscriptions.Length);
        });

    private static Subscription Create(int number, Choices random)
    {
        TimeSpan time = (number / s_zones.Length % 6) switch
        {
            0 => new(2, 0, 0),
            1 or 2 => new(2, 30, 15),
            3 => new(1, 30, 0),
            4 => random.Of(TimeSpan.Zero, new(0, 23, 59, 59, 999)),
            _ => TimeSpan.FromMilliseconds(random.Below((int)DayMs)),
        };
        TimeZoneInfo zone = s_zones[number % s_zones.Length];
        long startMs = InstantOf(s_leapYear.AddDays(number % 366) + time, zone);
        int months = number % 23 == 0 ? random.Of(3, 12) : 1;
        var subscription = new Subscription($"customer-{number}", zone, startMs, months)
        {
            Queue = random.Of(BillingCluster.Queues),
        };

        // The end is the first occurrence that must not fire, or just after the last that must, or between the two.
        (long lastMs, long excludedMs) = (subscription.TimeOf((36 / months) - 1), subscription.TimeOf(36 / months));
        return subscription with { EndMs = random.Of(excludedMs, lastMs + 1, (lastMs + excludedMs) / 2) };
    }

    private static void AssertCalendarIsCovered(Subscription[] subscriptions)
    {
        Assert.Equal(366, subscriptions.DistinctBy(each => each.WallTimeOf(0).Date).Count());
        Assert.All(subscriptions, each => Assert.Equal(36 / each.EveryMonths, each.Times().Count()));
        (TimeZoneInfo Zone, DateTime Wall)[] times =
        [
            .. from each in subscriptions
            where each.EveryMonths == 1
            from period in Enumerable.Range(1, 35)
            select (each.Zone, each.WallTimeOf(period)),
        ];
        Assert.Contains(times, time => time.Zone.IsInvalidTime(time.Wall));
        Assert.Contains(times, time => time.Zone.IsAmbiguousTime(time.Wall));
    }

    private static void AssertAllHaveEnded(BillingCluster cluster, int count)
    {
        SimulatedCluster simulation = cluster.Simulation;
        // The last jobs are removed when their retention ends. A job beyond its schedule's end would remain.
        PassAYear();
        Assert.All(BillingCluster.Shards, shard => Assert.Equal(0, cluster.StoreOf(shard).JobCount));
        BillingCluster.StoredSchedule[] schedules = [.. BillingCluster.Shards.SelectMany(cluster.SchedulesOf)];
        Assert.Equal(count, schedules.Length);
        Assert.All(schedules, schedule => Assert.True(schedule.HasEnded));

        LogIndex[] before = [.. Statuses().Select(status => status.LastIndex)];
        PassAYear();
        Assert.Equal(before, Statuses().Select(status => status.LastIndex));
        Assert.All(Statuses(), status => Assert.Equal((0, 0), (status.ScheduleOverdueMs, status.TimerOverdueMs)));

        IEnumerable<ShardStatus> Statuses() => simulation.Nodes.SelectMany(node => node.Node!.Status().Shards);

        void PassAYear()
        {
            cluster.SleepUntil(cluster.NowMs + (366 * DayMs));
            simulation.RunFor(60_000);
            Array.ForEach(BillingCluster.Shards, simulation.AwaitSameState);
        }
    }
}
