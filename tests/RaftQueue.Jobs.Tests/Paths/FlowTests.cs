using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Paths;

/// <summary>Tests the parent of a follow-up and the search for a flow's jobs.</summary>
public sealed class FlowTests : IDisposable
{
    private static readonly string First = BulkShard.QueueOf(0, "first");

    private readonly TwoShards _shards = new();

    public static TheoryData<int> Shards => [0, 1];

    public void Dispose() => _shards.Dispose();

    [Theory]
    [InlineData(CommandType.Ack, 0)]
    [InlineData(CommandType.Ack, 1)]
    [InlineData(CommandType.Nack, 1)]
    [InlineData(CommandType.Reschedule, 1)]
    public void AFollowUpAndItsParentFindEachOtherAfterARestore(CommandType verb, int shard)
    {
        JobId parent = _shards.Enqueue(First, new PlainJob());
        List<LeaseToken> lease = _shards.Lease(First);
        ModelFollowUp[] then = [new(BulkShard.QueueOf(shard, "next"), new PlainJob())];
        _shards.Run(
            First,
            verb,
            verb switch
            {
                CommandType.Ack => Bodies.Ack(lease, followUps: then),
                CommandType.Nack => Bodies.Nack(lease, followUps: then),
                _ => Bodies.Reschedule(lease, followUps: then),
            }
        );
        JobId child = _shards.LastCreated;
        _shards.Restore();

        Assert.Equal(parent with { Slot = 0 }, _shards.Read(child).Parent);
        AssertFlow(parent, child);
    }

    [Theory, MemberData(nameof(Shards))]
    public void ASucceededDependencyStillLeadsToItsDependents(int shard)
    {
        JobId part = _shards.Enqueue(First, new PlainJob());
        JobId join = _shards.Enqueue(BulkShard.QueueOf(shard, "join"), After(part));
        _shards.Run(First, CommandType.Ack, Bodies.Ack(_shards.Lease(First)));
        AssertFlow(part, join);
    }

    [Theory]
    [InlineData(ConflictChoice.Return)]
    [InlineData(ConflictChoice.Replace)]
    public void TheHolderOfAUniqueKeyKeepsItsParent(ConflictChoice onConflict)
    {
        string next = BulkShard.QueueOf(0, "next");
        var unique = new PlainJob { Key = "k", OnConflict = onConflict };
        (JobId parent, JobId holder) = Spawn(next, unique);
        (JobId second, _) = Spawn(next, unique);
        AssertFlow(parent, holder);
        AssertFlow(second);
    }

    [Theory, MemberData(nameof(Shards))]
    public void DeadLettersAndMovedJobsKeepTheirParent(int shard)
    {
        (string next, string dead) = (BulkShard.QueueOf(0, "next"), BulkShard.QueueOf(shard, "dead"));
        var settings = new SettingsPatch { Limits = [("deadLetterQueue", dead)] };
        _shards.Run(next, CommandType.PutQueue, Bodies.PutQueue(next, false, settings.Write));
        (JobId parent, JobId child) = Spawn(next, new PlainJob());
        _shards.Run(next, CommandType.Nack, Bodies.Nack(_shards.Lease(next), dead: true));
        JobId letter = _shards.LastCreated;
        _shards.Run(dead, CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = dead }, to: First));
        AssertFlow(parent, child, letter, _shards.LastCreated);
    }

    [Theory, MemberData(nameof(Shards))]
    public void AJobInTheSlotOfARemovedSuccessorIsNotInTheFlow(int shard)
    {
        string next = BulkShard.QueueOf(shard, "next");
        var brief = new PlainJob { KeepMs = 0 };
        (JobId parent, _) = Spawn(next, brief);
        _shards.Enqueue(next, After(parent) with { KeepMs = 0 });
        _shards.Run(next, CommandType.Ack, Bodies.Ack(_shards.Lease(next)));
        _shards.Enqueue(next, brief);
        _shards.Enqueue(next, brief);
        AssertFlow(parent);
    }

    [Theory, MemberData(nameof(Shards))]
    public void TheSuccessorsOfARemovedJobStayInOneFlow(int shard)
    {
        JobId parent = _shards.Enqueue(First, new PlainJob { KeepMs = 0 });
        JobId dependent = _shards.Enqueue(BulkShard.QueueOf(0, "join"), After(parent));
        ModelFollowUp[] then = [new(BulkShard.QueueOf(shard, "next"), new PlainJob())];
        _shards.Run(First, CommandType.Ack, Bodies.Ack(_shards.Lease(First), followUps: then));
        JobId child = _shards.LastCreated;

        Assert.Equal(parent with { Slot = 0 }, _shards.Read(child).Parent);
        AssertFlow(dependent, child);
        Assert.All(_shards.Walk(child, out _).ToList(), job => Assert.True(job is { Parent: null, DependsOn: [] }));
        Assert.Empty(_shards.Walk(parent, out _).ToList());
    }

    [Fact]
    public void ALargeFlowIsReadInManySteps()
    {
        JobId root = _shards.Enqueue(First, new PlainJob());
        _shards.Run(First, CommandType.Enqueue, Bodies.Enqueue(First, false, [.. Enumerable.Repeat(After(root), 900)]));
        Assert.Equal(901, _shards.Walk(root, out int steps).ToList().Count);
        Assert.InRange(steps, 900 / FlowWalk.LookupsPerStep, 900);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void TheSearchOfADenseFlowStopsAtTheLimitOfLinks()
    {
        JobId[] parts = [.. Enumerable.Range(0, 170).Select(_ => _shards.Enqueue(First, new PlainJob()))];
        for (int join = 0; join < 170; join++)
            _shards.Enqueue(First, After(parts));
        Assert.True(_shards.Walk(parts[0], out _).IsTruncated);
    }

    private static PlainJob After(params JobId[] jobs) =>
        new()
        {
            DependsOn =
            [
                .. jobs.Select(job => new Dependency
                {
                    Sequence = job.Sequence,
                    Slot = job.Slot,
                    Shard = job.Shard.Value,
                }),
            ],
        };

    private (JobId Parent, JobId Child) Spawn(string queue, PlainJob child, PlainJob? parent = null)
    {
        JobId id = _shards.Enqueue(First, parent ?? new PlainJob());
        _shards.Run(First, CommandType.Ack, Bodies.Ack(_shards.Lease(First), followUps: [new(queue, child)]));
        return (id, _shards.LastCreated);
    }

    private void AssertFlow(params JobId[] jobs)
    {
        foreach (JobId start in jobs)
            Assert.Equal(
                jobs.Select(job => $"{job}").Order(),
                _shards.Walk(start, out _).ToList().Select(job => $"{job.Id}").Order()
            );
    }
}
