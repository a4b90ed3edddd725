using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests recurring schedules on simulated clusters in virtual time.</summary>
public sealed class ScheduleTests
{
    private const long Minute = 60_000;

    private readonly SimulatedCluster _cluster = new(3, 1, seed: 41);

    public ScheduleTests() => _cluster.StartAll();

    [Fact]
    public void EachSecondIsFiredOnceWhileLeadersDieAndClocksJump()
    {
        Put(new PlainSchedule { EveryMs = 1_000, Missed = MissedChoice.All });
        for (int round = 0; round < 8; round++)
        {
            SimulatedNode leader = _cluster.AwaitLeader();
            _cluster.RunFor(2_500);
            leader.Clock.WallOffsetMs += round % 2 == 0 ? 3_600_000 : -3_600_000;
            _cluster.RunFor(1_300);
            _cluster.Crash(leader, round % 3 == 0 ? CrashMode.PowerLoss : CrashMode.ProcessDeath);
            _cluster.RunFor(1_700);
            _cluster.Start(leader);
        }

        List<long> fired = Fired();
        Assert.True(fired.Count >= 40, "the schedule kept firing");
        Assert.Equal(Enumerable.Range(0, fired.Count).Select(i => fired[0] + (i * 1_000L)), fired);
    }

    [Theory]
    [InlineData(MissedChoice.All)]
    [InlineData(MissedChoice.One)]
    [InlineData(MissedChoice.Skip)]
    [Trait("Category", "Long")]
    public void AnOutageBeyondThePrecomputedTimesFollowsTheMissedPolicy(MissedChoice missed)
    {
        Put(new PlainSchedule { Cron = "* * * * *", Missed = missed });
        _cluster.RunFor(2 * Minute);
        foreach (SimulatedNode node in _cluster.Nodes)
            _cluster.Crash(node, CrashMode.ProcessDeath);
        _cluster.RunFor(100 * Minute);
        _cluster.StartAll();
        _cluster.RunFor(2 * Minute);
        List<long> fired = [.. Fired().Select(time => time / Minute)];
        Assert.Equal(fired.Distinct(), fired);
        int gap = Enumerable.Range(1, fired.Count - 1).Select(i => (int)(fired[i] - fired[i - 1])).Max();
        if (missed == MissedChoice.All)
            Assert.Equal(1, gap);
        else
            Assert.InRange(gap, 95, 102);
        // The schedule's last occurrence before the cluster restarts is less than a minute late, so it does not count as missed.
        Assert.Equal(
            missed switch
            {
                MissedChoice.All => 104,
                MissedChoice.One => 6,
                _ => 5,
            },
            fired.Count
        );
    }

    [Fact]
    public void EveryNodeReportsHowLongAScheduleHasSkippedItsRuns()
    {
        Put(new PlainSchedule { EveryMs = 10_000, SkipsOverlap = true });
        _cluster.RunFor(15_000);
        Assert.All(_cluster.Nodes, node => Assert.Equal(0, StatusOf(node).ScheduleOverdueMs));
        _cluster.RunFor(20_000);
        Assert.All(_cluster.Nodes, node => Assert.InRange(StatusOf(node).ScheduleOverdueMs, 14_000, 16_000));
        Assert.All(_cluster.Nodes, node => Assert.Equal(0, StatusOf(node).TimerOverdueMs));
    }

    [Fact]
    public void ANodeReportsHowLongATimerHasNotFired()
    {
        Put(new PlainSchedule { EveryMs = 10_000 });
        _cluster.RunFor(1_000);
        SimulatedNode survivor = _cluster.AwaitLeader();
        foreach (SimulatedNode node in _cluster.Nodes.Where(node => node != survivor))
            _cluster.Crash(node, CrashMode.ProcessDeath);
        _cluster.RunFor(14_000);
        Assert.InRange(StatusOf(survivor).TimerOverdueMs, 4_000, 6_000);
    }

    private static ShardStatus StatusOf(SimulatedNode node) => node.Node!.Status().Shards[0];

    private void Put(PlainSchedule schedule)
    {
        using var body = new PooledBuffer();
        schedule.Write(new MessagePackWriter(body), "s"u8);
        ValueTask<CommandOutcome> put = _cluster
            .AwaitLeader()
            .Node!.SubmitAsync(default, CommandType.PutSchedule, body.WrittenSpan);
        Assert.Equal(ResultCode.Ok, _cluster.Await(put, "a schedule").Code);
    }

    /// <summary>Returns the scheduled times of the created jobs, in delivery order.</summary>
    private List<long> Fired()
    {
        var times = new List<long>();
        CommandOutcome lease = _cluster.Await(_cluster.LeaseAsync(_cluster.AwaitLeader(), "a", 1_000, waitMs: 0), "all jobs");
        Assert.True(CommandResultReader.TryRead(lease.Result.Span, out CommandResultReader result));
        Assert.True(result.Body.TryOpenRows(out int count));
        for (int i = 0; i < count; i++)
        {
            Assert.True(GrantView.TryRead(ref result.Body, out GrantView grant));
            times.Add(grant.Job.ScheduledForMs!.Value);
        }

        return times;
    }
}
