using RaftQueue.Jobs;
using RaftQueue.Jobs.Statistics;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests nodes with several apply loops. Simulated node n has n cores.</summary>
public sealed class ParallelApplyTests : IDisposable
{
    private static readonly string[] QueueOfShard = ["billing", "north", "mail", "east"];
    private readonly SimulatedCluster _cluster = new(3, 4, seed: 50);

    public ParallelApplyTests()
    {
        _cluster.StartAll();
        foreach (string queue in QueueOfShard)
            _cluster.Enqueue(_cluster.AwaitLeader(), queue, "0");
        _cluster.AwaitSameState();
    }

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void AStuckLoopIsDetectedWhileAnotherKeepsApplying()
    {
        NodeParts parts = _cluster[2].Node!.Parts;
        Assert.Equal(["apply", "apply-1"], parts.ApplyLoops.Select(loop => loop.Name));
        _cluster[2].Loops!.Hold("apply-1", long.MaxValue);
        _cluster.RunFor(200);
        long stuckSince = parts.Replica.ApplyStuckSinceMicroseconds;
        _cluster.Enqueue(_cluster[2], "mail", "0");
        _cluster.RunFor(200);
        Assert.Equal(2, parts.Applies[2].Store.BacklogOf("mail"u8.ToArray()));
        Assert.NotEqual(0, stuckSince);
        Assert.Equal(stuckSince, parts.Replica.ApplyStuckSinceMicroseconds);
    }

    [Fact]
    public void TheStatisticsOfAllLoopsSurviveARestart()
    {
        SimulatedNode node = _cluster[3];
        Task stopping = node.Node!.StopAsync(TimeSpan.FromSeconds(5));
        _cluster.RunUntil(() => stopping.IsCompleted, "the node stopped");
        (node.Node, node.Loops) = (null, null);
        _cluster.Start(node);
        _cluster.AwaitSameState();
        var all = new StatisticsSnapshot([], [], 0);
        Task reading = node.Node!.ReadStatisticsAsync(node.Node.Shards, (part, _) =>
            all = all.Concat(part.Snapshot([], [.. QueuePatterns.All], type: null))
        );
        _cluster.RunUntil(() => reading.IsCompleted, "the statistics are read");
        var total = new Tally();
        foreach (SeriesSnapshot series in all.Series)
            series.AddTo(Period.Hour(all.LatestMs), total);
        Assert.Equal((4, 4L, 0), (all.Series.Count, total[Measure.Enqueued], all.Gaps.Count));
    }
}
