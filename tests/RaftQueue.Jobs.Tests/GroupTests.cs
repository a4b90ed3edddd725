using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests;

/// <summary>Jobs of one group run one at a time, in the order in which they became due.</summary>
public sealed class GroupTests
{
    [Fact]
    public void AJobIsNotPulledAheadOfAnEarlierJobOfItsGroupThatALimitHolds()
    {
        using var shard = new Shard();
        shard.SetLimit("stripe", concurrency: 0);
        List<JobId> ids = shard.Enqueue(
            "q",
            Of("g", delayMs: 5) with
            {
                Limits = ["stripe"],
            },
            Of("g", delayMs: 6),
            Of("h", delayMs: 7)
        );
        Assert.Equal([ids[2]], shard.Lease("q", 10, pullAheadMs: 100).Select(token => token.Job));
    }

    [Fact]
    public void JobsOfAGroupRunOneAtATimeInTheOrderInWhichTheyBecameDue()
    {
        using var shard = new Shard();
        List<JobId> ids = shard.Enqueue(
            "q",
            Of("g", delayMs: 20),
            Of("g", delayMs: 10),
            Of("g", delayMs: 10) with
            {
                Priority = 9,
            }
        );
        shard.Advance(50);
        Assert.Equal("q [0,1,0,0,0,0,2] oldest 1000010 totals 3/0/0 blocked by a group since 1000050", shard.Replica.Queue("q"));
        foreach (JobId id in new[] { ids[1], ids[2], ids[0] })
        {
            List<LeaseToken> tokens = shard.Lease("q", 10);
            Assert.Equal(id, Assert.Single(tokens).Job);
            Assert.False(shard.Store.CanLease("q"u8, 0));
            shard.Run(CommandType.Ack, Bodies.Ack(tokens));
        }
    }

    [Fact]
    public void GroupsTakeTurnsAndUngroupedJobsAreNotBlocked()
    {
        using var shard = new Shard();
        List<JobId> ids = shard.Enqueue("q", Of("a"), Of("a"), Of("a"), Of("b"), Of("b"), new PlainJob());
        var order = new List<JobId>();
        while (shard.Lease("q") is [var token])
        {
            order.Add(token.Job);
            shard.Run(CommandType.Ack, Bodies.Ack([token]));
        }

        Assert.Equal([ids[0], ids[3], ids[5], ids[1], ids[4], ids[2]], order);
    }

    [Fact]
    public void PriorityCountsBetweenTheHeadsOfGroupsOnly()
    {
        using var shard = new Shard();
        List<JobId> ids = shard.Enqueue("q", Of("a"), Of("a") with { Priority = 9 }, Of("b") with { Priority = 5 });
        Assert.Equal([ids[2], ids[0]], shard.Lease("q", 10).Select(token => token.Job));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void AStartedJobKeepsItsTurnWhenItIsPulledAheadAndReleased(bool hasFailed)
    {
        using var shard = new Shard();
        List<JobId> ids = shard.Enqueue("q", Of("g"), Of("g"));
        List<LeaseToken> first = shard.Lease("q");
        if (hasFailed)
        {
            shard.Run(CommandType.Nack, Bodies.Nack(first));
            shard.Run(CommandType.Change, Bodies.Change(ids[0], ChangedFields.Schedule, new PlainJob { DelayMs = 500 }));
        }
        else
        {
            shard.Run(CommandType.Release, Bodies.Release(first, delayMs: 500));
        }

        List<LeaseToken> ahead = shard.Lease("q", pullAheadMs: 1_000);
        Assert.Equal(ids[0], Assert.Single(ahead).Job);
        shard.Run(CommandType.Release, Bodies.Release(ahead));
        Assert.Empty(shard.Lease("q", 10));
        shard.Advance(500);
        Assert.Equal(ids[0], Assert.Single(shard.Lease("q", 10)).Job);
    }

    [Fact]
    public void AFailedJobBlocksItsGroupUntilItIsFinished()
    {
        using var shard = new Shard();
        List<JobId> ids = shard.Enqueue("q", Of("g") with { MaxAttempts = 2 }, Of("g"));
        shard.Run(CommandType.Nack, Bodies.Nack(shard.Lease("q"), "no", delayMs: 100));
        Assert.Empty(shard.Lease("q", 10, pullAheadMs: 10_000));
        shard.Advance(100);
        List<LeaseToken> second = shard.Lease("q", 10, leaseMs: 50);
        Assert.Equal(ids[0], Assert.Single(second).Job);
        shard.Run(CommandType.Release, Bodies.Release(second, delayMs: 30));
        Assert.Empty(shard.Lease("q", 10));
        shard.Advance(30);
        Assert.Equal(ids[0], Assert.Single(shard.Lease("q", 10, leaseMs: 50)).Job);
        shard.Advance(50);
        Assert.Contains("State = Dead", shard.Text(ids[0]), StringComparison.Ordinal);
        Assert.Equal(ids[1], Assert.Single(shard.Lease("q", 10)).Job);
    }

    [Fact]
    public void ARescheduledJobMovesToTheEndOfItsGroup()
    {
        using var shard = new Shard();
        List<JobId> ids = shard.Enqueue("q", Of("g"), Of("g"), Of("g"));
        shard.Run(CommandType.Reschedule, Bodies.Reschedule(shard.Lease("q"), delayMs: 0));
        foreach (JobId id in new[] { ids[1], ids[2], ids[0] })
        {
            List<LeaseToken> tokens = shard.Lease("q", 10);
            Assert.Equal(id, Assert.Single(tokens).Job);
            shard.Run(CommandType.Ack, Bodies.Ack(tokens));
        }
    }

    [Fact]
    public void APendingCancellationBlocksTheGroupUntilTheLeaseEnds()
    {
        using var shard = new Shard();
        List<JobId> ids = shard.Enqueue("q", Of("g"), Of("g"), Of("g"));
        List<LeaseToken> first = shard.Lease("q");
        shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(ids[0]));
        shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(ids[1]));
        Assert.Empty(shard.Lease("q"));
        shard.Run(CommandType.Nack, Bodies.Nack(first));
        Assert.Equal(ids[2], Assert.Single(shard.Lease("q", 10)).Job);
    }

    [Fact]
    public void NoJobIsPulledAheadPastItsGroup()
    {
        using var shard = new Shard();
        List<JobId> ids = shard.Enqueue("q", Of("a"), Of("a", delayMs: 100), Of("b", delayMs: 200), Of("b", delayMs: 300));
        Assert.Equal(ids[0], Assert.Single(shard.Lease("q", 10, pullAheadMs: 1000)).Job);
        Assert.True(shard.Store.CanLease("q"u8, 1000));
        List<LeaseToken> ahead = shard.Lease("q", 10, pullAheadMs: 1000);
        Assert.Equal(ids[2], Assert.Single(ahead).Job);
        Assert.False(shard.Store.CanLease("q"u8, 1000));
        Assert.False(shard.Store.CanLease("q"u8, 1000, taken: 1));
        Assert.Empty(shard.Lease("q", 10, pullAheadMs: 1000));

        // The job was leased before its due time. Once released, it waits for that time again and must not block jobs of its
        // group that are due earlier.
        shard.Run(CommandType.Release, Bodies.Release(ahead));
        JobId now = Assert.Single(shard.Enqueue("q", Of("b")));
        Assert.Equal(now, Assert.Single(shard.Lease("q", 10)).Job);
    }

    [Fact]
    public void RaisingGroupConcurrencyUnblocksWaitingJobs()
    {
        using var shard = new Shard();
        List<JobId> ids = shard.Enqueue("q", Of("a"), Of("a"), Of("a"), Of("a"), Of("b"), Of("b"));
        Assert.Equal(2, shard.Lease("q", 10).Count);
        shard.Run(
            CommandType.PutQueue,
            Bodies.PutQueue("q", replaceAll: true, new SettingsPatch { Limits = [("groupConcurrency", 3L)] }.Write)
        );
        Assert.Equal([ids[1], ids[2], ids[5]], shard.Lease("q", 10).Select(token => token.Job).OrderBy(job => job.Sequence));
        Assert.Contains("State = Blocked", shard.Text(ids[3]), StringComparison.Ordinal);
    }

    [Fact]
    public void AJobThatWaitsCanBeChangedAndExpires()
    {
        using var shard = new Shard();
        List<JobId> ids = shard.Enqueue("q", Of("g"), Of("g") with { ExpireAfterMs = 50 }, Of("g"), Of("g"));
        List<LeaseToken> first = shard.Lease("q");
        shard.Run(CommandType.Change, Bodies.Change(ids[2], ChangedFields.Schedule, new PlainJob { DelayMs = 80 }));
        shard.Advance(50);
        Assert.Contains("State = Dead, Reason = Expired", shard.Text(ids[1]), StringComparison.Ordinal);
        shard.Run(CommandType.Ack, Bodies.Ack(first));
        Assert.Equal(ids[3], Assert.Single(shard.Lease("q", 10)).Job);
    }

    [Fact]
    public void PurgesAndDeletedQueuesLeaveNothingOfAGroup()
    {
        using var shard = new Shard();
        shard.Enqueue("q", [.. Enumerable.Range(0, 30).Select(i => Of($"g{i % 3}"))]);
        List<LeaseToken> running = shard.Lease("q", 10);
        shard.Run(CommandType.Purge, Bodies.Operation("q"));
        while (shard.Store.HasDueWork)
            shard.Advance(0);
        Assert.Equal("q [0,0,3,0,0,0,0] oldest  totals 30/0/0", shard.Replica.Queue("q"));
        shard.Enqueue("q", Of("g0"));
        shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("q", force: true));
        shard.Advance(100_000);
        while (shard.Store.HasDueWork)
            shard.Advance(0);
        Assert.Equal(0, shard.Store.JobCount);
        Assert.Equal(
            "Ok at 9\n  LeaseLost"[3..],
            shard
                .Run(CommandType.Ack, Bodies.Ack([running[0]]))[3..]
                .Replace($"at {shard.Store.AppliedIndex.Value}", "at 9", StringComparison.Ordinal)
        );
    }

    [Fact]
    [Trait("Category", "Long")]
    public void BothEndsOfALongGroupAreReachedWithoutAScan()
    {
        using var shard = new Shard();
        List<JobId> ids = [];
        for (int i = 0; i < 20; i++)
            ids.AddRange(shard.Enqueue("q", [.. Enumerable.Range(0, 1_000).Select(_ => Of("g"))]));
        List<LeaseToken> first = shard.Lease("q", 10);
        long before = shard.Store.ProgressCounter;
        shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(ids[^2]));
        shard.Run(CommandType.Ack, Bodies.Ack(first));
        Assert.Equal(ids[1], Assert.Single(shard.Lease("q", 10)).Job);
        Assert.InRange(shard.Store.ProgressCounter - before, 1, 100);
    }

    private static PlainJob Of(string group, long? delayMs = null) => new() { Group = group, DelayMs = delayMs };
}
