using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

public sealed class StateLimitTests : IDisposable
{
    private const int PagesPerMiB = 256;

    private readonly SimulatedCluster _cluster;
    private int? _explicitMiB;

    public StateLimitTests()
    {
        _cluster = new(3, 2, seed: 41, Configure);
        _cluster.StartAll();
        AssertLimit(100);
    }

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void TheLimitFollowsTheSmallestVolume()
    {
        _cluster[1].Node!.UpdateDerivedMaxState(500);
        AssertLimit(200);
        _cluster.Crash(_cluster[1], CrashMode.ProcessDeath);
        _cluster.Start(_cluster[1]);
        AssertLimit(100);
    }

    [Fact]
    public void AMemberThatIsDownCountsUntilItIsRemoved()
    {
        RestartWithoutTheSmallest();
        AssertLimit(100);
        var remove = new ClusterChange(ClusterChangeKind.Remove, new NodeId(1));
        Node node = _cluster[2].Node!;
        foreach (ShardId shard in node.Shards)
            _cluster.Await(new ValueTask<ClusterChangeResult>(node.ChangeAsync(shard, remove)), "the removal");
        AssertLimit(200);
    }

    [Fact]
    public void AnExplicitLimitAppliesWhileAMemberIsDown()
    {
        _explicitMiB = 900;
        RestartWithoutTheSmallest();
        AssertLimit(900);
    }

    private NodeOptions Configure(NodeOptions options) =>
        _explicitMiB is { } limit
            ? options with
            {
                Settings = options.Settings with { StateHighWaterPages = limit * PagesPerMiB },
                SharedSettings = new Dictionary<string, string> { ["MaxStateMiB"] = $"{limit}" },
            }
            : options with
            {
                DerivedMaxStateMiB = 100 * options.NodeId.Value,
            };

    private void RestartWithoutTheSmallest()
    {
        foreach (ShardId shard in _cluster[1].Node!.Shards)
            _cluster.Await(_cluster[1].Node!.RequestCheckpointAsync(shard), "a checkpoint");
        _cluster.RunFor(2_000);
        foreach (SimulatedNode node in _cluster.Nodes)
            _cluster.Crash(node, CrashMode.ProcessDeath);
        _cluster.Start(_cluster[2]);
        _cluster.Start(_cluster[3]);
    }

    private void AssertLimit(long limitMiB)
    {
        _cluster.RunFor(8_000);
        foreach (Node node in _cluster.Nodes.Select(each => each.Node).OfType<Node>())
        {
            Assert.All(node.Shards, shard =>
                Assert.Equal(limitMiB * PagesPerMiB, node.StoreOf(shard).Settings.StateHighWaterPages)
            );
            Assert.Empty(node.Parts.Replica.Configuration.Warnings);
        }
    }
}
