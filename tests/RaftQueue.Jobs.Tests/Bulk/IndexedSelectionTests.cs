using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests.Bulk;

/// <summary>From cluster version 5, the jobs of a key or a group are found without reading the rest of their queue.</summary>
public sealed class IndexedSelectionTests : IDisposable
{
    private const int Others = 10_000;
    private static readonly ModelFilter OfKey = new() { Queue = "q", Key = "k" };

    private readonly Shard _shard = new(new Replica(checkReads: false));

    public void Dispose() => _shard.Dispose();

    private void Begin(byte version)
    {
        _shard.ClusterVersion = version;
        for (int i = 0; i < Others / 1_000; i++)
            _shard.Enqueue("q", [.. Enumerable.Repeat(new PlainJob(), 1_000)]);
    }

    private JobId Start(UniqueUntil until = default)
    {
        _shard.Now++;
        JobId id = _shard.Enqueue(
            "q",
            new PlainJob
            {
                Key = "k",
                Priority = 9,
                Until = until,
            }
        )[0];
        Assert.Equal(id, _shard.Lease("q", leaseMs: 1_000_000)[0].Job);
        return id;
    }

    private JobId UseKey(int times, UniqueUntil until = default)
    {
        JobId last = default;
        for (int i = 0; i < times; i++)
        {
            last = Start(until);
            _shard.Run(CommandType.Ack, Bodies.Ack([_shard.Tokens[^1]]));
        }

        return last;
    }

    /// <summary>Returns whether the cancel has read only a few jobs.</summary>
    private bool Cancel(ModelFilter filter)
    {
        long before = _shard.Store.ProgressCounter;
        _shard.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Cancel, filter));
        _shard.FinishOperations();
        return _shard.Store.ProgressCounter - before < Others / 10;
    }

    private (ulong Newest, bool IsQuick) FindNewest()
    {
        long before = _shard.Store.ProgressCounter;
        List<ulong> found = [];
        for (var search = new ShardSearch(newestWanted: 1); !search.IsDone; )
            found.AddRange(_shard.Store.Step(search, OfKey));
        return (found.Max(), _shard.Store.ProgressCounter - before < 100);
    }

    private JobState StateOf(JobId id) => _shard.Replica.Snapshot(id)!.State;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void TheFirstPageOfALargeQueueReadsFewJobs(bool newestFirst)
    {
        Begin(version: 5);
        long before = _shard.Store.ProgressCounter;
        List<ulong> found = [];
        for (var search = new ShardSearch(null) { FirstPage = new(50, newestFirst) }; !search.IsDone; )
            found.AddRange(_shard.Store.Step(search, new ModelFilter { Queue = "q" }));

        Assert.InRange(_shard.Store.ProgressCounter - before, 50, Others / 10);
        Assert.InRange(found.Count, 50, Others / 10);
    }

    [Theory]
    [InlineData(4, false)]
    [InlineData(5, true)]
    public void TheNewestJobOfAMuchUsedKeyIsInTheIndex(byte version, bool isQuick)
    {
        Begin(version);
        Assert.Equal((UseKey(40).Sequence, isQuick), FindNewest());
    }

    [Fact]
    public void AKeyFromBeforeTheUpgradeIsIndexedFromItsNextUses()
    {
        Begin(4);
        JobId last = UseKey(40);
        _shard.ClusterVersion = 5;
        _shard.Advance(1);
        Assert.Equal((last.Sequence, false), FindNewest());
        Assert.Equal((UseKey(2).Sequence, true), FindNewest());
    }

    [Fact]
    public void AnOldJobThatFinishesLateDoesNotHideNewerOnesThatAreNotIndexed()
    {
        Begin(5);
        Start(UniqueUntil.Leased);
        LeaseToken slow = _shard.Tokens[^1];
        JobId kept = UseKey(3, UniqueUntil.Leased);
        long time = _shard.Now;
        UseKey(20, UniqueUntil.Leased);
        _shard.Run(CommandType.Ack, Bodies.Ack([slow]));
        _shard.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Delete, OfKey with { CreatedAfter = time }));
        _shard.FinishOperations();
        Assert.Equal(kept.Sequence, FindNewest().Newest);
    }

    [Theory]
    [InlineData(4, false)]
    [InlineData(5, true)]
    public void ACancelByKeyFindsTheHolderAndARetriedFormerHolder(byte version, bool isQuick)
    {
        Begin(version);
        JobId old = UseKey(1, UniqueUntil.Leased);
        UseKey(40, UniqueUntil.Leased);
        _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(old));
        JobId holder = _shard.Enqueue("q", new PlainJob { Key = "k" })[0];
        Assert.Equal((isQuick, JobState.Cancelled, JobState.Cancelled), (Cancel(OfKey), StateOf(old), StateOf(holder)));
    }

    [Fact]
    public void ACancelByKeyFindsMoreUnfinishedJobsThanTheIndexHolds()
    {
        Begin(5);
        List<JobId> running = [];
        for (int i = 0; i < 20; i++)
        {
            running.Add(Start(UniqueUntil.Leased));
            _shard.Run(CommandType.Nack, Bodies.Nack([_shard.Tokens[^1]], delayMs: 1_000));
        }

        Cancel(OfKey);
        Assert.All(running, id => Assert.Equal(JobState.Cancelled, StateOf(id)));
    }

    [Theory]
    [InlineData(4, false)]
    [InlineData(5, true)]
    public void ACancelByGroupFindsItsJobsInEveryState(byte version, bool isQuick)
    {
        Begin(version);
        var job = new PlainJob { Group = "g" };
        List<JobId> ids = _shard.Enqueue("q", job, job, job, job with { DelayMs = 1_000 });
        List<JobId> others = _shard.Enqueue("q", job with { Group = "h" }, job with { Group = "h" });
        Assert.Equal(isQuick, Cancel(new ModelFilter { Queue = "q", Group = "g" }));
        Assert.All(ids, id => Assert.Equal(JobState.Cancelled, StateOf(id)));
        Assert.Equal([JobState.Ready, JobState.Blocked], others.Select(StateOf));
    }
}
