using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests;

/// <summary>A moved job is a new job. The old one is cancelled and has <c>movedTo</c> set.</summary>
public sealed class MoveTests : IDisposable
{
    private readonly Shard _shard = new();

    public MoveTests() => _shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { Shards = 2 }));

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void WaitingAndDeadJobsAreMoved()
    {
        (string from, string to) = (QueueOf(0, "from"), QueueOf(0, "to"));
        List<JobId> jobs = _shard.Enqueue(
            from,
            new PlainJob { Key = "k" },
            new PlainJob { MaxAttempts = 1 },
            new PlainJob { DelayMs = 5000 },
            new PlainJob()
        );
        List<LeaseToken> leased = _shard.Lease(from, maxJobs: 9);
        _shard.Run(CommandType.Nack, Bodies.Nack([leased[1]]));
        _shard.Run(CommandType.Release, Bodies.Release([leased[0]]));
        Move(from, to);
        Assert.Contains("State = Leased", _shard.Text(jobs[3]), StringComparison.Ordinal);
        foreach (JobId job in jobs[..3])
        {
            Assert.Contains("State = Cancelled", _shard.Text(job), StringComparison.Ordinal);
            Assert.Contains($"in {to}", _shard.Text(job), StringComparison.Ordinal);
        }

        Assert.Equal($"{to} [1,2,0,0,0,0,0] oldest 1000000 totals 3/0/0", _shard.Replica.Queue(to));
        _shard.Enqueue(to, new PlainJob { Key = "k" });
        // The move created a new job in the target queue without the unique key. The enqueue with that key was therefore not a
        // duplicate, and added another job.
        Assert.StartsWith($"{to} [1,3,", _shard.Replica.Queue(to), StringComparison.Ordinal);
    }

    /// <summary>
    /// A job that moves to another shard is queued immediately as a message to that shard. The old job records the new job's id
    /// once delivery is confirmed.
    /// </summary>
    [Fact]
    public void AJobGoesToAnotherShardOnce()
    {
        (string from, string to) = (QueueOf(0, "from"), QueueOf(1, "to"));
        JobId job = _shard.Enqueue(from, new PlainJob { Payload = "7" })[0];
        Move(from, to);
        Assert.Contains("State = Cancelled", _shard.Text(job), StringComparison.Ordinal);
        ShardMessage message = Assert.Single(_shard.Store.Messages());
        Assert.Equal(CommandType.MovedJob, message.Type);

        using var other = new Shard(new Replica());
        string arrived = other.Run(message.Type, message.Body);
        Assert.Equal(
            arrived.Replace("Ok at 1", "Ok replayed at 1", StringComparison.Ordinal),
            other.Run(message.Type, message.Body)
        );
        JobId there = other.Ids[0];
        Assert.Single(other.Lease(to, maxJobs: 9));

        _shard.Run(
            CommandType.Delivered,
            Command.Encode(
                (in MessagePackWriter writer) =>
                    new DeliveredCommand
                    {
                        Slot = message.From.Slot,
                        Sequence = message.From.Sequence,
                        Result = Command.Encode(
                            (in MessagePackWriter result) =>
                                new JobReference { Id = there, Queue = System.Text.Encoding.UTF8.GetBytes(to) }.Write(result)
                        ),
                    }.Write(writer)
            )
        );
        Assert.Empty(_shard.Store.Messages());
        Assert.Contains($"in {to}", _shard.Text(job), StringComparison.Ordinal);
    }

    [Fact]
    public void AWaiterSeesTheDestinationEvenIfTheJobIsNotRetained()
    {
        (string from, string to) = (QueueOf(0, "from"), QueueOf(0, "to"));
        JobId job = _shard.Enqueue(from, new PlainJob { KeepMs = 0 })[0];
        _shard.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = from }, to: to));
        var reader = new MessagePackReader(_shard.Replica.Output.Awaited[job]);
        Assert.True(JobView.TryRead(ref reader, out JobView seen));
        Assert.Equal((JobState.Cancelled, to), (seen.State, System.Text.Encoding.UTF8.GetString(seen.MovedTo.Queue)));
    }

    private void Move(string from, string to)
    {
        _shard.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = from }, to: to));
        _shard.Advance(0);
    }

    private static string QueueOf(int shard, string name)
    {
        int i = 0;
        while (QueueName.ShardOf(System.Text.Encoding.UTF8.GetBytes($"{name}{i}"), 2).Value != shard)
            i++;
        return $"{name}{i}";
    }
}
