using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// A returning node becomes ready once it has applied everything that was committed when it reconnected, whether through the log
/// or a checkpoint.
/// </summary>
public sealed class ReadyTests
{
    private static readonly string Big = $"\"{new string('x', 60_000)}\"";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void OnlyANodeThatCanHavePeersWarnsAboutASlowElection(bool isOnlyCopy)
    {
        using var cluster = new SimulatedCluster(1, 1, 308, options => options with { IsOnlyCopy = isOnlyCopy });
        cluster.StartAll();
        cluster.Nodes[0].DelaySyncs(() => 2_500);
        cluster.RunUntil(() => cluster.Nodes[0].Node!.IsReady, "the node is ready", 60_000);
        Assert.Equal(!isOnlyCopy, cluster.History.Contains("knows no leader", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(5)] // Catches up through the log.
    [InlineData(300)] // Catches up through a peer's checkpoint.
    [Trait("Category", "Long")]
    public void AReadyNodeHasAppliedTheLeadersCommitIndex(int jobs)
    {
        var cluster = new SimulatedCluster(3, 1, 308, options => options with { CheckpointLogMiB = 1 });
        cluster.StartAll();
        Enqueue(cluster, 80); // With a checkpoint, the node has a commit index before it hears from any peer.
        cluster.AwaitSameState();
        SimulatedNode node = cluster.Nodes.Find(each => each != cluster.AwaitLeader())!;
        cluster.Crash(node, CrashMode.ProcessDeath);
        Enqueue(cluster, jobs);
        LogIndex committed = cluster.AwaitLeader().Node!.Status().Shards[0].CommitIndex;
        cluster.Start(node);
        cluster.RunUntil(() => node.Node!.IsReady, "the node is ready", 60_000, everyMs: 1);
        Assert.True(node.Node!.Status().Shards[0].AppliedIndex >= committed);
        Assert.Equal(jobs > 100, cluster.History.Contains("installed", StringComparison.Ordinal));
    }

    private static void Enqueue(SimulatedCluster cluster, int jobs)
    {
        for (int i = 0; i < jobs; i++)
        {
            cluster.Enqueue(cluster.AwaitLeader(), "work", Big);
            cluster.RunFor(40); // Checkpoints are at least a second apart.
        }
    }
}
