using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;

namespace RaftQueue.Jobs.Tests.Bulk;

/// <summary>Bulk operations process each queue's jobs in enqueue order, even after storage slots have been reused.</summary>
public sealed class BulkOrderTests : IDisposable
{
    private const int Jobs = 20;

    private static readonly string Source = BulkShard.QueueOf(0, "source");
    private static readonly PlainJob[] Numbered =
    [
        .. Enumerable.Range(0, Jobs).Select(i => new PlainJob { Payload = $"\"n{i}\"" }),
    ];

    private readonly Shard _shard = BulkShard.Create(jobsPerEntry: 1);

    public void Dispose() => _shard.Dispose();

    [Theory]
    [InlineData("cancel", false)]
    [InlineData("cancel", true)]
    [InlineData("move", false)]
    [InlineData("purge", false)]
    public void WaitingJobsAreProcessedInEnqueueOrder(string action, bool allQueues)
    {
        // Neither the due times nor the priorities follow the enqueue order.
        List<JobId> jobs = _shard.EnqueueIntoReusedSlots(
            Source,
            [.. Numbered.Select((job, i) => job with { Priority = i % 3, DelayMs = i % 2 * (10_000 - i) })]
        );
        AssertProcessedInOrder(jobs, action, allQueues);
    }

    [Theory]
    [InlineData("retry", false)]
    [InlineData("retry", true)]
    [InlineData("delete", false)]
    [InlineData("move", false)]
    [InlineData("redrive", false)]
    [InlineData("purge", false)]
    public void DeadJobsAreProcessedInEnqueueOrder(string action, bool allQueues)
    {
        List<JobId> jobs = _shard.EnqueueIntoReusedSlots(Source, Numbered);
        List<LeaseToken> leases = _shard.Lease(Source, Jobs);
        leases.Reverse();
        _shard.Run(CommandType.Nack, Bodies.Nack(leases, dead: true));
        AssertProcessedInOrder(jobs, action, allQueues);
    }

    [Fact]
    public void AMovedGroupRunsInItsOriginalOrder()
    {
        string target = BulkShard.QueueOf(0, "target");
        _shard.EnqueueIntoReusedSlots(Source, [.. Numbered.Select(job => job with { Group = "g" })]);
        _shard.Begin(BulkAction.Move, new ModelFilter { Queue = Source }, target);
        _shard.FinishOperations();
        AssertRunsInOrder(_shard, target);
    }

    /// <summary>
    /// The leader sends many moved jobs to the other shard at once, one per message, and any message can be lost or overtaken.
    /// The jobs must still arrive in order.
    /// </summary>
    [Fact]
    public void MovedJobsArriveInAnotherShardInOrderHoweverMessagesAreReordered()
    {
        string target = BulkShard.QueueOf(1, "target");
        _shard.Enqueue(Source, [.. Numbered.Select(job => job with { Group = "g" })]);
        _shard.Begin(BulkAction.Move, new ModelFilter { Queue = Source }, target);
        _shard.FinishOperations();

        using var other = new Shard();
        for (int round = 0; _shard.Store.HasMessages; round++)
        {
            Assert.InRange(round, 0, Jobs);
            foreach (ShardMessage message in _shard.Store.Messages().Reverse().ToList())
            {
                if (!other.Run(message.Type, message.Body).StartsWith("Ok", StringComparison.Ordinal))
                    continue;
                _shard.Run(CommandType.Delivered, Bodies.Delivered(message.From, other.Ids[0]));
            }
        }

        AssertRunsInOrder(other, target);
    }

    [Fact]
    public void MovedJobsThatArriveInOrderNeedOneRound()
    {
        _shard.Enqueue(Source, Numbered);
        _shard.Begin(BulkAction.Move, new ModelFilter { Queue = Source }, BulkShard.QueueOf(1, "target"));
        _shard.FinishOperations();
        using var other = new Shard();
        List<ShardMessage> messages = [.. _shard.Store.Messages()];
        Assert.Equal(Jobs, messages.Count);
        Assert.All(messages, message => Assert.StartsWith("Ok", other.Run(message.Type, message.Body), StringComparison.Ordinal));
    }

    private static void AssertRunsInOrder(Shard shard, string queue)
    {
        foreach (PlainJob expected in Numbered)
        {
            LeaseToken lease = Assert.Single(shard.Lease(queue, Jobs));
            Assert.Contains(expected.Payload!, shard.Text(lease.Job), StringComparison.Ordinal);
            shard.Run(CommandType.Ack, Bodies.Ack([lease]));
        }
    }

    /// <summary>
    /// Runs the operation and asserts after every entry that the jobs it has changed so far are the oldest ones.
    /// </summary>
    private void AssertProcessedInOrder(List<JobId> jobs, string action, bool allQueues)
    {
        List<string> before = jobs.ConvertAll(_shard.StateOf);
        var filter = new ModelFilter { Queue = allQueues ? null : Source };
        OperationId operation = action switch
        {
            "purge" => _shard.Begin(CommandType.Purge, Source),
            "redrive" => _shard.Begin(CommandType.Redrive, Source),
            "move" => _shard.Begin(BulkAction.Move, filter, BulkShard.QueueOf(0, "target")),
            _ => _shard.Begin(Enum.Parse<BulkAction>(action, ignoreCase: true), filter),
        };
        for (; !_shard.IsDone(operation); _shard.Advance(0))
        {
            List<JobId> changed = [.. jobs.Where((job, i) => _shard.StateOf(job) != before[i])];
            Assert.Equal(jobs.Take(changed.Count), changed);
        }

        Assert.Equal($"done {Jobs}/{Jobs}/0", _shard.Replica.Operation(operation));
    }
}
