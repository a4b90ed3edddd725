using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.JobService;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>Workers that send their outcomes with their next lease request.</summary>
public sealed partial class NamedLimitClusterTests
{
    public static IEnumerable<object[]> Competitors =>
        from shard in new[] { 0, 1 }
        from maxJobs in new[] { 1, 10 }
        from isQueueWide in new[] { false, true }
        select new object[] { shard, maxJobs, isQueueWide };

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void AnAckSharesItsEntryWithTheLeaseThatNeedsItsPermit(int node)
    {
        SetLimit(Api, new Limit(1, null, IsClusterWide: true));
        string queue = Fill(shard: 0, 2, []);
        SetQueueLimits(queue, Api);
        CommandOutcome first = Await(Lease(queue, maxJobs: 10, waitMs: 0));
        _cluster.RunFor(100);
        CommandOutcome second = Await(FinishAndLeaseAsync(node, queue, maxJobs: 10, first));
        Assert.Equal((ResultCode.Ok, first.Index.Next), (second.Code, second.Index));
    }

    [Theory]
    [MemberData(nameof(Competitors))]
    [Trait("Category", "Long")]
    public void TwoQueuesThatShareOnePermitBothGetIt(int shard, int maxJobs, bool isQueueWide)
    {
        SetLimit(Api, new Limit(1, null, IsClusterWide: true));
        string[] limits = isQueueWide ? [] : [Api];
        string[] queues = [Fill(shard: 0, 100, limits, "a"), Fill(shard, 100, limits, "b")];
        if (isQueueWide)
            Array.ForEach(queues, queue => SetQueueLimits(queue, Api));
        Assert.All(Compete(queues, maxJobs), started => Assert.InRange(started, 20, 40));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    [Trait("Category", "Long")]
    public void TheThirdQueueOfALimitIsNotStarved(int maxJobs)
    {
        SetLimit(Api, new Limit(1, null, IsClusterWide: true));
        string[] queues = [.. "abc".Select(prefix => Fill(shard: 0, 100, [Api], $"{prefix}"))];
        Assert.All(Compete(queues, maxJobs), started => Assert.InRange(started, 15, 25));
    }

    [Fact]
    public void AWorkerThatFinishesDoesNotOvertakeThoseThatWait()
    {
        SetLimit(Api, new Limit(1, null, IsClusterWide: true));
        string queue = Fill(shard: 0, 100, []);
        SetQueueLimits(queue, Api);
        Assert.All(Compete([queue, queue, queue], maxJobs: 1), started => Assert.InRange(started, 15, 25));
    }

    /// <summary>Runs one worker for each element until 60 jobs have started, and returns how many each worker got.</summary>
    private int[] Compete(string[] queues, int maxJobs)
    {
        int[] started = new int[queues.Length];
        Task<CommandOutcome>[] calls = [.. queues.Select(queue => Lease(queue, maxJobs, waitMs: 60_000))];
        while (started.Sum() < 60)
        {
            _cluster.RunUntil(() => Array.Exists(calls, call => call.IsCompleted), "a worker gets a job");
            int worker = Array.FindIndex(calls, call => call.IsCompleted);
            CommandOutcome grant = Await(calls[worker]);
            Assert.Single(TestCommands.Grants(grant));
            started[worker]++;
            _cluster.RunFor(20);
            calls[worker] = FinishAndLeaseAsync(worker, queues[worker], maxJobs, grant);
        }

        return started;
    }

    private async Task<CommandOutcome> FinishAndLeaseAsync(int node, string queue, int maxJobs, CommandOutcome grant)
    {
        using var acks = new LeaseVerbBatch(LeaseVerb.Ack, Shards, key: null);
        foreach ((JobId job, ulong fence, _) in TestCommands.Grants(grant))
            acks.Add(Encoding.UTF8.GetBytes(new LeaseToken(job, fence).ToString()), default);
        var request = new LeaseParameters
        {
            Queues = [Encoding.UTF8.GetBytes(queue)],
            MaxJobs = maxJobs,
            MaxBytes = 1 << 20,
            WaitMs = 60_000,
            Finish = [acks],
        };
        var service = new LeaseService(_cluster.Nodes[node].Node!);
        return (await service.LeaseAsync(Caller.Anonymous, request, default).ConfigureAwait(false)).Leased;
    }
}
