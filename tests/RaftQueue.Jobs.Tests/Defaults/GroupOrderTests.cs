using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Defaults;

/// <summary>The events of a customer stay in order through a bad deployment.</summary>
public sealed class GroupOrderTests
{
    private static JobId[] Events(DefaultsShard q, params int[] numbers) =>
        [.. numbers.Select(number => q.Enqueue(new PlainJob { Payload = $"{number}", Group = "g" }))];

    private static DefaultsShard Holding()
    {
        var q = new DefaultsShard();
        Assert.Equal(ResultCode.Ok, q.Set("onDead", "hold"));
        return q;
    }

    [Theory]
    [InlineData(4, "redrive", "3 4 1 2")]
    [InlineData(5, "redrive", "1 2 3 4")]
    [InlineData(5, "newest first", "1 2 3 4")]
    [InlineData(5, "after a prefetch", "1 2 3 4")]
    [InlineData(5, "after a failure", "3 1 2 4")]
    public void RetriedJobsPrecedeThoseThatHaveNotStarted(byte version, string how, string order)
    {
        using var q = new DefaultsShard(version);
        JobId[] dead = Events(q, 1, 2);
        q.Kill(q.Lease());
        q.Kill(q.Lease());
        Events(q, 3, 4);
        if (how == "after a prefetch")
            q.Run(CommandType.Release, Bodies.Release([q.Lease()]));
        if (how == "after a failure")
            q.Fail(q.Lease());
        if (how == "newest first")
            Assert.Equal((ResultCode.Ok, ResultCode.Ok), (q.Retry(dead[1]), q.Retry(dead[0])));
        else
            q.Redrive();
        q.Shard.Replica.Reopen();
        Assert.Equal(order, q.Drain());
    }

    [Fact]
    public void VersionFourHasNoSettingForDeadJobs()
    {
        using var q = new DefaultsShard(version: 4);
        Assert.Equal(ResultCode.InvalidCommand, q.Set("onDead", "hold"));
    }

    [Theory]
    [InlineData("retry", "1 2 3")]
    [InlineData("cancel", "2 3")]
    [InlineData("bulk cancel", "2 3")]
    [InlineData("delete", "2 3")]
    [InlineData("move", "2 3")]
    [InlineData("continue", "2 3")]
    public void AGroupWaitsAtItsDeadJobUntilAnOperatorActs(string action, string order)
    {
        using DefaultsShard q = Holding();
        q.Set("deadLetterQueue", "letters");
        q.Set("defaults", new ModelMap { ["keepDeadMs"] = 0L });
        Events(q, 1, 2, 3);
        JobId dead = q.Kill(q.Lease());
        q.Wait(days: 30);
        q.Shard.Replica.Reopen();
        Assert.Equal(("", 1, true), (q.Drain(), q.Counts.HeldGroups, q.Marks(dead).HoldsGroup));
        Assert.Empty(q.Shard.Lease("letters"));

        Action release = action switch
        {
            "retry" => () => q.Retry(dead),
            "cancel" => () => q.Cancel(dead),
            "bulk cancel" => () => q.Bulk(BulkAction.Cancel, JobState.Dead, holdsGroup: true),
            "delete" => () => q.Bulk(BulkAction.Delete, JobState.Dead),
            "move" => () => q.Bulk(BulkAction.Move, JobState.Dead, to: "other"),
            _ => () => q.Set("onDead", "continue"),
        };
        release();
        Assert.Equal((0, order), (q.Counts.HeldGroups, q.Drain()));
        Assert.Equal(action == "continue" ? 1 : 0, q.Shard.Lease("letters").Count);
        q.Wait(days: 30);
        Assert.Null(q[dead]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void DeadMembersOfAnOrderedBatchRunInOrderAgain(bool isNewestFirst)
    {
        using DefaultsShard q = Holding();
        Events(q, 1, 2, 3, 4);
        q.Shard.Run(CommandType.Lease, Bodies.Lease(["q"], maxJobs: 3, orderedBatchTypes: [""]));
        LeaseToken[] batch = [.. q.Shard.Tokens];
        q.Fail(batch[0]);
        JobId[] dead = [q.Kill(batch[1]), q.Kill(batch[2])];
        Assert.Equal((1, ""), (q.Counts.HeldGroups, q.Drain()));
        foreach (JobId id in isNewestFirst ? dead.Reverse() : dead)
            Assert.Equal(ResultCode.Ok, q.Retry(id));
        Assert.Equal("1 2 3 4", q.Drain());
    }

    [Theory]
    [InlineData("g", ResultCode.Ok, "1 2")]
    [InlineData("other", ResultCode.UniqueConflict, "2")]
    public void ADuplicateThatWaitsForAHeldJobDoesNotPreventItsRetry(string group, ResultCode code, string order)
    {
        using DefaultsShard q = Holding();
        q.Enqueue(new PlainJob { Group = "g", Key = "k" });
        JobId dead = q.Kill(q.Lease());
        q.Enqueue(
            new PlainJob
            {
                Payload = "2",
                Group = group,
                Key = "k",
            }
        );
        Assert.Equal((code, order), (q.Retry(dead), q.Drain()));
    }

    [Fact]
    public void ARetriedJobThatWasNeverLeasedKeepsItsPlaceWhenItIsMadeDueNow()
    {
        using var q = new DefaultsShard();
        JobId expired = q.Enqueue(
            new PlainJob
            {
                Payload = "1",
                Group = "g",
                ExpireAfterMs = 1_000,
            }
        );
        Events(q, 2, 3);
        q.Wait(days: 1);
        Assert.Equal(ResultCode.Ok, q.Retry(expired));
        q.Run(CommandType.Change, Bodies.Change(expired, ChangedFields.Schedule, new PlainJob { DelayMs = 0 }));
        Assert.Equal("1 2 3", q.Drain());
    }

    [Fact]
    public void ADisplacedJobJoinsTheEndOfItsGroupWhenItGetsANewDueTime()
    {
        using var q = new DefaultsShard();
        JobId[] ids = Events(q, 1, 2, 3);
        q.Retry(q.Kill(q.Lease()));
        q.Run(CommandType.Change, Bodies.Change(ids[1], ChangedFields.Schedule, new PlainJob { DelayMs = 0 }));
        Assert.Equal("1 3 2", q.Drain());
    }

    [Fact]
    public void APurgeFindsEveryJobThatARetryHasDisplaced()
    {
        using var q = new DefaultsShard();
        q.Set("groupConcurrency", 3L);
        Events(q, 1, 2, 3, 4, 5, 6);
        q.LeaseAll().ForEach(lease => q.Kill(lease));
        q.Redrive();
        q.Run(CommandType.Purge, Bodies.Operation(DefaultsShard.Queue));
        Assert.Equal("", q.Drain());
    }

    [Fact]
    public void TheResponseThatEndsHoldingCountsNoHeldGroup()
    {
        using DefaultsShard q = Holding();
        Events(q, 1);
        q.Kill(q.Lease());
        Assert.Contains("held groups 1", q.Shard.Replica.Queue("q"), StringComparison.Ordinal);
        string response = q.Shard.Run(CommandType.PutQueue, Bodies.PutQueue("q", replaceAll: true, new ModelMap().Write));
        Assert.DoesNotContain("held groups", response, StringComparison.Ordinal);
    }

    [Fact]
    public void AParentHoldsItsGroupWhileItsChildIsRepaired()
    {
        using DefaultsShard q = Holding();
        Events(q, 1, 2);
        var wait = new ModelItem(q.Lease())
        {
            FollowUps = [new("q", new PlainJob { Payload = "9" })],
            DependsOn = [new Dependency { EarlierJob = 0 }],
        };
        q.Run(CommandType.Release, ItemBodies.Of(CommandType.Release, [wait]));
        JobId child = q.Kill(q.Lease());
        Assert.Equal(1, q.Counts.HeldGroups);
        q.Retry(child);
        Assert.Equal("9 1 2", q.Drain());
    }
}
