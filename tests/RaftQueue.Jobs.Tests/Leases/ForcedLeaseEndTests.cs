using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests;

/// <summary>A forced cancel and the deletion of a queue free everything that a leased job holds.</summary>
public sealed class ForcedLeaseEndTests : IDisposable
{
    private const long Hour = 3_600_000;

    private readonly Shard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void AForcedCancelFreesThePermitTheGroupAndTheKey()
    {
        _shard.Run(CommandType.PutLimit, Bodies.PutLimit("stripe", new Limit(1, null)));
        JobId held = _shard.Enqueue(
            "h",
            new PlainJob
            {
                Limits = ["stripe"],
                Group = "g",
                Key = "k",
            },
            new PlainJob { Group = "g" }
        )[0];
        _shard.Enqueue("other", new PlainJob { Limits = ["stripe"] });
        List<LeaseToken> lease = _shard.Lease("h", maxJobs: 2, Hour);

        _shard.Run(CommandType.Cancel, Bodies.ForceCancel(held));

        Assert.Equal(JobState.Cancelled, _shard.Replica.Snapshot(held)!.State);
        Assert.Single(_shard.Lease("other"));
        Assert.Single(_shard.Lease("h"));
        Assert.NotEqual(held, _shard.Enqueue("h", new PlainJob { Key = "k" })[0]);
        Assert.Contains("LeaseLost", _shard.Run(CommandType.Ack, Bodies.Ack(lease)), StringComparison.Ordinal);
        Assert.Contains("LeaseLost", _shard.Run(CommandType.Release, Bodies.Release(lease)), StringComparison.Ordinal);
    }

    [Fact]
    public void DeletingAQueueFreesThePermitAndEndsTheDependentsOfItsLeasedJob()
    {
        _shard.Run(CommandType.PutLimit, Bodies.PutLimit("stripe", new Limit(1, null)));
        JobId held = _shard.Enqueue("h", new PlainJob { Limits = ["stripe"] })[0];
        JobId dependent = _shard.Enqueue(
            "other",
            new PlainJob { DependsOn = [Bodies.DependencyOn(held)] },
            new PlainJob { Limits = ["stripe"] }
        )[0];
        List<LeaseToken> lease = _shard.Lease("h", leaseMs: Hour);

        _shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("h", force: true));

        Assert.Equal(JobState.Dead, _shard.Replica.Snapshot(dependent)!.State);
        Assert.Single(_shard.Lease("other"));
        Assert.Contains("LeaseLost", _shard.Run(CommandType.Ack, Bodies.Ack(lease)), StringComparison.Ordinal);
    }

    [Fact]
    public void DeletingAQueueLetsTheScheduleOfItsLeasedJobRunAgain()
    {
        string response = _shard.Run(
            CommandType.PutSchedule,
            Bodies.PutSchedule("s", new() { EveryMs = 1000, SkipsOverlap = true })
        );
        ulong number = ulong.Parse(
            response.Split('\n')[1].Trim().Split(' ')[2],
            System.Globalization.CultureInfo.InvariantCulture
        );
        long start = _shard.Now;
        _shard.Run(CommandType.ScheduleTimes, Bodies.ScheduleTimes("s", number, start, start + 1000, start + 2000, start + 3000));
        _shard.Advance(1000);
        Assert.Single(_shard.Lease("a", leaseMs: Hour));

        _shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("a", force: true));
        _shard.Advance(1000);

        Assert.Single(_shard.Lease("a"));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void ADeletionEndsTheRemainingLeasesBeforeItRemovesTheBacklog()
    {
        const int Leases = 2 * JobLimits.LeasesEndedByDeletion;
        _shard.Run(CommandType.PutLimit, Bodies.PutLimit("stripe", new Limit(Leases, null)));
        PlainJob[] batch = [.. Enumerable.Repeat(new PlainJob { Limits = ["stripe"] }, 1000)];
        for (int i = 0; i < 10; i++)
            _shard.Enqueue("h", batch);
        for (int i = 0; i < Leases / 1000; i++)
        {
            _shard.Lease("h", maxJobs: 1000, Hour);
            _shard.Enqueue("other", batch);
        }

        _shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("h", force: true));
        for (int i = 0; i < 4; i++)
            _shard.Advance(1);

        Assert.True(_shard.Store.HasDueWork);
        Assert.Equal(Leases, _shard.Lease("other", maxJobs: 1000).Count + _shard.Lease("other", maxJobs: 1000).Count);
    }
}
