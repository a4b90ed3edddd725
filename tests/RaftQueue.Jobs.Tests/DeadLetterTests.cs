using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;

namespace RaftQueue.Jobs.Tests;

/// <summary>A job that dies in a queue with a dead letter queue moves there in the same step.</summary>
public sealed class DeadLetterTests : IDisposable
{
    private readonly Shard _shard = new();

    public DeadLetterTests()
    {
        Set(new ReplicatedSettings { Shards = 1 });
        Put("q", "dead");
    }

    public void Dispose() => _shard.Dispose();

    /// <summary>The job in the dead letter queue shows the original job's content and why it died.</summary>
    [Theory]
    [InlineData(CommandType.Nack, true, JobReason.Nacked, "no such address")]
    [InlineData(CommandType.Nack, false, JobReason.Attempts, "no such address")]
    [InlineData(CommandType.Tick, false, JobReason.Attempts, "lease expired")]
    public void ADeadJobBecomesANewJobInTheDeadLetterQueue(CommandType end, bool dead, JobReason reason, string error)
    {
        JobId id = Enqueue(
            new PlainJob
            {
                Payload = """{"to":"bob"}""",
                Type = "mail",
                Tags = ["red"],
                Headers = ["trace", "1"],
                Priority = 3,
                MaxAttempts = dead ? 5 : 1,
                Key = "k",
            }
        );
        LeaseToken lease = _shard.Lease("q", leaseMs: 100)[0];
        if (end == CommandType.Nack)
            Assert.EndsWith("Ok", _shard.Run(end, Bodies.Nack([lease], error, dead: dead)), StringComparison.Ordinal);
        else
            _shard.Advance(100);

        JobDetails letter = DeadLetterJob();
        Assert.Equal(
            ("""{"to":"bob"}""", "{headers:{trace:1 } tags:[red] type:mail }", 3),
            (letter.Payload, letter.Content, letter.Priority)
        );
        Assert.Equal(
            (JobState.Ready, reason, error, 0L, dead ? 5L : 1L),
            (letter.State, letter.Reason, letter.Error, letter.Attempt, letter.MaxAttempts)
        );
        Assert.Equal(($"{id.Sequence} in q", "k", null), (letter.Origin, letter.UniqueKey, letter.StartedAt));
        JobDetails old = _shard.Replica.Snapshot(id)!;
        Assert.Equal((JobState.Cancelled, reason, $"{letter.Sequence} in dead"), (old.State, old.Reason, old.MovedTo));
        Assert.EndsWith("totals 1/0/1 settings {deadLetterQueue:dead }", _shard.Replica.Queue("q"), StringComparison.Ordinal);
        Assert.True(
            _shard.Replica.Output.QueueWakes.Exists(name => name.AsSpan().SequenceEqual("dead"u8)),
            "waiters on the dead letter queue must be woken"
        );
    }

    [Fact]
    public void AnExpiredJobIsDeadLetteredToo()
    {
        Enqueue(new PlainJob { ExpireAfterMs = 5 });
        _shard.Advance(5);
        JobDetails letter = DeadLetterJob();
        Assert.Equal((JobState.Ready, JobReason.Expired, null), (letter.State, letter.Reason, letter.Error));
    }

    /// <summary>
    /// A late ack is accepted for a job that died because its lease expired, unless the job has moved to a dead letter queue.
    /// </summary>
    [Fact]
    public void ALateAckIsTooLateForAJobThatMoved()
    {
        JobId id = Enqueue(new PlainJob { MaxAttempts = 1 });
        LeaseToken lease = _shard.Lease("q", leaseMs: 100)[0];
        _shard.Advance(100);
        Assert.EndsWith("LeaseLost", _shard.Run(CommandType.Ack, Bodies.Ack([lease])), StringComparison.Ordinal);
        Assert.Equal(JobState.Cancelled, _shard.Replica.Snapshot(id)!.State);
    }

    /// <summary>
    /// After a job is copied to the dead letter queue, the original stays readable for as long as a dead job would. Retrying the
    /// original must be rejected, because the copy has replaced it.
    /// </summary>
    [Fact]
    public void TheOriginalIsRetainedLikeADeadJobAndCannotBeRetried()
    {
        JobId id = Enqueue(
            new PlainJob
            {
                MaxAttempts = 1,
                KeepMs = 10,
                KeepDeadMs = 1_000,
            }
        );
        FailNextJob();
        Assert.StartsWith(
            "WrongState",
            _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(id), single: true),
            StringComparison.Ordinal
        );
        _shard.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Retry, new ModelFilter { Queue = "q" }));
        Assert.Equal(JobState.Cancelled, _shard.Replica.Snapshot(id)!.State);
        _shard.Advance(999);
        Assert.NotNull(_shard.Replica.Snapshot(id));
        _shard.Advance(1);
        Assert.Null(_shard.Replica.Snapshot(id));
    }

    [Fact]
    public void ADeadLetterThatDiesAgainStaysDeadAndCanBeRetried()
    {
        Put("dead", "q");
        Enqueue(new PlainJob { MaxAttempts = 1 });
        FailNextJob();
        for (int times = 0; times < 2; times++)
        {
            LeaseToken lease = Assert.Single(_shard.Lease("dead"));
            _shard.Run(CommandType.Nack, Bodies.Nack([lease], "again", dead: true));
            Assert.Equal(
                (JobState.Dead, JobReason.Nacked, "again"),
                (DeadLetterJob().State, DeadLetterJob().Reason, DeadLetterJob().Error)
            );
            _shard.Run(CommandType.Redrive, Bodies.Operation("dead"));
            Assert.Equal((JobState.Ready, JobReason.None), (DeadLetterJob().State, DeadLetterJob().Reason));
        }

        Assert.Empty(_shard.Lease("q"));
    }

    /// <summary>A job that the dead letter queue cannot accept must neither be lost nor block its own queue.</summary>
    [Theory]
    [InlineData("full")]
    [InlineData("too many queues")]
    [InlineData("no room")]
    [InlineData("itself")]
    public void AJobStaysDeadIfTheDeadLetterQueueCannotAcceptIt(string cause)
    {
        if (cause == "full")
        {
            _shard.Run(
                CommandType.PutQueue,
                Bodies.PutQueue("dead", false, new SettingsPatch { Limits = [("maxJobs", 1L)] }.Write)
            );
            _shard.Enqueue("dead", new PlainJob());
        }

        JobId id = Enqueue(new PlainJob { MaxAttempts = 1 });
        Set(
            new ReplicatedSettings
            {
                Shards = 1,
                MaxQueues = cause == "too many queues" ? 1 : 10,
                StateHighWaterPages = cause == "no room" ? 1 : 0,
            }
        );
        if (cause == "too many queues")
            _shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("dead", force: false));
        if (cause == "itself")
            Put("q", "q");
        FailNextJob();
        Assert.Equal((JobState.Dead, null), (_shard.Replica.Snapshot(id)!.State, _shard.Replica.Snapshot(id)!.MovedTo));
        Assert.StartsWith("Ok", _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(id), single: true), StringComparison.Ordinal);
    }

    /// <summary>
    /// The enqueue finds that the job holding its unique key is overdue to die, because timers have fallen behind. That job dies
    /// and moves to the dead letter queue in the middle of the enqueue, which must not affect the new job.
    /// </summary>
    [Fact]
    public void DeadLetteringDuringAnEnqueueDoesNotAffectTheNewJob()
    {
        foreach (string queue in new[] { "q", "dead" })
            _shard.Run(
                CommandType.PutQueue,
                Bodies.PutQueue(queue, false, new SettingsPatch { OtherDefaults = [("tags", new[] { queue })] }.Write)
            );
        _shard.Enqueue("others", [.. Enumerable.Repeat(new PlainJob { ExpireAfterMs = 5 }, JobLimits.TimersPerEntry)]);
        Enqueue(
            new PlainJob
            {
                Key = "k",
                Type = "old",
                ExpireAfterMs = 5,
            }
        );
        _shard.Now += 5;
        JobId id = Enqueue(new PlainJob { Key = "k", Type = "new" });
        Assert.Equal("{tags:[q] type:new }", _shard.Replica.Snapshot(id)!.Content);
    }

    /// <summary>
    /// If the dead letter queue is in another shard, the leader sends the job to that shard. The original job must stay dead and
    /// unchanged until the delivery is confirmed.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void AJobInTransitToAnotherShardStaysDeadUntilDelivered(bool isAccepted)
    {
        const int Shards = 2;
        string far = QueueName.ShardOf("far-0"u8, Shards).Value == 1 ? "far-0" : "far-1";
        Set(new ReplicatedSettings { Shards = Shards });
        Put("q", far);
        _shard.DiscardMessages();
        JobId id = Enqueue(
            new PlainJob
            {
                Payload = "5",
                MaxAttempts = 1,
                KeepDeadMs = 10,
            }
        );
        LeaseToken lease = _shard.Lease("q", leaseMs: 100)[0];
        _shard.Advance(100);
        _shard.Advance(60_000);
        Assert.Equal(JobState.Dead, _shard.Replica.Snapshot(id)!.State);
        Assert.EndsWith("LeaseLost", _shard.Run(CommandType.Ack, Bodies.Ack([lease])), StringComparison.Ordinal);
        Assert.StartsWith(
            "WrongState",
            _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(id), single: true),
            StringComparison.Ordinal
        );
        _shard.Replica.Reopen();
        Assert.True(_shard.Store.HasMessages);
        ShardMessage move = Assert.Single(_shard.Store.Messages());

        using var other = new Shard();
        // `MaxIdempotencyKeys` applies only to clients' keys, so even a limit of 0 must not block a dead letter.
        other.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { MaxIdempotencyKeys = 0 }));
        string taken = other.Run(CommandType.DeadLetter, move.Body);
        JobId letter = Assert.Single(other.Ids);
        Assert.Contains("Payload = 5", other.Text(letter), StringComparison.Ordinal);
        Assert.Contains("Error = lease expired", other.Text(letter), StringComparison.Ordinal);
        Assert.Equal(
            taken.Replace("Ok at 2", "Ok replayed at 2", StringComparison.Ordinal),
            other.Run(CommandType.DeadLetter, move.Body)
        );
        Assert.Contains("totals 1/0/0", other.Replica.Queue(far), StringComparison.Ordinal);

        _shard.Run(CommandType.Delivered, Bodies.Delivered(move.From, isAccepted ? letter : null));
        Assert.False(_shard.Store.HasMessages);
        Assert.Equal(isAccepted ? JobState.Cancelled : JobState.Dead, _shard.Replica.Snapshot(id)!.State);
        _shard.Advance(10);
        Assert.Null(_shard.Replica.Snapshot(id));
    }

    /// <summary>
    /// A queue can be configured before the first leader has recorded the number of shards. The dead letter queue's shard is then
    /// unknown, so a dead job is sent through the outbox for cross-shard messages.
    /// </summary>
    [Fact]
    public void ADeadLetterGoesThroughTheOutboxWhileTheShardCountIsUnknown()
    {
        Set(new ReplicatedSettings());
        JobId id = Enqueue(new PlainJob { MaxAttempts = 1 });
        FailNextJob();
        Set(new ReplicatedSettings { Shards = 1 });
        Assert.True(_shard.Store.HasMessages);
        Assert.True(DeadLetterCommand.TryRead(Assert.Single(_shard.Store.Messages()).Body, out DeadLetterCommand letter));
        Assert.Equal(id, letter.Origin.Id);
    }

    /// <summary>
    /// Shard clocks differ, so a dead-lettered job from another shard may have an attempt whose time is in this shard's future.
    /// The job must still be leasable.
    /// </summary>
    [Fact]
    public void AJobFromAShardWhoseTimeIsAheadIsLeased()
    {
        _shard.Run(CommandType.DeadLetter, Bodies.DeadLetter("dead", new PlainJob()));
        Assert.Single(_shard.Lease("dead"));
        Assert.Equal("boom", DeadLetterJob().Error);
    }

    /// <summary>
    /// A job without its own <c>maxAttempts</c> uses the default of its current queue. When it moves back from the dead letter
    /// queue, it must not keep that queue's default.
    /// </summary>
    [Fact]
    public void AJobMovedBackGetsTheMaxAttemptsOfItsQueue()
    {
        _shard.Run(
            CommandType.PutQueue,
            Bodies.PutQueue("q", false, new SettingsPatch { Defaults = [("maxAttempts", 1)] }.Write)
        );
        Enqueue(new PlainJob());
        FailNextJob();
        Assert.Equal(25, DeadLetterJob().MaxAttempts);
        _shard.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = "dead" }, to: "q"));
        _shard.Advance(0);
        Assert.Equal(1, _shard.Replica.Snapshot(_shard.Lease("q")[0].Job)!.MaxAttempts);
    }

    [Fact]
    public void TheProducersMaxAttemptsOutranksTheDefaultOfTheDeadLetterQueue()
    {
        _shard.Run(
            CommandType.PutQueue,
            Bodies.PutQueue("dead", false, new SettingsPatch { Defaults = [("maxAttempts", 9)] }.Write)
        );
        Enqueue(new PlainJob { MaxAttempts = 1 });
        FailNextJob();
        Assert.Equal(1, DeadLetterJob().MaxAttempts);
        _shard.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = "dead" }, to: "q"));
        _shard.Advance(0);
        Assert.Equal(1, _shard.Replica.Snapshot(_shard.Lease("q")[0].Job)!.MaxAttempts);
    }

    private void Set(ReplicatedSettings settings) => _shard.Run(CommandType.Settings, Bodies.Settings(settings));

    private void Put(string queue, string deadLetterQueue) =>
        _shard.Run(
            CommandType.PutQueue,
            Bodies.PutQueue(queue, false, new SettingsPatch { Limits = [("deadLetterQueue", deadLetterQueue)] }.Write)
        );

    private JobId Enqueue(PlainJob job) => _shard.Enqueue("q", job)[0];

    private void FailNextJob() => _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease("q"), "boom"));

    /// <summary>Returns the only job in the dead letter queue.</summary>
    private JobDetails DeadLetterJob()
    {
        for (long slot = 1; slot < 10; slot++)
        {
            for (ulong sequence = 1; sequence < 10; sequence++)
            {
                if (_shard.Replica.Snapshot(new JobId(sequence, default, slot)) is { Queue: "dead" } letter)
                    return letter;
            }
        }

        throw new InvalidOperationException("no job arrived in the dead letter queue");
    }
}
