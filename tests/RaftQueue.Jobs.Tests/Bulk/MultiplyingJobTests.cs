using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;

namespace RaftQueue.Jobs.Tests.Bulk;

/// <summary>An operator can stop jobs that keep enqueuing further jobs.</summary>
public sealed class MultiplyingJobTests
{
    private static readonly string[] Queues = [BulkShard.QueueOf(0, "q"), BulkShard.QueueOf(1, "q")];

    [Fact]
    public void ABulkCancelEndsTheChainOfAJobThatItHasNotReached()
    {
        using Shard shard = BulkShard.Create(jobsPerEntry: 1);
        shard.EnqueueMany(Queues[0], 50);
        JobId id = shard.Enqueue(Queues[0], new PlainJob { Priority = 9 })[0];
        List<LeaseToken> lease = shard.Lease(Queues[0]);
        shard.Begin(BulkAction.Cancel, new ModelFilter { Queue = Queues[0] });
        Assert.False(shard.Replica.Snapshot(id)!.CancelRequested);
        Multiply(shard, lease, Queues[0]);
        shard.FinishOperations();
        Assert.Empty(shard.Lease(Queues[0]));
    }

    /// <summary>Follows the runbook while jobs are leased in both shards, and others are in transit between them.</summary>
    [Fact]
    public void PausingAndCancellingTwiceEndsAChainAcrossShards()
    {
        using Shard first = BulkShard.Create(jobsPerEntry: 10);
        using var second = new Shard(new Replica(shard: 1));
        second.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { Shards = 2 }));
        Shard[] shards = [first, second];
        var running = new List<LeaseToken>[2];
        Action<int>[] steps =
        [
            i => shards[i].EnqueueMany(Queues[i], 3),
            i => running[i] = shards[i].Lease(Queues[i]),
            i => Multiply(shards[i], shards[i].Lease(Queues[i]), Queues[1 - i]),
            i => shards[i].Run(CommandType.Pause, Bodies.Operation(Queues[i])),
            Cancel,
            Deliver,
            i => Assert.Empty(shards[i].Lease(Queues[i])),
            Cancel,
            i => shards[i].Run(CommandType.Resume, Bodies.Operation(Queues[i])),
            i => Multiply(shards[i], running[i], Queues[1 - i]),
            Deliver,
            i => shards[i].FinishOperations(),
            i => Assert.Empty(shards[i].Lease(Queues[i])),
        ];
        foreach (Action<int> step in steps)
        {
            step(0);
            step(1);
        }

        void Cancel(int i) => shards[i].Begin(BulkAction.Cancel, new ModelFilter { Queue = Queues[i] });

        void Deliver(int i)
        {
            ShardMessage message = Assert.Single(shards[i].Store.Messages());
            Assert.Equal(ResultCode.Ok, shards[1 - i].RunAs(null, message.Type, message.Body));
            shards[i].DiscardMessages();
        }
    }

    private static void Multiply(Shard shard, List<LeaseToken> lease, string queue)
    {
        byte[] ack = Bodies.Ack(lease, followUps: [.. Enumerable.Repeat(new ModelFollowUp(queue, new PlainJob()), 100)]);
        Assert.Contains("Ok then", shard.Run(CommandType.Ack, ack), StringComparison.Ordinal);
    }
}
