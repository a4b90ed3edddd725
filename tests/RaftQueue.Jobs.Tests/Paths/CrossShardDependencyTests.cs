using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;

namespace RaftQueue.Jobs.Tests.Paths;

/// <summary>
/// A shipment depends on a payment in another shard, and the messages between the two are late or out of order.
/// </summary>
public sealed class CrossShardDependencyTests : IDisposable
{
    private readonly Shard _payments = new(new Replica(shard: 0));
    private readonly Shard _shipments = new(new Replica(shard: 1));

    public CrossShardDependencyTests()
    {
        foreach (Shard shard in new[] { _payments, _shipments })
            shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { Shards = 2 }));
    }

    public void Dispose()
    {
        _payments.Dispose();
        _shipments.Dispose();
    }

    [Theory]
    [InlineData(JobLimits.DependencyHoldMs - 1, JobState.Ready)]
    [InlineData(JobLimits.DependencyHoldMs, JobState.Dead)]
    public void AHeldOutcomeOutlivesItsJobAndAnUnknownOneIsAFailure(long delayMs, JobState expected)
    {
        JobId payment = _payments.Enqueue("payments", new PlainJob { KeepMs = 0 })[0];
        _payments.Run(CommandType.HoldDependencies, Bodies.HoldDependencies(payment));
        JobId shipment = EnqueueShipment(payment);
        _payments.Ack([.. _payments.Lease("payments")]);
        _payments.Advance(delayMs);
        Assert.Null(_payments.Replica.Snapshot(payment));

        Deliver(_shipments.Store.Messages(), _payments);
        Deliver(_payments.Store.Messages(), _shipments);
        Assert.Equal(expected, _shipments.Replica.Snapshot(shipment)!.State);
    }

    [Fact]
    public void AHeldOutcomeSurvivesTheRestoreOfAnOldBackup()
    {
        JobId payment = _payments.Enqueue("payments", new PlainJob { KeepMs = 0 })[0];
        _payments.Run(CommandType.HoldDependencies, Bodies.HoldDependencies(payment));
        JobId shipment = EnqueueShipment(payment);
        _payments.Ack([.. _payments.Lease("payments")]);

        foreach (Shard shard in new[] { _payments, _shipments })
        {
            shard.Now += 100 * JobLimits.DependencyHoldMs;
            shard.BeginRestored();
        }

        Deliver(_shipments.Store.Messages(), _payments);
        Deliver(_payments.Store.Messages(), _shipments);
        Assert.Equal(JobState.Ready, _shipments.Replica.Snapshot(shipment)!.State);
    }

    [Fact]
    public void AnOlderReportDoesNotOverrideANewerOne()
    {
        JobId payment = _payments.Enqueue("payments", new PlainJob())[0];
        JobId shipment = EnqueueShipment(payment);
        Deliver(_shipments.Store.Messages(), _payments);
        _payments.Run(CommandType.Nack, Bodies.Nack(_payments.Lease("payments"), dead: true));
        _payments.Run(CommandType.Retry, Bodies.CancelOrRetry(payment));

        Deliver(_payments.Store.Messages().Reverse(), _shipments);
        Assert.Equal(JobState.Blocked, _shipments.Replica.Snapshot(shipment)!.State);
    }

    [Fact]
    public void ASuccessThatOvertakesTheRetryStillRevivesTheDependent()
    {
        JobId payment = _payments.Enqueue("payments", new PlainJob())[0];
        JobId shipment = EnqueueShipment(payment);
        Deliver(_shipments.Store.Messages(), _payments);
        _payments.Run(CommandType.Nack, Bodies.Nack(_payments.Lease("payments"), dead: true));
        Deliver(_payments.Store.Messages(), _shipments);
        Assert.Equal(JobState.Dead, _shipments.Replica.Snapshot(shipment)!.State);
        _payments.Run(CommandType.Retry, Bodies.CancelOrRetry(payment));
        _payments.Ack([.. _payments.Lease("payments")]);

        Deliver(_payments.Store.Messages().Reverse(), _shipments);
        Assert.Single(_shipments.Lease("shipments"));
    }

    [Fact]
    public void AJobThatMissedAFailureIsRevivedByTheDependencyOfWhichItDied()
    {
        JobId payment = _payments.Enqueue("payments", new PlainJob())[0];
        JobId shipment = EnqueueShipment(payment, key: "order-7");
        Deliver(_shipments.Store.Messages(), _payments);
        _shipments.DiscardMessages();
        var both = new PlainJob { DependsOn = [On(shipment), On(payment)] };
        JobId receipt = _shipments.Enqueue("receipts", both)[0] with { Shard = shipment.Shard };
        _payments.Run(CommandType.Nack, Bodies.Nack(_payments.Lease("payments"), dead: true));
        Deliver(_payments.Store.Messages(), _shipments);
        _shipments.Enqueue("shipments", new PlainJob { Key = "order-7" });

        // The receipt's subscription arrives only after the retry, and the taken key keeps the shipment dead.
        _payments.Run(CommandType.Retry, Bodies.CancelOrRetry(payment));
        Deliver(_shipments.Store.Messages(), _payments);
        _payments.Ack([.. _payments.Lease("payments")]);
        Deliver(_payments.Store.Messages(), _shipments);
        Assert.Equal(JobState.Dead, _shipments.Replica.Snapshot(receipt)!.State);

        _shipments.Ack([.. _shipments.Lease("shipments")]);
        _shipments.Run(CommandType.Retry, Bodies.CancelOrRetry(shipment));
        _shipments.Ack([.. _shipments.Lease("shipments")]);
        Assert.Single(_shipments.Lease("receipts"));
    }

    private JobId EnqueueShipment(JobId payment, string? key = null)
    {
        var job = new PlainJob { Key = key, DependsOn = [On(payment)] };
        return _shipments.Enqueue("shipments", job)[0] with { Shard = _shipments.Store.Shard };
    }

    private static Dependency On(JobId id) =>
        new()
        {
            Sequence = id.Sequence,
            Slot = id.Slot,
            Shard = id.Shard.Value,
        };

    private static void Deliver(IEnumerable<ShardMessage> messages, Shard target)
    {
        foreach (ShardMessage message in messages.ToList())
            target.Run(message.Type, message.Body);
    }
}
