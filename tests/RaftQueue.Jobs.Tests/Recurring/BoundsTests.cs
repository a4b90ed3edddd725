using RaftQueue.Checkers.Model;
using static RaftQueue.Jobs.Tests.Recurring.ScheduleShard;

namespace RaftQueue.Jobs.Tests.Recurring;

/// <summary>Tests the start, the end and the zone of a schedule.</summary>
public sealed class BoundsTests
{
    private static readonly PlainSchedule Monthly = new() { Cron = MonthlyCron, Missed = MissedChoice.All };

    [Theory]
    [InlineData(4, ResultCode.InvalidCommand)]
    [InlineData(5, ResultCode.Ok)]
    public void BoundsNeedVersion5(byte version, ResultCode expected)
    {
        using var shard = new ScheduleShard(version);
        Assert.Equal(expected, shard.TryPut(Daily with { StartAtMs = Day(1) }));
        Assert.Equal(expected, shard.TryPut(Daily with { EndAtMs = Day(1) }));
    }

    [Fact]
    public void TheStartIsInclusiveAndAnEndedScheduleCostsNothing()
    {
        using var shard = new ScheduleShard();
        shard.Put(Daily with { StartAtMs = Day(2), EndAtMs = Day(5) });
        shard.RunTo(40);
        Assert.Equal([2, 3, 4], shard.Fired);
        shard.Shard.Replica.Reopen();
        Assert.Empty(shard.Shard.Store.AwaitingTimes());
        Assert.Equal(long.MaxValue, shard.Shard.Store.ScheduleOverdueSinceMs);
    }

    [Theory]
    [InlineData(60_000, 1)]
    [InlineData(60_001, 0)]
    public void OnlyTheCreationFiresARecentStart(long ageMs, int jobs)
    {
        using var shard = new ScheduleShard();
        shard.Put(Daily with { StartAtMs = Day(0) - ageMs });
        shard.RunTo(0);
        shard.Put(Daily with { StartAtMs = Day(0) });
        shard.RunTo(0.5);
        Assert.Equal(jobs, shard.Fired.Count);
    }

    [Theory]
    [InlineData(MissedChoice.Skip, new double[0])]
    [InlineData(MissedChoice.One, new double[] { 3 })]
    [InlineData(MissedChoice.All, new double[] { 1, 2, 3 })]
    public void ThePolicyForMissedRunsCoversAnOutageAcrossTheEnd(MissedChoice missed, double[] expected)
    {
        using var shard = new ScheduleShard();
        shard.Put(Daily with { EndAtMs = Day(4), Missed = missed });
        shard.RunTo(0);
        shard.RunTo(9.5);
        Assert.Equal(expected, shard.Fired);
    }

    /// <summary>The end on day 20 is beyond the 16 stored times, so it passes while earlier runs are still unknown.</summary>
    [Theory]
    [InlineData(3, true)]
    [InlineData(3, false)]
    [InlineData(20, true)]
    [InlineData(20, false)]
    public void ALaterEndKeepsTheBacklogAndTheTimeOfDayButNotTheRunsSinceTheOldEnd(int endDay, bool hasStart)
    {
        using var shard = new ScheduleShard();
        PlainSchedule schedule = Daily with { StartAtMs = hasStart ? Day(1) : null };
        shard.Put(schedule with { EndAtMs = Day(endDay) });
        shard.RunTo(0);
        shard.SkipTo(50.5);
        shard.Put(schedule);
        shard.Shard.Replica.Reopen();
        shard.RunTo(52.75);
        Assert.Equal([.. Enumerable.Range(1, endDay - 1), 51, 52], shard.Fired);
    }

    /// <summary>The new zone's occurrence of the month is still ahead on day 30.25.</summary>
    [Theory]
    [InlineData(4, 30.25, new[] { 30, 30.5, 60.5, 90.5 })]
    [InlineData(5, 30.25, new[] { 30, 60.5, 90.5 })]
    [InlineData(5, 55, new[] { 30, 60, 90.5 })]
    public void ANewZoneFiresNoMonthTwiceFromVersion5(byte version, double changedOn, double[] expected)
    {
        using var shard = new ScheduleShard(version);
        shard.Put(Monthly);
        shard.RunTo(changedOn);
        shard.Put(Monthly with { TimeZone = West });
        shard.RunTo(91);
        Assert.Equal(expected, shard.Fired);
    }

    [Theory]
    [InlineData(30.25)]
    [InlineData(59)]
    public void AZoneCanChangeAgainBeforeTheLeaderHasSuppliedItsTimes(double changedOn)
    {
        using var shard = new ScheduleShard();
        shard.Put(Monthly);
        shard.RunTo(changedOn);
        shard.Put(Monthly with { TimeZone = "UTC" });
        shard.Put(Monthly with { TimeZone = West });
        shard.RunTo(91);
        Assert.Equal([30, changedOn < 55 ? 60.5 : 60, 90.5], shard.Fired);
    }

    [Fact]
    public void ADailyScheduleWithOneRunLeftBeforeItsOldEndIsNotMonthly()
    {
        using var shard = new ScheduleShard();
        PlainSchedule daily = Monthly with { Cron = "0 0 * * *" };
        shard.Put(daily with { EndAtMs = Day(16) + 1 });
        shard.RunTo(0);
        shard.SkipTo(17.25);
        shard.Put(daily);
        Assert.Equal([Day(16)], shard.View.Times);
        shard.Put(daily with { TimeZone = West });
        shard.RunTo(19);
        Assert.Equal([17.5, 18.5], shard.Fired.Where(day => day > 17));
    }
}
