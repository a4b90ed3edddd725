using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;

namespace RaftQueue.Jobs.Tests.Bulk;

/// <summary>A message from another shard takes effect exactly once, even if an outage outlasts the idempotency window.</summary>
public sealed class ReceiptTests : IDisposable
{
    private const long OutageMs = 86_400_000;
    private const int ManyMessages = (2 * JobLimits.MaxMessagesInFlight) + 10;

    private static readonly string Source = BulkShard.QueueOf(0, "source");
    private static readonly string Target = BulkShard.QueueOf(1, "target");

    private readonly Shard _sender = BulkShard.Create(jobsPerEntry: 250);
    private readonly Shard _receiver = new();

    public void Dispose()
    {
        _sender.Dispose();
        _receiver.Dispose();
    }

    [Theory]
    [InlineData(CommandType.FollowUps)]
    [InlineData(CommandType.MovedJob)]
    [InlineData(CommandType.DeadLetter)]
    public void AMessageThatIsRepeatedAfterALongOutageHasNoSecondEffect(CommandType type)
    {
        _sender.Run(
            CommandType.PutQueue,
            Bodies.PutQueue(Source, true, new SettingsPatch { Limits = [("deadLetterQueue", Target)] }.Write)
        );
        _sender.DiscardMessages();
        _sender.Enqueue(Source, new PlainJob());
        if (type == CommandType.MovedJob)
            _sender.Begin(BulkAction.Move, new ModelFilter { Queue = Source }, Target);
        else if (type == CommandType.DeadLetter)
            _sender.Run(CommandType.Nack, Bodies.Nack(_sender.Lease(Source), dead: true));
        else
            _sender.Run(
                CommandType.Ack,
                Bodies.Ack(_sender.Lease(Source), followUps: [new ModelFollowUp(Target, new PlainJob())])
            );

        ShardMessage message = Assert.Single(_sender.Store.Messages());
        string first = _receiver.Run(type, message.Body);
        _receiver.Advance(OutageMs);
        _receiver.Replica.Reopen();
        Assert.Equal(first.Replace("Ok at", "Ok replayed at", StringComparison.Ordinal), _receiver.Run(type, message.Body));
        Assert.Equal(1, _receiver.Store.JobCount);
    }

    [Fact]
    public void ADuplicateFromADeposedLeaderHasNoEffectAfterManyNewerMessages()
    {
        _sender.EnqueueMany(Source, ManyMessages);
        _sender.Begin(BulkAction.Move, new ModelFilter { Queue = Source }, Target);
        _sender.FinishOperations();
        ShardMessage[] suspended = NextBatch();
        while (_sender.Store.HasMessages)
            Array.ForEach(NextBatch(), Deliver);

        _receiver.Advance(OutageMs);
        _receiver.Replica.Reopen();
        foreach (ShardMessage message in suspended)
            _receiver.Run(message.Type, message.Body);
        Assert.Equal(ManyMessages, _receiver.Store.JobCount);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void AMessageThatKeepsFailingTakesEffectOnceAndDoesNotDelayNewerOnes(bool hasArrived)
    {
        SendFollowUps(ManyMessages);
        ShardMessage[] all = [.. _sender.Store.Messages()];
        if (hasArrived)
            _receiver.Run(all[0].Type, all[0].Body);
        while (NextBatch() is [_, _, ..] batch)
            Array.ForEach(batch[1..], Deliver);

        _receiver.Advance(OutageMs);
        Deliver(Assert.Single(NextBatch()));
        Assert.Equal(ManyMessages, _receiver.Store.JobCount);
        Assert.InRange(CountReceipts(all), 1, JobLimits.MaxMessagesInFlight);
        Assert.Equal(ManyMessages, _receiver.Store.JobCount);
    }

    [Fact]
    public void ReceiptsDoNotAccumulateWhenEveryMessageIsConfirmedLate()
    {
        var all = new List<ShardMessage>();
        for (int i = 0; i < 20; i++)
        {
            SendFollowUps(1);
            ShardMessage[] batch = NextBatch();
            Array.ForEach(batch[..^1], Deliver);
            _receiver.Run(batch[^1].Type, batch[^1].Body);
            all.Add(batch[^1]);
        }

        Assert.Equal(2, CountReceipts(all));
        Assert.Equal(all.Count, _receiver.Store.JobCount);
    }

    /// <summary>Otherwise a large move would fill the key table, and the shard would reject enqueues that have a key.</summary>
    [Fact]
    public void MessagesTakeNoSpaceInTheIdempotencyKeyTable()
    {
        SendFollowUps(5);
        Array.ForEach(NextBatch(), Deliver);
        Assert.Equal((5, 0), (_receiver.Store.JobCount, _receiver.Store.IdempotencyKeyCount));
    }

    private void SendFollowUps(int count)
    {
        _sender.EnqueueMany(Source, count);
        for (int i = 0; i < count; i++)
            _sender.Run(
                CommandType.Ack,
                Bodies.Ack(_sender.Lease(Source), followUps: [new ModelFollowUp(Target, new PlainJob())])
            );
    }

    private ShardMessage[] NextBatch() => [.. _sender.Store.Messages().Take(JobLimits.MaxMessagesInFlight)];

    private void Deliver(ShardMessage message)
    {
        Assert.StartsWith("Ok", _receiver.Run(message.Type, message.Body), StringComparison.Ordinal);
        byte[] confirmation = Bodies.Delivered(message.From, _receiver.Ids is [var copy] ? copy : null);
        Assert.StartsWith("Ok", _sender.Run(CommandType.Delivered, confirmation), StringComparison.Ordinal);
    }

    /// <summary>Repeats the messages after a long outage, and counts the replayed results.</summary>
    private int CountReceipts(IEnumerable<ShardMessage> messages)
    {
        _receiver.Advance(OutageMs);
        return messages.Count(message =>
            _receiver.Run(message.Type, message.Body).StartsWith("Ok replayed", StringComparison.Ordinal)
        );
    }
}
