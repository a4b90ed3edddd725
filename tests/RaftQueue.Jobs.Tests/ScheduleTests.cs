using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests;

/// <summary>
/// Tests recurring schedules. <see cref="ProposeTimes"/> plays the role of the leader, which proposes the fire times.
/// </summary>
public sealed class ScheduleTests : IDisposable
{
    private const long Minute = 60_000;
    private const long Start = 1_000_000;
    private readonly Shard _shard = new() { Now = Start };
    private readonly List<(long? ScheduledFor, long CreatedAt)> _fired = [];
    private ulong _number;

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void EachTimeFiresOnceAndIsRecordedInTheJob()
    {
        Put(new PlainSchedule { EveryMs = Minute });
        ProposeTimes(Start, Start + Minute, Start + (2 * Minute), Start + (3 * Minute));
        // Propose the same times again, as a second leader might.
        ProposeTimes(Start, Start + Minute, Start + (2 * Minute), Start + (3 * Minute));
        for (int i = 0; i < 5; i++)
            Advance(30_000);
        Assert.Equal([(Start + Minute, Start + Minute), (Start + (2 * Minute), Start + (2 * Minute))], _fired);
    }

    [Theory]
    [InlineData(MissedChoice.Skip, "")]
    [InlineData(MissedChoice.One, "20")]
    [InlineData(MissedChoice.All, "1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20")]
    public void MissedTimesFollowThePolicyAfterALongOutage(MissedChoice missed, string expected)
    {
        Put(new PlainSchedule { EveryMs = 10 * Minute, Missed = missed });
        ProposeTimes(Start, Times(1, 10));
        Advance(205 * Minute);
        ProposeTimes(Start + (100 * Minute), Times(11, 24));
        Assert.Equal(expected, string.Join(' ', _fired.Select(fired => (fired.ScheduledFor - Start) / (10 * Minute))));
        Assert.All(_fired, fired => Assert.Equal(Start + (205 * Minute), fired.CreatedAt));
    }

    /// <summary>The timer fires late for the first occurrence, and the third day has 23 hours.</summary>
    [Theory]
    [InlineData(3, 24, "24 71 95")]
    [InlineData(4, 24, "24 48 71 95")]
    [InlineData(4, 25, "24 48 95")]
    [InlineData(4, 47, "24 71")]
    public void AWindowOfOnePeriodDropsNoRun(byte version, int windowHours, string expected)
    {
        const long Hour = 60 * Minute;
        _shard.ClusterVersion = version;
        var job = new PlainJob
        {
            Key = "report",
            Until = UniqueUntil.Window,
            WindowMs = windowHours * Hour,
        };
        Put(new PlainSchedule { Cron = "0 5 * * *", Job = job });
        long[] times = [Start + (24 * Hour), Start + (48 * Hour), Start + (71 * Hour), Start + (95 * Hour)];
        ProposeTimes(Start, [.. times, Start + (119 * Hour)]);
        foreach (long time in times)
            Advance(time - _shard.Now + (time == times[0] ? 5 : 0));
        Assert.Equal(expected, string.Join(' ', _fired.Select(fired => (fired.ScheduledFor - Start) / Hour)));
    }

    [Theory]
    [InlineData(10, 2)]
    [InlineData(8, 1)]
    [InlineData(20, 1)]
    public void AManualRunDropsTheNextOneOnlyIfItsWindowIsNotThePeriod(int windowMinutes, int expectedJobs)
    {
        var job = new PlainJob
        {
            Key = "report",
            Until = UniqueUntil.Window,
            WindowMs = windowMinutes * Minute,
        };
        Put(new PlainSchedule { EveryMs = 10 * Minute, Job = job });
        ProposeTimes(Start, Times(1, 4));
        Advance(5 * Minute);
        _shard.Run(CommandType.RunSchedule, Bodies.Schedule("s"), single: true);
        RecordFired();
        Advance(5 * Minute);
        Assert.Equal(expectedJobs, _fired.Count);
    }

    [Theory]
    [InlineData(3, ConflictChoice.Return, false, false)]
    [InlineData(3, ConflictChoice.Reject, true, true)]
    [InlineData(4, ConflictChoice.Return, true, false)]
    [InlineData(4, ConflictChoice.Reject, true, false)]
    [InlineData(4, ConflictChoice.Replace, false, false)]
    public void ADuplicateIsShownAndIsNotOverdue(byte version, ConflictChoice choice, bool isShown, bool isOverdue)
    {
        _shard.ClusterVersion = version;
        var schedule = new PlainSchedule
        {
            EveryMs = Minute,
            Job = new() { Key = "report", OnConflict = choice },
        };
        Put(schedule);
        ProposeTimes(Start, Times(1, 16, Minute));
        Advance(Minute);
        Advance(Minute);
        Assert.Equal(isOverdue, _shard.Store.ScheduleOverdueSinceMs <= _shard.Now);
        string view = _shard.Run(CommandType.PutSchedule, Bodies.PutSchedule("s", schedule));
        Assert.Equal(isShown, view.Contains($"error {_shard.Now} UniqueConflict", StringComparison.Ordinal));
    }

    [Fact]
    public void AReplacingScheduleRunsWhileTheQueuesLatencyExceedsItsPeriod()
    {
        var job = new PlainJob
        {
            Key = "report",
            Until = UniqueUntil.Leased,
            OnConflict = ConflictChoice.Replace,
            ExpireAfterMs = 2 * Minute,
        };
        Put(new PlainSchedule { EveryMs = Minute, Job = job });
        ProposeTimes(Start, Times(1, 16, Minute));
        _shard.Enqueue("a", new(), new(), new());
        var runs = new List<long?>();
        for (int minute = 1; minute <= 12; minute++)
        {
            _shard.Advance(Minute);
            List<LeaseToken> leased = _shard.Lease("a");
            if (_shard.Replica.Snapshot(leased[0].Job) is { Schedule: not null } run)
                runs.Add((run.ScheduledFor - Start) / Minute);
            else
                _shard.Enqueue("a", new PlainJob());
            _shard.Run(CommandType.Ack, Bodies.Ack(leased));
        }

        Assert.Equal([4, 8, 12], runs);
    }

    [Fact]
    public void WithOverlapSkipNothingIsFiredWhileTheLastJobIsUnfinished()
    {
        Put(new PlainSchedule { EveryMs = Minute, SkipsOverlap = true });
        ProposeTimes(Start, Times(1, 16, Minute));
        Advance(Minute);
        Advance(Minute);
        Assert.Single(_fired);
        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("a")));
        Advance(Minute);
        Assert.Equal(2, _fired.Count);
    }

    [Fact]
    public void WithOverlapSkipAReplacedJobThatIsOlderThanTheScheduleCounts()
    {
        var job = new PlainJob
        {
            Key = "k",
            Until = UniqueUntil.Leased,
            OnConflict = ConflictChoice.Replace,
        };
        JobId holder = _shard.Enqueue("a", job)[0];
        Put(
            new PlainSchedule
            {
                EveryMs = Minute,
                SkipsOverlap = true,
                Job = job,
            }
        );
        ProposeTimes(Start, Times(1, 16, Minute));
        Advance(Minute);
        Assert.Equal("s", _shard.Replica.Snapshot(holder)!.Schedule);
        List<LeaseToken> lease = _shard.Lease("a", leaseMs: 100 * Minute);
        _shard.Replica.Reopen();
        Advance(Minute);
        Assert.Empty(_fired);
        _shard.Run(CommandType.Ack, Bodies.Ack(lease));
        Advance(Minute);
        Assert.Single(_fired);
    }

    /// <summary>
    /// Any unfinished job of the schedule prevents the next fire, not only the newest one. That includes jobs that were triggered
    /// manually, fired before <c>overlap: skip</c> was set, or retried.
    /// </summary>
    [Fact]
    public void WithOverlapSkipAnyUnfinishedJobOfTheScheduleCounts()
    {
        Put(new PlainSchedule { EveryMs = Minute });
        ProposeTimes(Start, Times(1, 16, Minute));
        Advance(Minute);
        Advance(Minute);
        Put(new PlainSchedule { EveryMs = Minute, SkipsOverlap = true });
        _shard.Run(CommandType.RunSchedule, Bodies.Schedule("s"));
        List<LeaseToken> leases = _shard.Lease("a", maxJobs: 10, leaseMs: 100 * Minute);
        Assert.Equal(3, leases.Count);
        for (int left = 2; left >= 0; left--)
        {
            Advance(Minute);
            Assert.Equal(2, _fired.Count);
            _shard.Run(CommandType.Ack, Bodies.Ack([leases[left]]));
        }

        _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(leases[0].Job));
        Advance(Minute);
        Assert.Equal(2, _fired.Count);
        _shard.Replica.Reopen();
        _shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(leases[0].Job));
        Advance(Minute);
        Assert.Equal(3, _fired.Count);

        // A schedule that is deleted and recreated under the same name does not inherit the old schedule's unfinished jobs, so
        // they do not prevent it from firing.
        _shard.Run(CommandType.DeleteSchedule, Bodies.Schedule("s"));
        Put(new PlainSchedule { EveryMs = Minute, SkipsOverlap = true });
        long now = _shard.Now;
        ProposeTimes(now, now + Minute, now + (2 * Minute), now + (3 * Minute), now + (4 * Minute));
        Advance(Minute);
        Assert.Equal(4, _fired.Count);
        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("a")));
        Advance(Minute);
        Assert.Equal(4, _fired.Count);
        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("a")));
        Advance(Minute);
        Assert.Equal(5, _fired.Count);
    }

    [Fact]
    public void ARejectedFireIsSkippedAndRecordedAsAnError()
    {
        Put(
            new PlainSchedule
            {
                EveryMs = Minute,
                Job = new PlainJob { Key = "k", OnConflict = ConflictChoice.Reject },
            }
        );
        _shard.Enqueue("a", new PlainJob { Key = "k" });
        ProposeTimes(Start, Times(1, 16, Minute));
        Advance(Minute);
        Assert.Empty(_fired);
        Assert.EndsWith(
            $"error {Start + Minute} UniqueConflict",
            Assert.Single(_shard.Replica.Schedules()),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void AScheduleIsOverdueFromItsFirstSkippedRunUntilItsNextJob(bool skipsOverlap)
    {
        Put(new PlainSchedule { EveryMs = Minute, SkipsOverlap = skipsOverlap });
        if (!skipsOverlap)
            _shard.Run(
                CommandType.PutQueue,
                Bodies.PutQueue("a", replaceAll: true, new SettingsPatch { Limits = [("maxJobs", 1L)] }.Write)
            );
        ProposeTimes(Start, Times(1, 16, Minute));
        Advance(Minute);
        Assert.Equal(long.MaxValue, _shard.Store.ScheduleOverdueSinceMs);
        Advance(Minute);
        Advance(Minute);
        Assert.Equal(Start + (2 * Minute), _shard.Store.ScheduleOverdueSinceMs);
        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("a")));

        // The postponed runs need room too.
        _shard.Run(CommandType.PutQueue, Bodies.PutQueue("a", replaceAll: true, new SettingsPatch().Write));
        Advance(Minute);
        Assert.Equal(long.MaxValue, _shard.Store.ScheduleOverdueSinceMs);
    }

    [Fact]
    public void AScheduleWithoutFireTimesIsOverdueUntilTheLeaderAddsMore()
    {
        Put(new PlainSchedule { EveryMs = Minute });
        Assert.Equal(Start, _shard.Store.ScheduleOverdueSinceMs);
        ProposeTimes(Start, Times(1, 2, Minute));
        Assert.Equal(long.MaxValue, _shard.Store.ScheduleOverdueSinceMs);
        Advance(10 * Minute);
        Assert.Equal(Start + (2 * Minute), _shard.Store.ScheduleOverdueSinceMs);
        _shard.Replica.Reopen();
        Assert.Equal(Start + (2 * Minute), _shard.Store.ScheduleOverdueSinceMs);
        ProposeTimes(Start + (2 * Minute), Times(3, 16, Minute));
        Assert.Equal(long.MaxValue, _shard.Store.ScheduleOverdueSinceMs);
    }

    [Theory]
    [InlineData(CommandType.PauseSchedule, 4)]
    [InlineData(CommandType.PauseSchedule, 16)]
    [InlineData(CommandType.DeleteSchedule, 4)]
    [InlineData(CommandType.DeleteSchedule, 16)]
    public void APausedOrDeletedScheduleIsNotOverdue(CommandType command, int knownTimes)
    {
        Put(new PlainSchedule { EveryMs = Minute, SkipsOverlap = true });
        ProposeTimes(Start, Times(1, knownTimes, Minute));
        for (int i = 0; i < 3; i++)
            Advance(Minute);
        Assert.Equal(Start + (2 * Minute), _shard.Store.ScheduleOverdueSinceMs);
        _shard.Run(command, Bodies.Schedule("s"));
        Advance(Minute);
        Assert.Equal(long.MaxValue, _shard.Store.ScheduleOverdueSinceMs);
    }

    [Fact]
    public void ADeletedQueueIsRecreatedByTheNextFire()
    {
        Put(
            new PlainSchedule
            {
                EveryMs = Minute,
                Job = new PlainJob { KeepMs = 0 },
            }
        );
        ProposeTimes(Start, Times(1, 16, Minute));
        Advance(Minute);
        _shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("a", force: true));
        Assert.Null(_shard.Replica.Queue("a"));
        Advance(Minute);
        Assert.NotNull(_shard.Replica.Queue("a"));
    }

    [Fact]
    public void APutThatChangesNoTimesKeepsThem()
    {
        Put(new PlainSchedule { EveryMs = Minute });
        ProposeTimes(Start, Times(1, 16, Minute));
        Advance(Minute / 2);
        Put(
            new PlainSchedule
            {
                EveryMs = Minute,
                Job = new PlainJob { Payload = "2" },
            }
        );
        Advance(Minute / 2);
        Assert.Single(_fired);
        Put(new PlainSchedule { EveryMs = 2 * Minute });
        Advance(Minute);
        Assert.Single(_fired);
        Assert.True(_shard.Store.AwaitsScheduleTimes);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void OneSchedulePerCustomerScales()
    {
        const int Customers = 20_000;
        using var shard = new Shard(new Replica(checkReads: false));
        for (int i = 0; i < Customers; i++)
        {
            string name = $"customer-{i * 7_919L % Customers}";
            string response = shard.Run(
                CommandType.PutSchedule,
                Bodies.PutSchedule(name, new PlainSchedule { EveryMs = Minute })
            );
            Assert.Contains("True", response, StringComparison.Ordinal); // "True" means that the schedule was created.
        }

        shard.Replica.Reopen();
        List<string> names = [];
        using var page = new PooledBuffer();
        while (
            shard.Store.WriteSchedules(Encoding.UTF8.GetBytes(names.LastOrDefault("")), 1_000, int.MaxValue, page)
                is > 0
                    and var written
        )
        {
            var reader = new MessagePackReader(page.WrittenSpan);
            for (int i = 0; i < written; i++)
            {
                Assert.True(ScheduleView.TryRead(ref reader, out ScheduleView schedule));
                names.Add(Encoding.UTF8.GetString(schedule.Name));
            }

            page.Clear();
        }

        Assert.Equal(Enumerable.Range(0, Customers).Select(i => $"customer-{i}").Order(StringComparer.Ordinal), names);
    }

    private static long[] Times(int first, int last, long every = 10 * Minute) =>
        [.. Enumerable.Range(first, last - first + 1).Select(i => Start + (i * every))];

    private void Put(PlainSchedule schedule)
    {
        string response = _shard.Run(CommandType.PutSchedule, Bodies.PutSchedule("s", schedule));
        _number = ulong.Parse(response.Split('\n')[1].Trim().Split(' ')[2], System.Globalization.CultureInfo.InvariantCulture);
    }

    private void ProposeTimes(long after, params long[] times)
    {
        _shard.Run(CommandType.ScheduleTimes, Bodies.ScheduleTimes("s", _number, after, times));
        RecordFired();
    }

    private void Advance(long milliseconds)
    {
        _shard.Advance(milliseconds);
        RecordFired();
    }

    private void RecordFired()
    {
        foreach (JobId id in _shard.Replica.Output.Created!)
        {
            JobDetails job = _shard.Replica.Snapshot(id)!;
            Assert.Equal("s", job.Schedule);
            _fired.Add((job.ScheduledFor, job.CreatedAt));
        }
    }
}
