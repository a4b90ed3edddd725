using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests;

/// <summary>Released jobs return to the front of the queue in their original order.</summary>
public sealed class ReturnedJobsTests
{
    [Theory]
    [InlineData(new[] { 0, 1, 2, 3 })]
    [InlineData(new[] { 3, 2, 1, 0 })]
    [InlineData(new[] { 2, 0, 3, 1 })]
    public void TheOriginalOrderIsKeptRegardlessOfReleaseOrder(int[] order)
    {
        using var shard = new Shard();
        List<JobId> ids = shard.Enqueue("q", [.. Enumerable.Range(0, 6).Select(_ => new PlainJob())]);
        List<LeaseToken> tokens = shard.Lease("q", 4);
        foreach (int job in order)
            shard.Run(CommandType.Release, Bodies.Release([tokens[job]]));
        ids.AddRange(shard.Enqueue("q", new PlainJob()));
        Assert.Equal(ids, shard.Lease("q", 10).Select(token => token.Job));
    }

    [Fact]
    public void ReleasedJobsAreOrderedByPriorityThenDueTimeThenEnqueueOrder()
    {
        using var shard = new Shard();
        List<JobId> ids = shard.Enqueue(
            "q",
            new PlainJob { DelayMs = 20 },
            new PlainJob { DelayMs = 10 },
            new PlainJob { Priority = 5 },
            new PlainJob { Priority = 9 },
            new PlainJob { Priority = 5 }
        );
        shard.Advance(30);
        List<LeaseToken> tokens = shard.Lease("q", 10);
        shard.Run(CommandType.Release, Bodies.Release([tokens[4], tokens[1], tokens[3]]));
        JobId newcomer = shard.Enqueue("q", new PlainJob { Priority = 5 })[0];
        Assert.Equal([ids[2], newcomer, ids[1], ids[0]], shard.Lease("q", 10).Select(token => token.Job));
    }

    [Fact]
    public void AJobThatWasPulledAheadWaitsForItsTimeAgain()
    {
        using var shard = new Shard();
        JobId id = shard.Enqueue("q", new PlainJob { DelayMs = 1_000 })[0];
        shard.Run(CommandType.Release, Bodies.Release(shard.Lease("q", pullAheadMs: 1_000)));
        Assert.Empty(shard.Lease("q"));
        shard.Run(CommandType.Release, Bodies.Release(shard.Lease("q", pullAheadMs: 1_000)));
        shard.Now += 1_000;
        Assert.Equal(id, Assert.Single(shard.Lease("q")).Job);
    }

    [Fact]
    public void APurgeRemovesReleasedJobs()
    {
        using var shard = new Shard();
        shard.Enqueue("q", [.. Enumerable.Range(0, 20).Select(i => new PlainJob { Priority = i % 3 })]);
        shard.Run(CommandType.Release, Bodies.Release(shard.Lease("q", 10)));
        shard.Run(CommandType.Purge, Bodies.Operation("q"));
        Assert.Empty(shard.Lease("q", 100));
        Assert.Equal(0, shard.Store.JobCount);
    }
}
