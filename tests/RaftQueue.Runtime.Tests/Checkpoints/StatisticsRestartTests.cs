using RaftQueue.Jobs;
using RaftQueue.Jobs.Statistics;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests that a restarted node counts every job once, or reports a gap.</summary>
public sealed class StatisticsRestartTests : IDisposable
{
    private readonly SimulatedCluster _cluster = new(3, 1, seed: 84);
    private readonly SimulatedNode _node;

    /// <summary>Enqueues one job before a checkpoint, and one that a restart replays.</summary>
    public StatisticsRestartTests()
    {
        _cluster.StartAll();
        _node = _cluster.Nodes.First(node => node != _cluster.AwaitLeader());
        EnqueueAndCheckpoint();
        _cluster.Enqueue(_node, "q", "0");
    }

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void AGracefulRestartKeepsEverythingAndCountsNoReplayedEntry()
    {
        Stop();
        _cluster.Enqueue(_cluster.AwaitLeader(), "q", "0");
        Assert.Equal((3, 0), StartAndRead());
    }

    [Fact]
    public void ACrashLeavesAGapBetweenTheLastStopAndTheCheckpoint()
    {
        Stop();
        Assert.Equal((2, 0), StartAndRead());
        EnqueueAndCheckpoint();
        _cluster.Enqueue(_node, "q", "0");
        _cluster.Crash(_node, CrashMode.ProcessDeath);
        Assert.Equal((3, 1), StartAndRead());
    }

    [Fact]
    public void AFetchedCheckpointLeavesAGap()
    {
        Stop();
        for (int i = 0; i < 3; i++)
            EnqueueAndCheckpoint();
        Assert.Equal((2, 1), StartAndRead());
    }

    [Fact]
    public void ACorruptFileIsReportedAndLeavesAGap()
    {
        Stop();
        using (var file = _node.Disk.Open("/data/statistics", create: false))
            file.WriteAt(40, "corrupt"u8);
        Assert.Equal((1, 1), StartAndRead());
        Assert.Contains("statistics cannot be read", _cluster.History, StringComparison.Ordinal);
    }

    private void EnqueueAndCheckpoint()
    {
        _cluster.Enqueue(_cluster.AwaitLeader(), "q", "0");
        _cluster.Await(_cluster.AwaitLeader().Node!.RequestCheckpointAsync(default), "a checkpoint");
        _cluster.RunFor(2_000);
    }

    private void Stop()
    {
        Task stopping = _node.Node!.StopAsync(TimeSpan.FromSeconds(5));
        _cluster.RunUntil(() => stopping.IsCompleted, "the node stopped");
        (_node.Node, _node.Loops) = (null, null);
    }

    private (long Enqueued, int Gaps) StartAndRead()
    {
        _cluster.Start(_node);
        _cluster.AwaitSameState();
        StatisticsSnapshot snapshot = _node.Node!.Parts.ApplyLoops[0].Statistics.Snapshot([], [.. QueuePatterns.All], type: null);
        var total = new Tally();
        Assert.Single(snapshot.Series).AddTo(Period.Hour(snapshot.LatestMs), total);
        return (total[Measure.Enqueued], snapshot.Gaps.Count);
    }
}
