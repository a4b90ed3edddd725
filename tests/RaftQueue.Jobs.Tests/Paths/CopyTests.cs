using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Paths;

/// <summary>What a moved job or a dead letter keeps, within one shard and across two.</summary>
public sealed class CopyTests : IDisposable
{
    private const long PostponedMs = 10_000;
    private static readonly string Source = BulkShard.QueueOf(0, "source");

    private readonly TwoShards _shards = new();

    public void Dispose() => _shards.Dispose();

    [Theory]
    [InlineData(0, "patch")]
    [InlineData(1, "patch")]
    [InlineData(0, "nack")]
    [InlineData(1, "release")]
    public void TheHeadOfAMovedGroupKeepsItsDueTimeAndItsTurn(int shard, string postponedBy)
    {
        string target = BulkShard.QueueOf(shard, "target");
        EnqueueGroupWithPostponedHead(postponedBy);
        Move(Source, target);
        AssertRunsInOrderWhenDue(target);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void AMovedGroupWaitsBehindTheSameGroupInTheTargetQueue(int shard)
    {
        string target = BulkShard.QueueOf(shard, "target");
        EnqueueGroupWithPostponedHead("patch");
        _shards.Enqueue(target, new PlainJob { Group = "g" });
        List<LeaseToken> running = _shards.Lease(target);
        Move(Source, target);
        Assert.Empty(_shards.Lease(target, pullAheadMs: PostponedMs));
        _shards.Run(target, CommandType.Ack, Bodies.Ack(running));
        AssertRunsInOrderWhenDue(target);
    }

    [Fact]
    public void AHeadThatWaitsForItsGroupKeepsItsTurnWhenItIsMovedAgain()
    {
        (string busy, string target) = (BulkShard.QueueOf(0, "busy"), BulkShard.QueueOf(1, "target"));
        EnqueueGroupWithPostponedHead("patch");
        _shards.Enqueue(busy, new PlainJob { Group = "g" });
        Assert.Single(_shards.Lease(busy));
        Move(Source, busy);
        Move(busy, target);
        AssertRunsInOrderWhenDue(target);
    }

    [Fact]
    public void AMovedJobThatWasNeverDueDoesNotBlockItsGroup()
    {
        string target = BulkShard.QueueOf(0, "target");
        _shards.Enqueue(Source, new PlainJob { Group = "g", DelayMs = PostponedMs });
        _shards.Enqueue(Source, new PlainJob { Group = "g" });
        Move(Source, target);
        Assert.Equal(_shards.LastCreated.Sequence, Assert.Single(_shards.Lease(target)).Job.Sequence);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(0, true)]
    [InlineData(1, true)]
    public void ACopyKeepsOnlyTheGroupAndPriorityThatItsProducerSet(int shard, bool isDeadLetter)
    {
        string target = BulkShard.QueueOf(shard, "target");
        PutDefaults(Source, "old", 1, deadLetterQueue: target);
        PutDefaults(target, "new", 2);
        Assert.Equal(("new", 2), CopyOf(new PlainJob()));
        Assert.Equal(("old", 1), CopyOf(new PlainJob { Group = "old", Priority = 1 }));

        (string?, int) CopyOf(PlainJob job)
        {
            _shards.Enqueue(Source, job);
            if (isDeadLetter)
                _shards.Run(Source, CommandType.Nack, Bodies.Nack(_shards.Lease(Source), dead: true));
            else
                Move(Source, target);
            JobDetails copy = _shards.Read(_shards.LastCreated);
            Assert.NotNull(copy.Origin);
            return (copy.Group, copy.Priority);
        }
    }

    [Theory]
    [InlineData(false, null, 7, 7)]
    [InlineData(false, 7, null, 2)]
    [InlineData(true, null, 7, 7)]
    [InlineData(true, 7, null, 2)]
    public void ACopyFollowsTheLatestChangeOfThePriority(bool isReplaced, int? first, int? second, int expected)
    {
        string target = BulkShard.QueueOf(0, "target");
        PutDefaults(Source, "old", 1);
        PutDefaults(target, "new", 2);
        var job = new PlainJob { Key = "k", OnConflict = ConflictChoice.Replace };
        JobId id = _shards.Enqueue(Source, job with { Priority = first });
        if (isReplaced)
            _shards.Enqueue(Source, job with { Priority = second });
        else
            _shards.Run(Source, CommandType.Change, Bodies.Change(id, ChangedFields.Priority, new() { Priority = second }));
        Move(Source, target);
        Assert.Equal(expected, _shards.Read(_shards.LastCreated).Priority);
    }

    [Fact]
    public void ACopyKeepsThePriorityThatARescheduleSet()
    {
        _shards.Enqueue(Source, new PlainJob());
        _shards.Run(Source, CommandType.Reschedule, Bodies.Reschedule(_shards.Lease(Source), delayMs: 1, priority: 7));
        Move(Source, BulkShard.QueueOf(0, "target"));
        JobDetails copy = _shards.Read(_shards.LastCreated);
        Assert.NotNull(copy.Origin);
        Assert.Equal(7, copy.Priority);
    }

    private void PutDefaults(string queue, string group, long priority, string? deadLetterQueue = null)
    {
        var settings = new SettingsPatch
        {
            Defaults = [("priority", priority)],
            OtherDefaults = [("group", group)],
            Limits = [("deadLetterQueue", deadLetterQueue)],
        };
        _shards.Run(queue, CommandType.PutQueue, Bodies.PutQueue(queue, replaceAll: true, settings.Write));
    }

    private void EnqueueGroupWithPostponedHead(string postponedBy)
    {
        for (int i = 0; i < 3; i++)
            _shards.Enqueue(Source, new PlainJob { Group = "g", Type = $"step{i}" });
        List<LeaseToken> head = _shards.Lease(Source);
        if (postponedBy == "release")
            _shards.Run(Source, CommandType.Release, Bodies.Release(head, PostponedMs));
        else
            _shards.Run(Source, CommandType.Nack, Bodies.Nack(head, delayMs: postponedBy == "nack" ? PostponedMs : 1));
        if (postponedBy == "patch")
            _shards.Run(
                Source,
                CommandType.Change,
                Bodies.Change(head[0].Job, ChangedFields.Schedule, new PlainJob { DelayMs = PostponedMs })
            );
    }

    private void AssertRunsInOrderWhenDue(string queue)
    {
        _shards.Advance(PostponedMs - 1);
        Assert.Empty(_shards.Lease(queue));
        _shards.Advance(1);
        Primitives.ShardId shard = _shards.LastCreated.Shard;
        for (int i = 0; i < 3; i++)
        {
            LeaseToken lease = Assert.Single(_shards.Lease(queue));
            Assert.Contains($"step{i}", _shards.Read(lease.Job with { Shard = shard }).ToString(), StringComparison.Ordinal);
            _shards.Run(queue, CommandType.Ack, Bodies.Ack([lease]));
        }
    }

    private void Move(string from, string to) =>
        _shards.Run(from, CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = from }, to: to));
}
