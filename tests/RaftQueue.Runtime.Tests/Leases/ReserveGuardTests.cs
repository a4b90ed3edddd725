using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

public sealed class ReserveGuardTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void ResultsLeaveRoomInTheLogOfAFullDisk(int nodes)
    {
        using var cluster = new SimulatedCluster(nodes, 1, seed: 42);
        cluster.StartAll();
        cluster.AwaitLeader();
        for (int i = 0; i < 100; i++)
            cluster.Enqueue(cluster[1], "work", "1");
        cluster.RunFor(2_000);
        foreach (SimulatedNode node in cluster.Nodes)
            node.Disk.CapacityBytes = node.Disk.UsedBytes;

        byte[] result = Encoding.UTF8.GetBytes(new string('1', 100_000));
        CommandOutcome leased;
        while ((leased = Lease()).Kind == OutcomeKind.Applied)
        {
            (JobId job, ulong fence, _) = Assert.Single(TestCommands.Grants(leased));
            ValueTask<CommandOutcome> ack = cluster[1]
                .Node!.SubmitAsync(job.Shard, CommandType.Ack, TestCommands.Ack(job, fence, result));
            Assert.Equal(OutcomeKind.Applied, cluster.Await(ack, "an ack").Kind);
        }

        Assert.Equal(NotAppliedReason.DiskFull, leased.Reason);
        Assert.Equal(OutcomeKind.Applied, cluster.Await(cluster[1].Node!.RequestCheckpointAsync(default), "a checkpoint").Kind);
        foreach (SimulatedNode node in cluster.Nodes)
            node.Disk.CapacityBytes = null;
        cluster.RunFor(5_000);
        Assert.Single(TestCommands.Grants(Lease()));

        CommandOutcome Lease() => cluster.Await(cluster.LeaseAsync(cluster[nodes], "work", 1, waitMs: 0), "a lease");
    }
}
