using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;

namespace RaftQueue.Jobs.Tests.Bulk;

/// <summary>Jobs in transit to another shard arrive exactly once, whatever happens in their shard in the meantime.</summary>
public sealed class OutboxTests : IDisposable
{
    private static readonly string Source = BulkShard.QueueOf(0, "source");
    private static readonly string Target = BulkShard.QueueOf(1, "target");

    private readonly Shard _sender = BulkShard.Create(jobsPerEntry: 1);
    private readonly Shard _receiver = new();

    public OutboxTests()
    {
        _sender.Run(
            CommandType.PutQueue,
            Bodies.PutQueue(Source, true, new SettingsPatch { Limits = [("deadLetterQueue", Target)] }.Write)
        );
        _sender.DiscardMessages();
    }

    public void Dispose()
    {
        _sender.Dispose();
        _receiver.Dispose();
    }

    [Theory]
    [InlineData(CommandType.DeleteQueue)]
    [InlineData(CommandType.Purge)]
    [InlineData(CommandType.Bulk)]
    public void DeadLettersInTransitSurviveTheDeletionOfTheirJobs(CommandType deletion)
    {
        _sender.EnqueueMany(Source, 10);
        _sender.Run(CommandType.Nack, Bodies.Nack(_sender.Lease(Source, 10), dead: true));
        ShardMessage[] inFlight = [.. _sender.Store.Messages().Skip(7)];
        if (deletion == CommandType.DeleteQueue)
            _sender.Run(deletion, Bodies.DeleteQueue(Source, force: false));
        else if (deletion == CommandType.Purge)
            _sender.Begin(deletion, Source);
        else
            _sender.Begin(BulkAction.Delete, new ModelFilter { Queue = Source });

        Deliver(inFlight[0]); // confirmed before the deletion reaches the job
        _receiver.Run(inFlight[1].Type, inFlight[1].Body); // the confirmation is lost
        _sender.FinishOperations();
        Deliver(inFlight[2]); // confirmed after the deletion
        _sender.Replica.Reopen();
        DeliverAll();
        Assert.Equal(10, _receiver.Store.JobCount);
    }

    [Theory]
    [InlineData(CommandType.FollowUps)]
    [InlineData(CommandType.DeadLetter)]
    [Trait("Category", "Long")]
    public void NewDeadLettersDoNotEvictTheReceiptOfAnUnconfirmedMessage(CommandType type)
    {
        const int Batches = 3;
        var batches = new List<LeaseToken[]>();
        for (int i = 0; i < Batches; i++)
        {
            _sender.EnqueueMany(Source, JobLimits.MaxMessagesInFlight);
            batches.Add([.. _sender.Lease(Source, JobLimits.MaxMessagesInFlight)]);
        }

        _sender.Enqueue(Source, new PlainJob());
        if (type == CommandType.DeadLetter)
            _sender.Run(CommandType.Nack, Bodies.Nack(_sender.Lease(Source), dead: true));
        else
            _sender.Run(
                CommandType.Ack,
                Bodies.Ack(_sender.Lease(Source), followUps: [new ModelFollowUp(Target, new PlainJob())])
            );
        _receiver.Run(type, Assert.Single(_sender.Store.Messages()).Body);
        _receiver.Advance(86_400_000);

        foreach (LeaseToken[] batch in batches)
            _sender.Run(CommandType.Nack, Bodies.Nack(batch, dead: true));
        DeliverAll();
        Assert.Equal(1 + (Batches * JobLimits.MaxMessagesInFlight), _receiver.Store.JobCount);
    }

    [Fact]
    public void AMoveIsDoneWhenItsJobsHaveArrived()
    {
        _sender.EnqueueMany(Source, 3);
        OperationId move = _sender.Begin(BulkAction.Move, new ModelFilter { Queue = Source }, Target);
        _sender.FinishOperations();
        _sender.Replica.Reopen();
        foreach (ShardMessage message in _sender.Store.Messages().ToList())
        {
            Assert.Equal("running 3/3/0", _sender.Replica.Operation(move));
            Deliver(message);
        }

        Assert.Equal("done 3/3/0", _sender.Replica.Operation(move));
    }

    private void DeliverAll()
    {
        foreach (ShardMessage message in _sender.Store.Messages().ToList())
            Deliver(message);
        Assert.False(_sender.Store.HasMessages);
    }

    private void Deliver(ShardMessage message)
    {
        Assert.StartsWith("Ok", _receiver.Run(message.Type, message.Body), StringComparison.Ordinal);
        byte[] confirmation = Bodies.Delivered(message.From, _receiver.Ids is [var copy] ? copy : null);
        Assert.StartsWith("Ok", _sender.Run(CommandType.Delivered, confirmation), StringComparison.Ordinal);
    }
}
