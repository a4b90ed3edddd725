using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests;

/// <summary>Tests follow-up jobs, which are enqueued in the same step that finishes another job.</summary>
public sealed class FollowUpTests : IDisposable
{
    private const int Shards = 2;

    private static readonly string First = QueueOf(0, "first");
    private static readonly string Next = QueueOf(0, "next");
    private static readonly string Far = QueueOf(1, "far");

    private readonly Shard _shard = new();

    public FollowUpTests() =>
        _shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { Shards = Shards, MaxQueues = 3 }));

    public void Dispose() => _shard.Dispose();

    [Theory]
    [InlineData(CommandType.Ack)]
    [InlineData(CommandType.Nack)]
    [InlineData(CommandType.Reschedule)]
    public void FollowUpsAreEnqueuedOnceEvenIfTheCommandIsRepeated(CommandType verb)
    {
        LeaseToken lease = Lease();
        Assert.EndsWith("Ok then 2,3", Finish(verb, lease, To(Next), To(Next)), StringComparison.Ordinal);
        Assert.EndsWith("Ok", Finish(verb, lease, To(Next), To(Next)), StringComparison.Ordinal);
        Assert.Equal(2, Ready());
    }

    [Fact]
    public void AWorkerThatLostItsLeaseEnqueuesNothing()
    {
        LeaseToken first = Lease();
        _shard.Advance(1000);
        _shard.Advance(60_000);
        LeaseToken second = _shard.Lease(First)[0];
        Assert.EndsWith("LeaseLost", Finish(CommandType.Ack, first, To(Next)), StringComparison.Ordinal);
        Assert.Equal(0, Ready());
        Assert.EndsWith("Ok then 2", Finish(CommandType.Ack, second, To(Next)), StringComparison.Ordinal);
    }

    /// <summary>
    /// The job dies when its last lease expires, but a late ack still succeeds and must enqueue its follow-ups.
    /// </summary>
    [Fact]
    public void ALateAckEnqueuesItsFollowUps()
    {
        LeaseToken lease = Lease(new PlainJob { MaxAttempts = 1 });
        _shard.Advance(1000);
        Assert.EndsWith("Ok then 2", Finish(CommandType.Ack, lease, To(Next)), StringComparison.Ordinal);
    }

    [Fact]
    public void ARejectedFollowUpRejectsTheCommandAndKeepsTheLease()
    {
        _shard.Enqueue(Next, new PlainJob { Key = "k" });
        LeaseToken lease = Lease();
        var taken = new PlainJob { Key = "k", OnConflict = ConflictChoice.Reject };
        Assert.EndsWith(
            "Rejected UniqueConflict 1",
            Finish(CommandType.Ack, lease, To(Next), To(Next, taken)),
            StringComparison.Ordinal
        );
        _shard.Enqueue("third", new PlainJob());
        Assert.EndsWith(
            "Deferred TooManyQueues 0",
            Finish(CommandType.Ack, lease, To(QueueOf(0, "fourth"))),
            StringComparison.Ordinal
        );
        var twice = new PlainJob { Key = "new", OnConflict = ConflictChoice.Reject };
        Assert.EndsWith(
            "Rejected UniqueConflict 1",
            Finish(CommandType.Ack, lease, To(Next, twice), To(Next, twice)),
            StringComparison.Ordinal
        );
        Assert.Equal(1, Ready());
        Assert.EndsWith("Ok then 4", Finish(CommandType.Ack, lease, To(Next)), StringComparison.Ordinal);
    }

    /// <summary>A job that succeeds releases its unique key, so a follow-up job that it enqueues can use the same key.</summary>
    [Fact]
    public void AJobThatSucceedsFreesItsKeyForTheNext()
    {
        var job = new PlainJob { Key = "k", OnConflict = ConflictChoice.Reject };
        Assert.EndsWith("Ok then 2", Finish(CommandType.Ack, Lease(job), To(First, job)), StringComparison.Ordinal);
        Assert.Single(_shard.Lease(First, maxJobs: 5));
    }

    [Fact]
    public void AKeyThatIsHeldForAWindowIsNotFreed()
    {
        var job = new PlainJob
        {
            Key = "k",
            Until = UniqueUntil.Window,
            WindowMs = 60_000,
            OnConflict = ConflictChoice.Reject,
        };
        Assert.EndsWith(
            "Rejected UniqueConflict 0",
            Finish(CommandType.Ack, Lease(job), To(First, job)),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void AFollowUpReplacesAWaitingJobWithTheSameKey()
    {
        JobId waiting = _shard.Enqueue(
            Next,
            new PlainJob
            {
                Payload = "1",
                Key = "k",
                DelayMs = 1000,
            }
        )[0];
        Finish(
            CommandType.Ack,
            Lease(),
            To(
                Next,
                new PlainJob
                {
                    Payload = "2",
                    Key = "k",
                    OnConflict = ConflictChoice.Replace,
                }
            )
        );
        Assert.Equal(("2", JobState.Ready), (_shard.Replica.Snapshot(waiting)!.Payload, _shard.Replica.Snapshot(waiting)!.State));
    }

    [Fact]
    public void AFullQueueAcceptsFollowUps()
    {
        _shard.Run(CommandType.PutQueue, Bodies.PutQueue(Next, false, new SettingsPatch { Limits = [("maxJobs", 1L)] }.Write));
        Assert.EndsWith("Ok then 2,3", Finish(CommandType.Ack, Lease(), To(Next), To(Next)), StringComparison.Ordinal);
    }

    /// <summary>
    /// A follow-up's delay counts from when its parent job finished, not from when the other shard receives it. A repeated
    /// message has no effect.
    /// </summary>
    [Fact]
    public void FollowUpsForAnotherShardAreDeliveredOnce()
    {
        Assert.EndsWith(
            "Ok then -,2,-",
            Finish(CommandType.Ack, Lease(), To(Far), To(Next), To(Far, new PlainJob { Payload = "5", DelayMs = 500 })),
            StringComparison.Ordinal
        );
        long due = _shard.Now + 500;
        _shard.Replica.Reopen();
        Assert.True(_shard.Store.HasMessages);
        ShardMessage message = Assert.Single(_shard.Store.Messages());
        Assert.Equal(new ShardId(1), message.To);

        using var other = new Shard { Now = _shard.Now + 300 };
        other.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { MaxIdempotencyKeys = 0 }));
        for (int i = 0; i < 2; i++)
            other.Run(CommandType.FollowUps, message.Body);
        Assert.Contains("totals 2/0/0", other.Replica.Queue(Far), StringComparison.Ordinal);
        other.Now = due - 1;
        Assert.Single(other.Lease(Far, maxJobs: 5));
        other.Now = due;
        Assert.Single(other.Lease(Far, maxJobs: 5));

        _shard.Run(CommandType.Delivered, Bodies.Delivered(message.From, null));
        Assert.False(_shard.Store.HasMessages);
    }

    private static string QueueOf(int shard, string prefix) =>
        Enumerable
            .Range(0, 100)
            .Select(i => $"{prefix}-{i}")
            .First(name => QueueName.ShardOf(Encoding.UTF8.GetBytes(name), Shards).Value == shard);

    private static ModelFollowUp To(string queue, PlainJob? job = null) => new(queue, job ?? new PlainJob());

    private LeaseToken Lease(PlainJob? job = null)
    {
        _shard.Enqueue(First, job ?? new PlainJob());
        return _shard.Lease(First)[0];
    }

    private string Finish(CommandType verb, LeaseToken lease, params ModelFollowUp[] followUps) =>
        _shard.Run(
            verb,
            verb switch
            {
                CommandType.Ack => Bodies.Ack([lease], followUps: followUps),
                CommandType.Nack => Bodies.Nack([lease], followUps: followUps),
                _ => Bodies.Reschedule([lease], followUps: followUps),
            }
        );

    private int Ready() => _shard.Lease(Next, maxJobs: 10).Count;
}
