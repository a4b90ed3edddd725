using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// The log must keep all entries that no checkpoint covers yet, so a leader whose checkpoints stall must reject new work once the
/// log reaches a size limit.
/// </summary>
public sealed class LogBoundTests
{
    private const int SegmentBytes = 1 << 20;
    private const int PayloadBytes = 200_000;

    [Fact]
    [Trait("Category", "Long")]
    public void WithoutCheckpointsNewWorkIsRejectedButExistingWorkFinishes()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 35, options =>
            options with
            {
                CheckpointLogMiB = 1,
                WalSegmentBytes = SegmentBytes,
            }
        );
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        foreach (SimulatedNode node in cluster.Nodes)
            node.Loops!.Hold("checkpoint", ManualLoopHost.Forever);
        string payload = $"\"{new string('x', PayloadBytes)}\"";
        CommandOutcome rejected = default;
        int accepted = 0;
        while (rejected.Kind != OutcomeKind.NotApplied)
        {
            Assert.True(accepted < 100, "the log must be bounded");
            rejected = cluster.Enqueue(leader, "work", payload);
            if (rejected.Kind == OutcomeKind.Applied)
                accepted++;
        }

        Assert.Equal(NotAppliedReason.Overloaded, rejected.Reason);
        Assert.InRange(leader.Node!.Parts.Shared.Wal.SegmentsPinnedBy(new ShardId(0)), 12, 14);

        // New work is also rejected through another node, while existing jobs can still be leased and finished.
        SimulatedNode other = cluster.Nodes.Find(node => node != leader)!;
        Assert.Equal(NotAppliedReason.Overloaded, cluster.Enqueue(other, "work", payload).Reason);
        (JobId job, ulong fence, _) = Assert.Single(
            TestCommands.Grants(cluster.Await(cluster.LeaseAsync(leader, "work", 1, waitMs: 1_000), "a lease"))
        );
        CommandOutcome acked = cluster.Await(
            leader.Node.SubmitAsync(new ShardId(0), CommandType.Ack, TestCommands.Ack(job, fence)),
            "an ack"
        );
        Assert.Equal(LeaseVerbStatus.Ok, TestCommands.Status(acked));

        foreach (SimulatedNode node in cluster.Nodes)
            node.Loops!.Hold("checkpoint", 0);
        cluster.RunUntil(
            () => cluster.Enqueue(leader, "work", payload).Kind == OutcomeKind.Applied,
            "checkpoints resume and new work is accepted",
            30_000,
            100
        );
    }
}
