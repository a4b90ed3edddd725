using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// The log holds all entries that no checkpoint covers yet, so a leader whose checkpoints stall must reject new work at a bound.
/// </summary>
public sealed class LogBoundTests
{
    private const int SegmentBytes = 1 << 20;
    private const int PayloadBytes = 200_000;

    [Fact]
    public void WithoutCheckpointsNewWorkIsRefusedAndWorkIsFinished()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 35, options => options with { CheckpointLogMiB = 1, WalSegmentBytes = SegmentBytes });
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        foreach (SimulatedNode node in cluster.Nodes) node.Loops!.Hold("checkpoint", ManualLoopHost.Forever);
        string payload = $"\"{new string('x', PayloadBytes)}\"";
        CommandOutcome refused = default;
        int taken = 0;
        while (refused.Kind != OutcomeKind.NotApplied)
        {
            Assert.True(taken < 100, "the log must be bounded");
            refused = cluster.Enqueue(leader, "work", payload);
            if (refused.Kind == OutcomeKind.Applied) taken++;
        }

        Assert.Equal(NotAppliedReason.Overloaded, refused.Reason);
        Assert.InRange(leader.Node!.Parts.Shared.Wal.SegmentsPinnedBy(new ShardId(0)), 12, 14);

        // New work is also rejected through another node, while existing jobs can still be leased and finished.
        SimulatedNode other = cluster.Nodes.Find(node => node != leader)!;
        Assert.Equal(NotAppliedReason.Overloaded, cluster.Enqueue(other, "work", payload).Reason);
        (JobId job, ulong fence, _) = Assert.Single(TestCommands.Grants(cluster.Await(cluster.LeaseAsync(leader, "work", 1, waitMs: 1_000), "a lease")));
        CommandOutcome acked = cluster.Await(
            leader.Node.SubmitAsync(new ShardId(0), CommandType.Ack, TestCommands.Ack(job, fence)), "an ack");
        Assert.Equal(TokenStatus.Ok, TestCommands.Status(acked));

        foreach (SimulatedNode node in cluster.Nodes) node.Loops!.Hold("checkpoint", 0);
        cluster.RunUntil(() => cluster.Enqueue(leader, "work", payload).Kind == OutcomeKind.Applied, "checkpoints resume and new work is accepted", 30_000, 100);
    }
}
