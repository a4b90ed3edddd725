using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>What it costs to keep the order: waiting for another shard, and reserving turns.</summary>
public sealed partial class NamedLimitClusterTests
{
    [Fact]
    public void AnUnresponsiveHomeShardDelaysAQueueOnlyOnce()
    {
        SetLimit("customer:*", new Limit(5, null, IsClusterWide: true));
        for (int customer = 0; customer < 10; customer++)
            Fill(shard: 1, 1, [NameIn(0, $"customer:{customer}-")]);
        AddWorkers(Fill(shard: 1, 10, []), workers: 1, maxJobs: 1, waitMs: 0, runMs: 0);
        using var pause = new PooledBuffer();
        new PauseDeliveryCommand(Holder: 1, DurationMs: 5_000).Write(new MessagePackWriter(pause));
        Submit(new ShardId(0), CommandType.PauseDelivery, pause.WrittenSpan);
        Work(2_000);
        Assert.Equal(10, _startsMs.Count);
        _cluster.RunFor(8_000);
        Work(500);
        Assert.Equal(20, _startsMs.Count);
    }

    [Fact]
    public void AWorkerThatIsBusyWithOtherJobsDoesNotKeepAContendedPermitIdle()
    {
        SetLimit(Api, new Limit(1, null, IsClusterWide: true));
        AddWorkers(Fill(shard: 0, 100, [Api]), workers: 2, maxJobs: 1, waitMs: 20_000, runMs: 450);
        Work(100);
        Fill(shard: 1, 1, [Api]);
        AddWorkers(Fill(shard: 1, 10, []), workers: 1, maxJobs: 1, waitMs: 20_000, runMs: 20_000);
        Work(9_000);
        Assert.InRange(_workers[0].Started + _workers[1].Started, 17, 21);
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(0, 450, 6_000)]
    [InlineData(1, 450, 6_000)]
    [InlineData(0, 7_300, 20_000)]
    [InlineData(1, 7_300, 20_000)]
    public void AQueueWhoseWorkerRunsLongJobsGetsTurnsAtAnExhaustedLimit(int shard, int rivalMs, int runMs)
    {
        SetLimit(Api, new Limit(1, null, IsClusterWide: true));
        AddWorkers(Fill(shard: 0, 500, [Api], "bulk"), workers: 2, maxJobs: 1, waitMs: 20_000, rivalMs);
        Work(100);
        Fill(shard, 1, [Api]);
        AddWorkers(Fill(shard, 10, []), workers: 1, maxJobs: 1, waitMs: 20_000, runMs);
        ulong? firstSequence = null;
        bool hasStarted = false;
        for (int round = 0; round < 6 && !hasStarted; round++)
        {
            Work(runMs);
            ulong sequence = Assert.Single(_workers[2].Jobs).Job.Sequence;
            hasStarted = sequence < (firstSequence ??= sequence);
        }

        Assert.True(hasStarted);
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(0)]
    [InlineData(1)]
    public void AnOccasionalWorkerGetsTurnsWithoutLoweringARate(int shard)
    {
        SetLimit(Api, new Limit(null, new RateLimit(10, 1_000, 1), IsClusterWide: true));
        AddWorkers(Fill(shard: 0, 400, [Api], "bulk"), workers: 2, maxJobs: 1, waitMs: 20_000, runMs: 0);
        string queue = Fill(shard, 20, [Api]);
        (long beginMs, int polled) = (NowMs, 0);
        Work(3_000);
        for (int poll = 0; poll < 10; poll++)
        {
            Task<CommandOutcome> call = Lease(queue, maxJobs: 1, waitMs: 0);
            Work(3_010);
            polled += TestCommands.Grants(Await(call)).Count;
        }

        Assert.InRange(polled, 4, 10);
        Assert.InRange(1_000.0 * (_startsMs.Count + polled) / (NowMs - beginMs), 9, 10.1);
    }

    [Fact]
    public void QueuesTakeTurnsHoweverManyWorkersTheyHaveAndHoweverLongThosePoll()
    {
        SetLimit(Api, new Limit(1, null, IsClusterWide: true));
        AddWorkers(Fill(shard: 0, 30, [Api], "a"), workers: 4, maxJobs: 1, waitMs: 60_000, runMs: 700);
        AddWorkers(Fill(shard: 0, 30, [Api], "b"), workers: 1, maxJobs: 1, waitMs: 60_000, runMs: 700);
        AddWorkers(Fill(shard: 0, 30, [Api], "c"), workers: 1, maxJobs: 1, waitMs: 290, runMs: 700);
        Work((12 * 700) - 200);
        Assert.Equal([4, 4, 4], _workers.GroupBy(worker => worker.Queue).Select(queue => queue.Sum(worker => worker.Started)));
    }
}
