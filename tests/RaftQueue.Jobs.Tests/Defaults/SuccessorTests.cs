using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Defaults;

/// <summary>The last version that was confirmed is the last that runs. The rows for version 4 show the fault.</summary>
public sealed class SuccessorTests
{
    private static PlainJob Version(int number, UniqueUntil until = UniqueUntil.Finished, string? group = null) =>
        new()
        {
            Payload = $"{number}",
            Key = "doc",
            OnConflict = ConflictChoice.Replace,
            Until = until,
            Group = group,
        };

    [Theory]
    [InlineData(4, UniqueUntil.Finished, "1")]
    [InlineData(4, UniqueUntil.Leased, "3+1")]
    [InlineData(5, UniqueUntil.Finished, "1 3")]
    [InlineData(5, UniqueUntil.Leased, "1 3")]
    public void AVersionThatArrivesDuringARunFollowsItsRetries(byte version, UniqueUntil until, string order)
    {
        using var q = new DefaultsShard(version);
        q.Enqueue(Version(1, until));
        LeaseToken first = q.Lease();
        Assert.Equal(q.Enqueue(Version(2, until)), q.Enqueue(Version(3, until)));
        q.Fail(first);
        Assert.Equal(order, q.Drain());
    }

    [Theory]
    [InlineData(UniqueUntil.Finished, "2")]
    [InlineData(UniqueUntil.Leased, "1 2")]
    public void AVersionBetweenAttemptsReplacesOnlyAJobThatHoldsItsKey(UniqueUntil until, string order)
    {
        using var q = new DefaultsShard();
        q.Enqueue(Version(1, until));
        q.Fail(q.Lease());
        q.Enqueue(Version(2, until));
        Assert.Equal(order, q.Drain());
    }

    [Fact]
    public void AnIdenticalVersionRunsAgainAndTheEarlierJobKeepsItsResultAndDependents()
    {
        using var q = new DefaultsShard();
        JobId first = q.Enqueue(Version(1));
        q.Enqueue(new PlainJob { Payload = "9", DependsOn = [Bodies.DependencyOn(first)] });
        LeaseToken lease = q.Lease();
        JobId second = q.Enqueue(Version(1));
        Assert.Equal(
            (JobState.Blocked, JobReason.Predecessor, first),
            (q[second]!.State, q[second]!.Reason, q.Marks(second).Predecessor)
        );
        q.Shard.Replica.Reopen();
        q.Ack(lease, "7");
        Assert.Equal(("7", "1+9"), (q[first]!.Result, q.Drain()));
    }

    [Fact]
    public void AWindowStillDropsAVersionDuringTheRun()
    {
        using var q = new DefaultsShard();
        JobId first = q.Enqueue(Version(1, UniqueUntil.Window) with { WindowMs = 60_000 });
        q.Lease();
        Assert.Equal(first, q.Enqueue(Version(2)));
    }

    [Theory]
    [InlineData("g")]
    [InlineData(null)]
    public void ASuccessorKeepsItsPlaceInItsGroup(string? groupOfFirst)
    {
        using var q = new DefaultsShard();
        q.Enqueue(Version(1, group: groupOfFirst));
        LeaseToken first = q.Lease();
        q.Enqueue(Version(2, group: "g"));
        q.Enqueue(new PlainJob { Payload = "3", Group = "g" });
        q.Ack(first);
        Assert.Equal("2 3", q.Drain());
    }

    [Fact]
    public void AJobGetsItsKeyBackIfItsSuccessorIsCancelled()
    {
        using var q = new DefaultsShard();
        JobId first = q.Enqueue(Version(1));
        q.Lease();
        q.Cancel(q.Enqueue(Version(2)));
        Assert.Equal(first, q.Enqueue(new PlainJob { Key = "doc" }));
    }

    [Theory]
    [InlineData(UniqueUntil.Finished, true)]
    [InlineData(UniqueUntil.Finished, false)]
    [InlineData(UniqueUntil.Leased, true)]
    [InlineData(UniqueUntil.Leased, false)]
    public void AVersionTakesOverAJobThatReschedulesItself(UniqueUntil until, bool arrivesDuringRun)
    {
        using var q = new DefaultsShard();
        q.Enqueue(Version(1, until));
        byte[] reschedule = Bodies.Reschedule([q.Lease()], delayMs: DefaultsShard.DayMs);
        if (arrivesDuringRun)
            q.Enqueue(Version(2, until));
        q.Run(CommandType.Reschedule, reschedule);
        if (!arrivesDuringRun)
            q.Enqueue(Version(2, until));
        Assert.Equal("2", q.Drain());
        q.Wait(days: 2);
        Assert.Empty(q.LeaseAll());
    }

    [Theory]
    [InlineData(UniqueUntil.Finished)]
    [InlineData(UniqueUntil.Leased)]
    public void ARedriveRunsDeadVersionsInOrder(UniqueUntil until)
    {
        using var q = new DefaultsShard();
        for (int number = 1; number <= 2; number++)
        {
            q.Enqueue(Version(number, until));
            q.Kill(q.Lease());
        }

        q.Redrive();
        Assert.Equal("1 2", q.Drain());
    }

    [Theory]
    [InlineData(UniqueUntil.Finished)]
    [InlineData(UniqueUntil.Leased)]
    public void ARetriedVersionPrecedesALaterOneOrIsRejected(UniqueUntil until)
    {
        using var q = new DefaultsShard();
        q.Enqueue(Version(1, until));
        JobId first = q.Kill(q.Lease());
        q.Enqueue(Version(2, until));
        Assert.Equal(ResultCode.Ok, q.Retry(first));
        Assert.Equal(first, q.Kill(q.Lease()));
        q.Lease();
        Assert.Equal(ResultCode.UniqueConflict, q.Retry(first));
    }

    [Fact]
    public void ARedriveSkipsAVersionThatALaterOneHasOutdated()
    {
        using var q = new DefaultsShard();
        q.Enqueue(Version(1));
        JobId first = q.Kill(q.Lease());
        q.Enqueue(Version(2));
        q.Ack(q.Lease());
        q.Enqueue(Version(3));
        q.Kill(q.Lease());
        q.Wait(days: 21);
        q.Redrive();
        Assert.Equal(("3", JobState.Dead), (q.Drain(), q[first]!.State));
        Assert.Equal((ResultCode.Ok, "1"), (q.Retry(first), q.Drain()));
    }

    [Fact]
    public void AVersionFollowsAJobThatStartedBeforeTheUpgrade()
    {
        using var q = new DefaultsShard(version: 4);
        q.Enqueue(Version(1, UniqueUntil.Leased));
        LeaseToken first = q.Lease();
        q.Shard.ClusterVersion = 5;
        q.Enqueue(Version(2, UniqueUntil.Leased));
        q.Fail(first);
        Assert.Equal("1 2", q.Drain());
    }

    [Fact]
    public void ASuccessorOfJobsFromBeforeTheUpgradeNeedsRoom()
    {
        using var q = new DefaultsShard(version: 4);
        q.Set("maxJobs", 2L);
        q.Enqueue(Version(1, UniqueUntil.Leased));
        q.Lease();
        q.Enqueue(Version(2, UniqueUntil.Leased));
        q.Shard.ClusterVersion = 5;
        Assert.Equal(ResultCode.QueueFull, q.Try(CommandType.Enqueue, Bodies.Enqueue("q", single: false, [Version(3)])));
    }

    [Fact]
    public void AJobWithDependentsFinishesItsRunsBeforeItsSuccessor()
    {
        using var q = new DefaultsShard();
        JobId first = q.Enqueue(Version(1));
        q.Enqueue(new PlainJob { Payload = "9", DependsOn = [Bodies.DependencyOn(first)] });
        LeaseToken lease = q.Lease();
        q.Enqueue(Version(3));
        q.Run(CommandType.Reschedule, Bodies.Reschedule([lease], delayMs: 0, payload: "2"));
        Assert.Equal("2 3+9", q.Drain());
    }

    [Fact]
    public void AMoveDoesNotSeparateVersions()
    {
        using var q = new DefaultsShard();
        q.Enqueue(Version(1, UniqueUntil.Leased));
        q.Fail(q.Lease());
        q.Enqueue(Version(2, UniqueUntil.Leased));
        q.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = "q" }, to: "other"));
        Assert.Equal("1 2", q.Drain());
    }

    [Fact]
    public void AMessageByKeyReachesTheJobThatItsSuccessorWaitsFor()
    {
        using var q = new DefaultsShard();
        q.Enqueue(Version(1));
        LeaseToken first = q.Lease();
        q.Enqueue(Version(2));
        q.Run(CommandType.Release, MessageAndTreeBodies.AwaitMessage(first, index: 0));
        q.Run(CommandType.SendMessage, MessageAndTreeBodies.Send(default, "1", queue: "q", uniqueKey: "doc"));
        Assert.Equal("1 2", q.Drain());
    }

    [Fact]
    public void AJobCannotWaitForItsOwnSuccessor()
    {
        using var q = new DefaultsShard();
        q.Enqueue(Version(1, UniqueUntil.Leased));
        var wait = new ModelItem(q.Lease())
        {
            FollowUps = [new("q", Version(2, UniqueUntil.Leased))],
            DependsOn = [new Dependency { EarlierJob = 0 }],
        };
        string result = q.Shard.Run(CommandType.Release, ItemBodies.Of(CommandType.Release, [wait]));
        Assert.Contains("WaitsForDuplicate", result, StringComparison.Ordinal);
    }

    [Fact]
    public void AVersionDoesNotMakeAChildWaitForItsParent()
    {
        using var q = new DefaultsShard();
        q.Enqueue(Version(1, UniqueUntil.Leased));
        var wait = new ModelItem(q.Lease())
        {
            FollowUps = [new("q", new PlainJob { Payload = "2", Key = "doc" })],
            DependsOn = [new Dependency { EarlierJob = 0 }],
        };
        q.Run(CommandType.Release, ItemBodies.Of(CommandType.Release, [wait]));
        q.Enqueue(Version(3));
        Assert.Equal("2 1 3", q.Drain());
    }

    [Fact]
    public void AVersionOutdatesADeadOneEvenIfAnOlderOneWasRetried()
    {
        using var q = new DefaultsShard();
        q.Enqueue(Version(1));
        JobId first = q.Kill(q.Lease());
        q.Enqueue(Version(2));
        q.Kill(q.Lease());
        q.Retry(first);
        q.Enqueue(Version(3));
        Assert.Equal("1 3", q.Drain());
        q.Redrive();
        Assert.Empty(q.LeaseAll());
    }

    [Fact]
    public void ADisplacedJobKeepsItsPositionWhenItIsReplaced()
    {
        using var q = new DefaultsShard();
        q.Enqueue(new PlainJob { Payload = "1", Group = "g" });
        JobId dead = q.Kill(q.Lease());
        q.Enqueue(
            new PlainJob
            {
                Payload = "4",
                Group = "g",
                DelayMs = 1,
            }
        );
        q.Enqueue(Version(2, group: "g"));
        q.Wait(days: 1);
        q.Retry(dead);
        q.Enqueue(Version(3, group: "g"));
        Assert.Equal("1 3 4", q.Drain());
    }

    [Fact]
    public void AJobThatHasNeverBeenLeasedHoldsItsKeyAgainWhenItsSuccessorIsCancelled()
    {
        using var q = new DefaultsShard();
        PlainJob plain = Version(1, UniqueUntil.Leased) with { OnConflict = ConflictChoice.Return };
        q.Enqueue(plain);
        q.Lease();
        JobId waiting = q.Enqueue(plain);
        JobId successor = q.Enqueue(Version(3));
        Assert.NotEqual(waiting, successor);
        q.Cancel(successor);
        Assert.Equal(waiting, q.Enqueue(plain));
    }

    [Fact]
    public void ASuccessorNeedsRoomInItsQueue()
    {
        using var q = new DefaultsShard();
        q.Set("maxJobs", 1L);
        q.Enqueue(Version(1));
        q.Lease();
        Assert.Equal(ResultCode.QueueFull, q.Try(CommandType.Enqueue, Bodies.Enqueue("q", single: false, [Version(2)])));
    }
}
