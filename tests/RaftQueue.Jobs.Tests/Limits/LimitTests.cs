using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests;

/// <summary>Tests the queue limits that prevent ready jobs from being leased.</summary>
public sealed class LimitTests : IDisposable
{
    private readonly Shard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void APausedQueueLeasesNothingButOtherwiseWorks()
    {
        JobId job = _shard.Enqueue("q", new PlainJob())[0];
        LeaseToken lease = _shard.Lease("q")[0];
        Pause(CommandType.Pause);
        _shard.Enqueue("q", new PlainJob { DelayMs = 100 });
        _shard.Advance(100);
        Assert.Empty(_shard.Lease("q", pullAheadMs: 1_000));
        Assert.Equal(0, _shard.Store.LeasableCount("q"u8));
        Assert.False(_shard.Store.CanLease("q"u8, 1_000));
        Assert.Contains("Ok", _shard.Run(CommandType.Ack, Bodies.Ack([lease])), StringComparison.Ordinal);
        Assert.Contains("Succeeded", _shard.Text(job), StringComparison.Ordinal);

        _shard.Replica.Reopen();
        Assert.Empty(_shard.Lease("q"));
        Pause(CommandType.Resume);
        Assert.Contains("q"u8.ToArray(), _shard.Replica.Output.QueueWakes);
        Assert.Single(_shard.Lease("q"));
    }

    [Fact]
    public void APauseCreatesAQueueThatStaysUntilTheResume()
    {
        Assert.Contains("True q", Pause(CommandType.Pause), StringComparison.Ordinal);
        _shard.Enqueue("q", new PlainJob { ExpireAfterMs = 1, KeepDeadMs = 0 });
        _shard.Advance(1);
        Assert.EndsWith("totals 1/0/0 paused", _shard.Replica.Queue("q"), StringComparison.Ordinal);
        Pause(CommandType.Resume);
        Assert.Null(_shard.Replica.Queue("q"));
        Assert.StartsWith("QueueNotFound", Pause(CommandType.Resume), StringComparison.Ordinal);
    }

    /// <summary>However a lease ends, its slot is freed and waiting lease requests are woken.</summary>
    [Theory]
    [InlineData(CommandType.Ack)]
    [InlineData(CommandType.Nack)]
    [InlineData(CommandType.Release)]
    [InlineData(CommandType.Revoke)]
    [InlineData(CommandType.Reschedule)]
    [InlineData(CommandType.Tick)]
    public void ConcurrencyLimitsTheNumberOfLeasedJobs(CommandType end)
    {
        Put(new SettingsPatch { Limits = [("concurrency", 2L)] });
        _shard.Enqueue("q", [.. Enumerable.Repeat(new PlainJob(), 10)]);
        List<LeaseToken> leases = _shard.Lease("q", maxJobs: 10, leaseMs: 500);
        Assert.Equal(2, leases.Count);
        Assert.Empty(_shard.Lease("q"));
        Assert.Equal(0, _shard.Store.LeasableCount("q"u8));
        _shard.Replica.Reopen();
        _shard.Now += end == CommandType.Tick ? 500 : 0;
        LeaseToken[] one = [leases[0]];
        _shard.Run(
            end,
            end switch
            {
                CommandType.Ack => Bodies.Ack(one),
                CommandType.Nack => Bodies.Nack(one, null, null, dead: false),
                CommandType.Reschedule => Bodies.Reschedule(one, 1_000, null, null, null),
                CommandType.Tick => Bodies.Empty(),
                _ => Bodies.Release(one),
            }
        );
        Assert.Contains("q"u8.ToArray(), _shard.Replica.Output.QueueWakes);
        Assert.Equal(end == CommandType.Tick ? 2 : 1, _shard.Lease("q", maxJobs: 10).Count);
    }

    [Fact]
    public void AConcurrencyChangeAppliesImmediately()
    {
        _shard.Enqueue("q", [.. Enumerable.Repeat(new PlainJob { DelayMs = 100 }, 10)]);
        Put(new SettingsPatch { Limits = [("concurrency", 1L)] });
        Assert.Single(_shard.Lease("q", maxJobs: 10, pullAheadMs: 1_000));
        Put(new SettingsPatch { Limits = [("concurrency", 3L)] });
        Assert.Contains("q"u8.ToArray(), _shard.Replica.Output.QueueWakes);
        Assert.Equal(2, _shard.Lease("q", maxJobs: 10, pullAheadMs: 1_000).Count);
        Put(new SettingsPatch { Limits = [("concurrency", 1L)] });
        Assert.Empty(_shard.Lease("q", pullAheadMs: 1_000));
        Put(new SettingsPatch { Limits = [("concurrency", null)] });
        Assert.Equal(7, _shard.Lease("q", maxJobs: 10, pullAheadMs: 1_000).Count);
    }

    /// <summary>
    /// Extending an expired lease makes the job leased again, so it needs capacity under the concurrency limit. Other commands on
    /// an expired lease, such as an ack, end the lease and need none.
    /// </summary>
    [Fact]
    public void ALateExtendNeedsAFreeSlot()
    {
        Put(new SettingsPatch { Limits = [("concurrency", 1L)] });
        _shard.Enqueue("q", new PlainJob(), new PlainJob());
        LeaseToken late = _shard.Lease("q", leaseMs: 100)[0];
        _shard.Advance(100);
        LeaseToken other = _shard.Lease("q")[0];
        Assert.Contains(
            "LeaseLost",
            _shard.Run(CommandType.Extend, Bodies.Extend([late], 1_000, null)),
            StringComparison.Ordinal
        );
        _shard.Run(CommandType.Ack, Bodies.Ack([other]));
        Assert.Contains("Ok", _shard.Run(CommandType.Extend, Bodies.Extend([late], 1_000, null)), StringComparison.Ordinal);
        Assert.Equal(0, _shard.Store.LeasableCount("q"u8));
        Assert.Contains("Ok", _shard.Run(CommandType.Ack, Bodies.Ack([late])), StringComparison.Ordinal);
    }

    /// <summary>
    /// The rate limit must hold regardless of when leases are requested, even if it allows only one job per window, or allows all
    /// of a window's jobs to start at once.
    /// </summary>
    [Theory]
    [InlineData(1, 1_000, null)]
    [InlineData(2, 1_000, null)]
    [InlineData(3, 1_000, 2)]
    [InlineData(9, 100, null)]
    [InlineData(19, 700, null)]
    [InlineData(60, 6_000, null)]
    [InlineData(60, 6_000, 60)]
    [InlineData(100, 60_000, 30)]
    [InlineData(1_000, 1_000, null)]
    [Trait("Category", "Long")]
    public void EveryWindowStaysWithinTheRateAndNearlyReachesIt(int permits, int perMs, int? burst)
    {
        const int Windows = 12;
        SetRate(permits, perMs, burst);
        _shard.Enqueue("q", [.. Enumerable.Repeat(new PlainJob(), 1_000)]);
        long end = _shard.Now + (Windows * perMs);
        var starts = new List<long>();
        int largestBurst = 0;
        while (_shard.Now < end)
        {
            int count = _shard.Lease("q", maxJobs: 1_000, leaseMs: 3_600_000).Count;
            largestBurst = Math.Max(largestBurst, count);
            starts.AddRange(Enumerable.Repeat(_shard.Now, count));
            if (starts.Count % 1_000 < count)
                _shard.Enqueue("q", [.. Enumerable.Repeat(new PlainJob(), 1_000)]);
            Assert.Equal(0, _shard.Store.LeasableCount("q"u8));
            if (starts.Count == permits * 3)
                _shard.Replica.Reopen();
            _shard.Now = _shard.Store.NextDueMs;
            _shard.Run(CommandType.Tick, Bodies.Empty());
            Assert.Contains("q"u8.ToArray(), _shard.Replica.Output.QueueWakes);
        }

        for (int i = permits; i < starts.Count; i++)
            Assert.True(
                starts[i] - starts[i - permits] > perMs,
                $"{permits + 1} jobs started between {starts[i - permits]} and {starts[i]}"
            );
        Assert.InRange(starts.Count, Windows * permits * 9 / 10, (Windows + 1) * permits);
        Assert.Equal(burst ?? Math.Max(1, permits / 10), largestBurst);
    }

    /// <summary>
    /// Jobs that started before a rate limit was set count towards it, even if the queue had no rate limit or one with a shorter
    /// window at the time.
    /// </summary>
    [Fact]
    public void JobsStartedBeforeARateWasSetCountTowardIt()
    {
        _shard.Enqueue("q", [.. Enumerable.Repeat(new PlainJob(), 100)]);
        Assert.Equal(20, _shard.Lease("q", maxJobs: 20, leaseMs: 3_600_000).Count);
        _shard.Advance(400);
        SetRate(30, 1_000, 30);
        Assert.Equal(10, _shard.Lease("q", maxJobs: 100, leaseMs: 3_600_000).Count);
        Put(new SettingsPatch { Limits = [("rate", null)] });
        _shard.Advance(500);
        SetRate(30, 1_000, 30);
        Assert.Empty(_shard.Lease("q"));
        _shard.Advance(101);
        Assert.Equal(20, _shard.Lease("q", maxJobs: 100, leaseMs: 3_600_000).Count);
        SetRate(60, 60_000, 60);
        Assert.Equal(10, _shard.Lease("q", maxJobs: 100, leaseMs: 3_600_000).Count);
        _shard.Advance(58_000);
        Assert.Empty(_shard.Lease("q"));
    }

    /// <summary>
    /// Sets a daily rate limit on a queue that has run at half that rate for weeks. Jobs that started more than a day ago must
    /// barely count towards the limit, or the queue would stall.
    /// </summary>
    [Fact]
    public void ALongWindowDoesNotStallAQueueThatWasWithinTheRate()
    {
        const long HourMs = 3_600_000;
        _shard.Enqueue("q", [.. Enumerable.Repeat(new PlainJob { KeepMs = 0 }, 1_000)]);
        for (int hour = 0; hour < 24 * 30; hour++)
        {
            _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("q")));
            _shard.Advance(HourMs);
        }

        SetRate(48, 24 * HourMs, 48);
        Assert.InRange(_shard.Lease("q", maxJobs: 100).Count, 12, 24);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void RepeatedRateChangesGrantNoExtraPermits()
    {
        var random = new SplitMix64(5);
        var starts = new List<long>();
        (int Permits, int PerMs)? rate = null;
        for (int i = 0; i < 6_000; i++)
        {
            if (random.NextBelow(20) == 0)
            {
                rate =
                    random.NextBelow(4) == 0
                        ? null
                        : (1 + (int)random.NextBelow(40), 1 + (int)random.NextBelow(random.NextBelow(2) == 0 ? 100 : 20_000));
                if (rate is { } set)
                    SetRate(set.Permits, set.PerMs, 40);
                else
                    Put(new SettingsPatch { Limits = [("rate", null)] });
            }

            if (i % 100 == 0)
                _shard.Enqueue("q", [.. Enumerable.Repeat(new PlainJob(), 500)]);
            List<LeaseToken> leases = _shard.Lease("q", maxJobs: 1 + (int)random.NextBelow(5));
            if (leases.Count > 0)
                _shard.Run(CommandType.Ack, Bodies.Ack(leases));
            foreach (LeaseToken _ in leases)
            {
                starts.Add(_shard.Now);
                if (rate is { } now && starts.Count > now.Permits)
                    Assert.True(_shard.Now - starts[^(now.Permits + 1)] > now.PerMs, $"{now} at {i}");
            }

            _shard.Now += random.NextBelow(random.NextBelow(10) == 0 ? 3_000 : 20);
        }

        Assert.True(starts.Count > 1_000);
    }

    /// <summary>The maximum number of permits and the maximum window must not cause an overflow.</summary>
    [Fact]
    public void ARateMayBeVerySlowAndVeryLarge()
    {
        SetRate(RateLimit.MaxPermits, JobLimits.MaxDurationMs, RateLimit.MaxPermits);
        _shard.Enqueue("q", [.. Enumerable.Repeat(new PlainJob(), 3)]);
        Assert.Equal(2, _shard.Lease("q", maxJobs: 2).Count);
        SetRate(2, JobLimits.MaxDurationMs, 2);
        Assert.Empty(_shard.Lease("q", maxJobs: 10));
        Assert.Contains("perMs", _shard.Replica.Queue("q"), StringComparison.Ordinal);
    }

    [Fact]
    public void AFullQueueRejectsNewJobs()
    {
        var held = new PlainJob { Key = "k" };
        _shard.Enqueue("q", held, new PlainJob { DelayMs = 1_000 });
        Put(new SettingsPatch { Limits = [("maxJobs", 3L)] });
        Assert.StartsWith("QueueFull", Enqueue(new PlainJob(), new PlainJob()), StringComparison.Ordinal);
        Assert.StartsWith("Ok", Enqueue(held, new PlainJob(), held), StringComparison.Ordinal);
        Assert.StartsWith("QueueFull", Enqueue(new PlainJob()), StringComparison.Ordinal);
        Assert.StartsWith("Ok", Enqueue(held), StringComparison.Ordinal);
        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("q")));
        Assert.StartsWith("Ok", Enqueue(new PlainJob()), StringComparison.Ordinal);
    }

    /// <summary>
    /// A queue with <c>onFull: wait</c> must report how much free capacity an enqueue has to wait for. The setting must also
    /// survive a restart.
    /// </summary>
    [Fact]
    public void AQueueSetToWaitWhenFullReportsItsCapacity()
    {
        var held = new PlainJob { Key = "k" };
        _shard.Enqueue("q", held, new PlainJob());
        Put(new SettingsPatch { Limits = [("maxJobs", 2L)] });
        Assert.False(_shard.Store.WaitsWhenFull("q"u8));
        Assert.Equal(0, CapacityAwaitedBy(new PlainJob()));
        Put(new SettingsPatch { Limits = [("onFull", "wait")] });
        _shard.Replica.Reopen();
        Assert.True(_shard.Store.WaitsWhenFull("q"u8));
        Assert.False(_shard.Store.WaitsWhenFull("other"u8));
        Assert.Equal(
            (1, 2, 0, 0),
            (
                CapacityAwaitedBy(held, new PlainJob()),
                CapacityAwaitedBy(new(), new()),
                CapacityAwaitedBy(held),
                CapacityAwaitedBy(new(), new(), new())
            )
        );
        Assert.Equal(0, _shard.Store.FreeCapacity("q"u8));

        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("q")));
        Assert.Equal(1, _shard.Store.FreeCapacity("q"u8));
        _shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("q", force: true));
        Assert.False(_shard.Store.WaitsWhenFull("q"u8));
        Assert.Equal(long.MaxValue, _shard.Store.FreeCapacity("q"u8));
    }

    /// <summary>
    /// An attempt must end at the job's timeout even if its lease is extended. After that, the worker can no longer finish the
    /// job.
    /// </summary>
    [Fact]
    public void AnAttemptTakesNoLongerThanItsTimeout()
    {
        JobId job = _shard.Enqueue("q", new PlainJob { TimeoutMs = 1_000, Retry = new RetryPolicy(BackoffKind.Fixed, 0, 0, 0) })[
            0
        ];
        LeaseToken lease = _shard.Lease("q", leaseMs: 600)[0];
        _shard.Advance(500);
        Assert.Contains(
            "RemainingMs = 500",
            _shard.Run(CommandType.Extend, Bodies.Extend([lease], 800, null)),
            StringComparison.Ordinal
        );
        _shard.Advance(499);
        Assert.Contains("State = Leased", _shard.Text(job), StringComparison.Ordinal);
        _shard.Advance(1);
        Assert.Contains("State = Ready", _shard.Text(job), StringComparison.Ordinal);
        Assert.Contains("Error = timeout", _shard.Text(job), StringComparison.Ordinal);
        Assert.Contains("LeaseLost", _shard.Run(CommandType.Ack, Bodies.Ack([lease])), StringComparison.Ordinal);

        LeaseToken second = _shard.Lease("q", leaseMs: 600)[0];
        _shard.Advance(600);
        Assert.Contains("lease expired", _shard.Text(job), StringComparison.Ordinal);
        _shard.Advance(400);
        Assert.Contains(
            "LeaseLost",
            _shard.Run(CommandType.Extend, Bodies.Extend([second], 800, null)),
            StringComparison.Ordinal
        );
        Assert.Contains("Ok", _shard.Run(CommandType.Ack, Bodies.Ack([second])), StringComparison.Ordinal);
    }

    private string Enqueue(params PlainJob[] jobs) => _shard.Run(CommandType.Enqueue, Bodies.Enqueue("q", single: false, jobs));

    private int CapacityAwaitedBy(params PlainJob[] jobs) =>
        _shard.Store.RequiredCapacity(Bodies.Enqueue("q", single: false, jobs));

    private void Put(SettingsPatch patch) =>
        _shard.Run(CommandType.PutQueue, Bodies.PutQueue("q", patch.ReplaceAll, patch.Write));

    private void SetRate(long permits, long perMs, long? burst) =>
        Put(
            new SettingsPatch
            {
                Limits =
                [
                    (
                        "rate",
                        new ModelMap
                        {
                            ["permits"] = permits,
                            ["perMs"] = perMs,
                            ["burst"] = burst,
                        }
                    ),
                ],
            }
        );

    private string Pause(CommandType type) => _shard.Run(type, Bodies.Operation("q"));
}
