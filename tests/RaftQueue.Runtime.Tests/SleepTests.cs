using RaftQueue.Jobs;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests suspended machines, whose monotonic clocks stop while their wall clocks continue.</summary>
public sealed class SleepTests
{
    private const long EightHoursMs = 8 * 3_600_000;
    private const long DelayMs = 60_000;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Category", "Long")]
    public void ClusterTimeAdvancesAfterAllNodesWereSuspended(int nodes)
    {
        using SimulatedCluster cluster = StartCluster(nodes, out SimulatedNode leader);
        foreach (SimulatedNode node in cluster.Nodes)
            node.Sleep(EightHoursMs);
        cluster.RunFor(EightHoursMs + 1_000);
        Assert.InRange(BehindMs(cluster), 0, 100);

        // A request that arrives right after the machines resume must get the current time as its timestamp, not the time before
        // they were suspended.
        foreach (SimulatedNode node in cluster.Nodes)
            node.Sleep(EightHoursMs);
        cluster.RunFor(EightHoursMs);
        EnqueueLater(cluster, leader);
        cluster.RunFor(10_000);
        Assert.Empty(Lease(cluster, leader));
        cluster.RunFor(DelayMs);
        Assert.Single(Lease(cluster, leader));
    }

    /// <summary>
    /// A peer's response that was in flight when all machines were suspended carries a clock reading from before the suspend. The
    /// leader must ignore that reading, or a delayed job could run early.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void AClockSampleFromBeforeASuspendIsIgnored()
    {
        using SimulatedCluster cluster = StartCluster(3, out SimulatedNode leader);
        long wake = cluster.Clock.MonotonicMicroseconds + 60_000 + (EightHoursMs * 1000);
        foreach (SimulatedNode node in cluster.Nodes.Where(node => node != leader))
            cluster.Network.Clog(node.Id, leader.Id, wake);
        cluster.RunFor(60);
        foreach (SimulatedNode node in cluster.Nodes)
            node.Sleep(EightHoursMs);
        cluster.RunFor(EightHoursMs);
        EnqueueLater(cluster, leader);
        cluster.RunFor(10_000);
        Assert.Empty(Lease(cluster, leader));
    }

    [Fact]
    public void AJumpOfOneWallClockNeitherRunsJobsEarlyNorStopsTheCluster()
    {
        using SimulatedCluster cluster = StartCluster(3, out SimulatedNode leader);
        EnqueueLater(cluster, leader);
        leader.Clock.WallOffsetMs = EightHoursMs;
        Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(leader, "work", "2").Kind);
        cluster.RunFor(10_000);
        Assert.Single(Lease(cluster, leader));
        Assert.InRange(BehindMs(cluster), 0, 100);
    }

    private static SimulatedCluster StartCluster(int nodes, out SimulatedNode leader)
    {
        var cluster = new SimulatedCluster(nodes, 1, seed: 7);
        cluster.StartAll();
        leader = cluster.AwaitLeader();
        Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(leader, "other", "0").Kind);
        return cluster;
    }

    private static void EnqueueLater(SimulatedCluster cluster, SimulatedNode at) =>
        Assert.Equal(OutcomeKind.Applied, cluster.Await(cluster.EnqueueAsync(at, "work", "1", DelayMs), "an enqueue").Kind);

    private static List<(JobId Job, ulong Fence, string Payload)> Lease(SimulatedCluster cluster, SimulatedNode at) =>
        TestCommands.Grants(cluster.Await(cluster.LeaseAsync(at, "work", 10, 0), "a lease"));

    private static long BehindMs(SimulatedCluster cluster)
    {
        SimulatedNode leader = cluster.AwaitLeader();
        return leader.Clock.TrueUnixMs - leader.Node!.Parts.Replica.Shards[0].Clock.NowMs;
    }
}
