using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;

namespace RaftQueue.Jobs.Tests.Access;

/// <summary>A job's owner may read its payload and result, so it must be the caller that supplied the payload.</summary>
public sealed class JobOwnerTests : IDisposable
{
    private const ulong Owner = 77;

    private static readonly string Work = BulkShard.QueueOf(0, "work");
    private static readonly string Next = BulkShard.QueueOf(0, "next");

    private readonly Shard _shard = BulkShard.Create(jobsPerEntry: 10);
    private readonly PlainCaller _caller;

    public JobOwnerTests() => _caller = new PlainCaller(_shard.CreateToken("producer"), Owner: Owner);

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void AnEnqueuedJobKeepsItsOwnerUntilItsResultIsRead()
    {
        JobId job = Enqueue(_caller, new PlainJob { Payload = null });
        Assert.Equal(0UL, OwnerOf(Enqueue(null, new PlainJob())));
        PlainCaller other = _caller with { Owner = 5 };
        _shard.RunAs(other, CommandType.Change, Bodies.Change(job, ChangedFields.Tags, new PlainJob { Tags = ["red"] }));
        _shard.RunAs(other, CommandType.Ack, Bodies.Ack(_shard.Lease(Work), "1"));
        _shard.Replica.Reopen();
        Assert.Equal(("Succeeded", Owner), (_shard.StateOf(job), OwnerOf(job)));
    }

    /// <summary>The owner of a plain job is stored in its record, unless it is too large.</summary>
    [Theory]
    [InlineData(1UL)]
    [InlineData(ulong.MaxValue >> 2)]
    [InlineData((ulong.MaxValue >> 2) + 1)]
    public void APlainJobKeepsItsOwnerWhenItsRecordIsPacked(ulong owner)
    {
        JobId job = Enqueue(_caller with { Owner = owner }, new PlainJob());
        _shard.Run(CommandType.Reschedule, Bodies.Reschedule(_shard.Lease(Work), 86_400_000));
        _shard.Replica.Reopen();
        Assert.Equal(("Scheduled", owner), (_shard.StateOf(job), OwnerOf(job)));
    }

    [Theory]
    [InlineData(ConflictChoice.Return, 5, Owner)]
    [InlineData(ConflictChoice.Replace, 5, 5)]
    [InlineData(ConflictChoice.Replace, 0, 0)]
    public void ADuplicateChangesTheOwnerOnlyIfItReplacesThePayload(ConflictChoice onConflict, ulong second, ulong expected)
    {
        JobId job = Enqueue(_caller, new PlainJob { Key = "k" });
        Assert.Equal(job, Enqueue(_caller with { Owner = second }, new PlainJob { Key = "k", OnConflict = onConflict }));
        Assert.Equal(expected, OwnerOf(job));
    }

    [Fact]
    public void FollowUpsHaveAnOwnerInEveryShard()
    {
        Enqueue(null, new PlainJob());
        ModelFollowUp[] followUps = [new(Next, new()), new(BulkShard.QueueOf(1, "next"), new())];
        _shard.RunAs(_caller, CommandType.Ack, Bodies.Ack(_shard.Lease(Work), followUps: followUps));
        Assert.Equal(Owner, OwnerOf(Created(_shard)));

        using var other = new Shard(new Replica(shard: 1));
        ShardMessage message = Assert.Single(_shard.Store.Messages());
        other.Run(message.Type, message.Body);
        Assert.Equal(Owner, other.Replica.Snapshot(Created(other))!.Owner);
    }

    [Fact]
    public void TheJobsOfAScheduleHaveNoOwner()
    {
        _shard.RunAs(_caller, CommandType.PutSchedule, Bodies.PutSchedule("s", new() { EveryMs = 1_000, Queue = Work }));
        _shard.RunAs(_caller, CommandType.RunSchedule, Bodies.Schedule("s"));
        Assert.Equal(0UL, OwnerOf(Created(_shard)));

        ScheduleTiming timing = Assert.Single(_shard.Store.AwaitingTimes());
        long next = timing.AfterMs + 1_000;
        _shard.Run(CommandType.ScheduleTimes, Bodies.ScheduleTimes("s", timing.Number, timing.AfterMs, next, next + 1_000));
        _shard.Now = next;
        _shard.RunAs(_caller, CommandType.Pause, Bodies.Operation(Work));
        Assert.Equal(0UL, OwnerOf(Created(_shard)));
    }

    [Fact]
    public void DeadLettersAndMovedJobsHaveNoOwner()
    {
        _shard.Run(
            CommandType.PutQueue,
            Bodies.PutQueue(Work, false, new SettingsPatch { Limits = [("deadLetterQueue", Next)] }.Write)
        );
        Enqueue(_caller, new PlainJob());
        _shard.RunAs(_caller, CommandType.Nack, Bodies.Nack(_shard.Lease(Work), dead: true));
        Assert.Equal(0UL, OwnerOf(Created(_shard)));

        Enqueue(_caller, new PlainJob());
        _shard.RunAs(_caller, CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = Work }, to: Next));
        Assert.Equal(0UL, OwnerOf(Created(_shard)));
    }

    private static JobId Created(Shard shard) => Assert.Single(shard.Replica.Output.Created!);

    private JobId Enqueue(PlainCaller? caller, PlainJob job)
    {
        _shard.RunAs(caller, CommandType.Enqueue, Bodies.Enqueue(Work, false, [job]));
        return Assert.Single(_shard.Ids);
    }

    private ulong OwnerOf(JobId job) => _shard.Replica.Snapshot(job)!.Owner;
}
