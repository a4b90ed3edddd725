using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;

namespace RaftQueue.Jobs.Tests.Bulk;

/// <summary>A message from another shard takes effect exactly once, even if an outage outlasts the idempotency window.</summary>
public sealed class ReceiptTests : IDisposable
{
    private const long OutageMs = 86_400_000;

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
    public void OnlyTheNewestReceiptsAreKept()
    {
        _sender.EnqueueMany(Source, 1_025);
        _sender.Begin(BulkAction.Move, new ModelFilter { Queue = Source }, Target);
        _sender.FinishOperations();
        List<ShardMessage> messages = [.. _sender.Store.Messages()];
        foreach (ShardMessage message in messages)
            _receiver.Run(message.Type, message.Body);
        _receiver.Advance(OutageMs);
        Assert.StartsWith("Ok replayed", _receiver.Run(CommandType.MovedJob, messages[1].Body), StringComparison.Ordinal);
        Assert.StartsWith("Ok at", _receiver.Run(CommandType.MovedJob, messages[0].Body), StringComparison.Ordinal);
    }
}
