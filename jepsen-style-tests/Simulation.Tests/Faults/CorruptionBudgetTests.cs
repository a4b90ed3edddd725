using RaftQueue.TestKit;

namespace RaftQueue.Simulation.Tests;

public sealed class CorruptionBudgetTests
{
    [Fact]
    public void OnlyOneOfThreeNodesMayBeCorruptedUntilItIsRepaired()
    {
        using SimulatedCluster cluster = Settled(out CorruptionBudget budget);
        Assert.Null(budget.Rejects(cluster[1]));
        budget.RecordCorruption(cluster[1], CorruptedParts.Log);
        Assert.NotNull(budget.Rejects(cluster[2]));
        Assert.False(budget.IsIntact(cluster[1]));

        budget.Observe();
        Assert.False(budget.IsIntact(cluster[1]));
        Restart(cluster, cluster[1], budget);
        Assert.True(budget.IsIntact(cluster[1]));
        Assert.Null(budget.Rejects(cluster[2]));
    }

    [Fact]
    public void CorruptionThatAStartDoesNotDetectRemainsUntilTheDiskIsReplaced()
    {
        using SimulatedCluster cluster = Settled(out CorruptionBudget budget);
        cluster[1].Disk.Open("/data/shard-0/checkpoint", create: false).SetLength(1 << 20);
        cluster[1].Disk.FlipBit("/data/shard-0/checkpoint", (1 << 20) - 1, 0);
        budget.RecordCorruption(cluster[1], CorruptedParts.Checkpoints);
        Restart(cluster, cluster[1], budget);
        Assert.False(budget.IsIntact(cluster[1]));
        Assert.NotNull(budget.Rejects(cluster[2]));

        cluster.Crash(cluster[1], CrashMode.PowerLoss);
        cluster.Wipe(cluster[1]);
        budget.Wiped(cluster[1]);
        cluster.Start(cluster[1]);
        cluster.RunUntil(() => budget.Rejects(cluster[2]) is null, "the new disk has the complete state");
        Assert.True(budget.IsIntact(cluster[1]));
    }

    [Fact]
    public void NoNodeIsCorruptedWhileAnotherIsDownOrLagging()
    {
        using SimulatedCluster cluster = Settled(out CorruptionBudget budget);
        SimulatedNode follower = cluster.Nodes.Find(node => node != cluster.Leader())!;
        SimulatedNode other = cluster.Nodes.Find(node => node != cluster.Leader() && node != follower)!;
        cluster.Crash(follower, CrashMode.ProcessDeath);
        Assert.NotNull(budget.Rejects(other));

        // Next, a follower is isolated and misses a committed entry. Until it catches up, the simulator must refuse to corrupt
        // another node's disk.
        cluster.Start(follower);
        cluster.AwaitSameState();
        cluster.Network.Isolate(follower.Id);
        SimulatedNode leader = cluster.AwaitLeader();
        cluster.Enqueue(leader, "work", "only two have it");
        budget.Observe();
        cluster.Network.Heal();
        Assert.NotNull(budget.Rejects(other));
        cluster.AwaitSameState();
        Assert.Null(budget.Rejects(other));
    }

    private static SimulatedCluster Settled(out CorruptionBudget budget)
    {
        var cluster = new SimulatedCluster(3, 1, seed: 61);
        budget = new CorruptionBudget(cluster, shards: 1);
        cluster.StartAll();
        for (int i = 0; i < 5; i++)
            cluster.Enqueue(cluster.AwaitLeader(), "work", $"{i}");
        cluster.AwaitSameState();
        return cluster;
    }

    private static void Restart(SimulatedCluster cluster, SimulatedNode node, CorruptionBudget budget)
    {
        budget.Observe();
        cluster.Crash(node, CrashMode.ProcessDeath);
        cluster.Start(node);
        cluster.AwaitLeader();
        cluster.AwaitSameState();
        cluster.RunFor(500);
        budget.Observe();
    }
}
