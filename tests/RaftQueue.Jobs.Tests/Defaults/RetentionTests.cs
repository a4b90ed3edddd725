using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Defaults;

/// <summary>A job that failed, or missed a message, stays until someone deals with it.</summary>
public sealed class RetentionTests
{
    private const long DayMs = DefaultsShard.DayMs;

    [Theory]
    [InlineData(4, 4, false)]
    [InlineData(4, 5, true)]
    [InlineData(5, 5, true)]
    public void ADeadJobAndItsDependentOutlastWeeksAndARestore(byte versionAtDeath, byte laterVersion, bool stays)
    {
        using var q = new DefaultsShard(versionAtDeath);
        JobId dead = q.Enqueue(new PlainJob());
        JobId dependent = q.Enqueue(new PlainJob { Payload = "2", DependsOn = [Bodies.DependencyOn(dead)] });
        q.Kill(q.Lease());
        q.Shard.ClusterVersion = laterVersion;
        q.Wait(days: 21);
        Assert.Equal((stays, stays), (q[dead] is not null, q[dependent] is not null));
        if (!stays)
            return;
        Assert.Equal(long.MaxValue, q.Shard.Store.NextDueMs);
        q.Shard.Replica.Reopen();
        q.Shard.Now += 400 * DayMs;
        q.Shard.BeginRestored();
        Assert.Equal(ResultCode.Ok, q.Retry(dead));
        Assert.Equal("1 2", q.Drain());
        q.Wait(days: 1);
        Assert.Equal((0, 0), (q.Shard.Store.JobCount, q.Shard.Store.Tables.Root.KeptJobs));
    }

    [Theory]
    [InlineData("job")]
    [InlineData("queue")]
    [InlineData("node")]
    [InlineData("node, to the built-in value")]
    public void ARetentionThatWasSetApplies(string setIn)
    {
        using var q = new DefaultsShard(
            settings: new()
            {
                DefaultKeepDeadMs = setIn == "node" ? DayMs : ReplicatedSettings.BuiltInKeepDeadMs,
                IsDefaultKeepDeadSet = setIn == "node, to the built-in value",
            }
        );
        if (setIn == "queue")
            q.Set("defaults", new ModelMap { ["keepDeadMs"] = DayMs });
        q.Enqueue(new PlainJob { KeepDeadMs = setIn == "job" ? DayMs : null });
        JobId dead = q.Kill(q.Lease());
        q.Wait(days: 14);
        Assert.Null(q[dead]);
    }

    [Fact]
    public void ADependentGoesWithItsDependency()
    {
        using var q = new DefaultsShard();
        JobId dead = q.Enqueue(new PlainJob { KeepDeadMs = 60 * DayMs });
        JobId dependent = q.Enqueue(new PlainJob { DependsOn = [Bodies.DependencyOn(dead)] });
        JobId last = q.Enqueue(new PlainJob { DependsOn = [Bodies.DependencyOn(dependent)] });
        q.Kill(q.Lease());
        q.Wait(days: 59);
        Assert.Equal(JobState.Dead, q[last]!.State);
        q.Wait(days: 1);
        Assert.Equal(0, q.Shard.Store.JobCount);
    }

    [Fact]
    public void ExpiredAndMovedJobsDoNotStay()
    {
        using var q = new DefaultsShard();
        q.Enqueue(new PlainJob());
        JobId moved = q.Kill(q.Lease());
        JobId expired = q.Enqueue(new PlainJob { ExpireAfterMs = 1 });
        q.Wait(days: 1);
        q.Wait(days: 14);
        Assert.Null(q[expired]);
        q.Bulk(BulkAction.Move, JobState.Dead, to: "other");
        q.Wait(days: 14);
        Assert.Null(q[moved]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void OnlyOldFailuresMakeRoomAndOnlyAfterHistory(bool isQuota)
    {
        using var q = new DefaultsShard();
        var large = new PlainJob { Payload = new string('1', 100_000) };
        JobId[] Repeat(int count, Action<LeaseToken> end) =>
            [
                .. Enumerable
                    .Range(0, count)
                    .Select(_ =>
                    {
                        JobId id = q.Enqueue(large);
                        end(q.Lease());
                        return id;
                    }),
            ];
        JobId[] old = Repeat(5, lease => q.Kill(lease));
        q.Wait(days: 14);
        JobId[] recent = Repeat(5, lease => q.Kill(lease));
        Repeat(10, lease => q.Ack(lease));

        Limit(1_500_000);
        Assert.Equal(0, MakeRoom());
        q.Wait(days: 1);
        Limit(1_000_000);
        Assert.InRange(MakeRoom(), 2, 4);
        Assert.Equal((false, true), (q[old[0]] is not null, q[old[^1]] is not null));
        Limit(100_000);
        MakeRoom();
        q.Run(CommandType.RemoveHistory, QuotaBodies.RemoveHistory(recent));
        Assert.Equal(recent.Length, q.Shard.Store.JobCount);

        void Limit(long bytes)
        {
            if (isQuota)
                q.Run(CommandType.PutQuota, QuotaBodies.Put("q*", maxBytes: bytes));
            else
                q.Run(CommandType.Settings, Bodies.Settings(new() { Shards = 1, StateHighWaterPages = (bytes / 4096) + 25 }));
        }

        int MakeRoom()
        {
            JobStore store = q.Shard.Store;
            long before = store.JobCount;
            while (FailedJobPlan.IsNeeded(store, [store]) && FailedJobPlan.Choose(store, [store]) is { } command)
                q.Run(CommandType.RemoveHistory, command.Encode());
            return (int)(before - store.JobCount);
        }
    }

    [Theory]
    [InlineData(4, false)]
    [InlineData(5, true)]
    public void AJobThatMissedAMessageStays(byte version, bool stays)
    {
        using var q = new DefaultsShard(version);
        q.Set("keepFinished", 0L);
        JobId id = SucceedWithUnreadMessage(q);
        Assert.Equal(stays, q[id] is not null);
        q.Wait(days: 21);
        Assert.Equal((stays, stays ? 1 : 0), (q[id] is not null, q.Counts.Unread));
        Assert.Equal(0, q.Shard.Store.HistoryBytes);
    }

    [Theory]
    [InlineData("delete")]
    [InlineData("retry")]
    [InlineData("delete messages")]
    public void AnOperatorResolvesUnreadMessages(string action)
    {
        using var q = new DefaultsShard();
        q.Set("keepFinished", 10L);
        JobId id = SucceedWithUnreadMessage(q);
        q.Wait(days: 21);
        Assert.Equal(1, q.Marks(id).Unread);
        JobId other = q.Enqueue(new PlainJob());
        q.Ack(q.Lease());
        if (action == "delete")
            q.Bulk(BulkAction.Delete, JobState.Succeeded, hasUnread: true);
        else if (action == "retry")
            q.Run(CommandType.Retry, Bodies.Retry(id, MessageChoice.Delete));
        else
            q.Run(CommandType.Change, Bodies.Change(id, ChangedFields.Priority, new PlainJob(), messages: MessageChoice.Delete));
        Assert.Equal((0, JobState.Succeeded), (q.Counts.Unread, q[other]!.State));
        Assert.Equal(action == "retry" ? "1" : "", q.Drain());
        q.Wait(days: 1);
        Assert.Equal((0, 0), (q.Shard.Store.JobCount, q.Shard.Store.HistoryBytes));
    }

    [Theory]
    [InlineData(4, """{"a":{"message":"paid","skipped":0,"index":1}}""", 0)]
    [InlineData(5, """{"a":{"message":"paid","skipped":0,"index":1}}""", 1)]
    [InlineData(5, """{"a":{"message":"paid","skipped":1,"timedOut":true}}""", 2)]
    [InlineData(5, """{"a":{"message":"paid","unfit":0,"index":0},"b":{"message":"paid","index":1}}""", 0)]
    public void AMessageThatARetryHasSkippedIsUnread(byte version, string receives, int unread)
    {
        using var q = new DefaultsShard(version);
        JobId id = q.Enqueue(new PlainJob());
        q.Run(CommandType.SendMessage, MessageAndTreeBodies.Send(id, "1"));
        q.Run(CommandType.SendMessage, MessageAndTreeBodies.Send(id, "2"));
        q.Run(CommandType.Release, MessageAndTreeBodies.StoreState(q.Lease(), $$"""{"receives":{{receives}}}"""));
        q.Ack(q.Lease());
        Assert.Equal(unread, q.Marks(id).Unread);
        q.Wait(days: 21);
        Assert.Equal(unread > 0, q[id] is not null);
    }

    [Theory]
    [InlineData(4, null, false)]
    [InlineData(5, null, true)]
    [InlineData(5, 60_000L, false)]
    public void ACompletedEventStaysFor14Days(byte version, long? keepMs, bool stays)
    {
        using var q = new DefaultsShard(version);
        JobId id = q.Enqueue(new PlainJob { IsExternal = true, KeepMs = keepMs });
        q.Run(CommandType.Complete, ItemBodies.Complete(id, "true"));
        q.Wait(days: 13);
        Assert.Equal(stays, q[id] is not null);
        q.Wait(days: 2);
        Assert.Null(q[id]);
    }

    private static JobId SucceedWithUnreadMessage(DefaultsShard q)
    {
        JobId id = q.Enqueue(new PlainJob { KeepMs = 0 });
        LeaseToken lease = q.Lease();
        q.Run(CommandType.SendMessage, MessageAndTreeBodies.Send(id, "1"));
        q.Ack(lease);
        return id;
    }
}
