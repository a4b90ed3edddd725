using RaftQueue.Primitives;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// The apply loop must keep applying log entries between reads, regardless of how many concurrent reads clients send.
/// </summary>
public sealed class ManyReadsTests
{
    [Fact]
    public void SlowInputsTakeTurnsWithEntries()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 412);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        ApplyLoop apply = leader.Node!.Parts.ApplyLoops[0];
        var turns = new HashSet<long>();
        var order = new List<int>();
        for (int i = 0; i < 40; i++)
        {
            int number = i;
            leader
                .Node.Parts.ApplyLoops[0]
                .Post(() =>
                {
                    turns.Add(apply.BusySinceMicroseconds);
                    order.Add(number);
                    cluster.Clock.AdvanceTo(cluster.Clock.MonotonicMicroseconds + 3_000);
                });
        }

        cluster.RunUntil(() => order.Count == 40, "all are done");
        Assert.InRange(turns.Count, 15, 40);
        Assert.Equal(Enumerable.Range(0, 40), order);
    }

    /// <summary>The iteration that finishes a batch consumes the wakeup of an input that arrived in the meantime.</summary>
    [Fact]
    public void AnInputThatArrivesDuringASlowBatchRunsWithoutAnotherWakeup()
    {
        using var cluster = new SimulatedCluster(1, 1, seed: 413);
        cluster.StartAll();
        NodeShared node = cluster.AwaitLeader().Node!.Parts.Shared;
        var loop = new ApplyLoop(node, 0, new(shards: 1));
        var order = new List<string>();
        loop.Post(() => cluster.Clock.AdvanceMs(10));
        loop.Post(() => order.Add("remaining"));
        Assert.Equal(0, loop.RunOnce());
        loop.Post(() => order.Add("late"));
        long due;
        do due = loop.RunOnce();
        while (due != ILoopBody.Never);
        Assert.Equal(["remaining", "late"], order);
    }

    /// <summary>
    /// Hundreds of concurrent long listings must neither block applying entries nor make the loop appear stuck.
    /// </summary>
    [Fact]
    public void SlowReadsTakeTurnsWithEntries()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 411);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        cluster.Enqueue(leader, "work", "1");
        ApplyLoop apply = leader.Node!.Parts.ApplyLoops[0];
        var turns = new HashSet<long>();
        List<Task<ReadOutcome>> reads =
        [
            .. Enumerable
                .Range(0, 40)
                .Select(_ =>
                    leader
                        .Node.ReadAsync(new ShardId(0), ReadConsistency.Linearizable, 0, (_, _, _) =>
                        {
                            turns.Add(apply.BusySinceMicroseconds);
                            cluster.Clock.AdvanceTo(cluster.Clock.MonotonicMicroseconds + 3_000);
                            return true;
                        })
                        .AsTask()
                ),
        ];
        cluster.RunUntil(() => reads.TrueForAll(read => read.IsCompleted), "all reads complete");
        Assert.InRange(turns.Count, 15, 40);
    }
}
