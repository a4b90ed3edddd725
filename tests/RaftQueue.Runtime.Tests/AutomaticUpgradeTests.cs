using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>A cluster of version 2 or 3 rises to 4 without a request, and no further.</summary>
public sealed class AutomaticUpgradeTests : IDisposable
{
    private const int Shards = 3;
    private const int LongWaitMs = 40_000;

    private SimulatedCluster _cluster = null!;

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(2, 1)]
    [InlineData(3, 1)]
    [InlineData(2, 3)]
    [InlineData(3, 3)]
    public void TheVersionRisesWhenTheLastMemberIsUpdated(byte version, int nodes)
    {
        Start(version, nodes);
        Assert.Equal(ResultCode.Ok, _cluster.Enqueue(_cluster[1], "q", "1").Code);
        foreach (SimulatedNode node in _cluster.Nodes)
        {
            AssertStaysAt(version);
            Restart(node, ClusterVersions.TestOnly);
        }

        AwaitVersion(4);
        AssertStaysAt(4);
        _cluster.AwaitSameState();
        Assert.Equal(1, _cluster[1].Node!.Parts.Applies.Sum(shard => shard.Store.JobCount));
    }

    [Fact]
    public void AMemberThatIsDownDelaysTheRiseUntilItReturns()
    {
        Start(3);
        Restart(_cluster[3], ClusterVersions.Newest);
        _cluster.Crash(_cluster[3], CrashMode.ProcessDeath);
        Restart(_cluster[1], ClusterVersions.Newest);
        Restart(_cluster[2], ClusterVersions.Newest);
        AssertStaysAt(3);
        _cluster.Start(_cluster[3]);
        AwaitVersion(4);
    }

    [Fact]
    public void RemovingTheLastOldMemberLetsTheVersionRise()
    {
        Start(3);
        Restart(_cluster[1], ClusterVersions.Newest);
        Restart(_cluster[2], ClusterVersions.Newest);
        _cluster.Crash(_cluster[3], CrashMode.ProcessDeath);
        var remove = new ClusterChange(ClusterChangeKind.Remove, _cluster[3].Id);
        foreach (ShardId shard in _cluster[1].Node!.Shards)
        {
            AssertStaysAt(3);
            Assert.Equal(ClusterChangeResult.Done, Await(_cluster[1].Node!.ChangeAsync(shard, remove)));
        }

        AwaitVersion(4);
    }

    /// <summary>The leader still has the connection, and the handshake, of the member's updated process.</summary>
    [Fact]
    public void AMemberThatWasRolledBackBehindAPartitionPreventsTheRise()
    {
        Start(3, nodes: 5);
        foreach (SimulatedNode node in _cluster.Nodes.Take(4))
            Restart(node, ClusterVersions.Newest);
        var lead = new ClusterChange(ClusterChangeKind.Lead, _cluster[1].Id);
        Assert.Equal(ClusterChangeResult.Done, Await(_cluster[1].Node!.ChangeAsync(default, lead)));
        _cluster.Network.Isolate(_cluster[4].Id);
        _cluster.Crash(_cluster[4], CrashMode.PowerLoss, new SplitMix64(1), silently: true);
        _cluster[4].InstalledRelease = 3;
        _cluster.Start(_cluster[4]);
        Restart(_cluster[5], ClusterVersions.Newest, waits: false);
        _cluster.RunUntil(() => _cluster.Network.IsConnected(_cluster[1].Id, _cluster[5].Id), "the last member connects");
        Assert.True(_cluster.Network.IsConnected(_cluster[1].Id, _cluster[4].Id));
        _cluster.RunFor(LongWaitMs);
        _cluster.Network.Heal();
        AssertStaysAt(3);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    [InlineData(60)]
    [InlineData(120)]
    [InlineData(250)]
    public void TheNextLeaderCompletesTheRise(int crashAfterMs)
    {
        Start(2);
        Restart(_cluster[1], ClusterVersions.Newest);
        Restart(_cluster[2], ClusterVersions.Newest);
        Restart(_cluster[3], ClusterVersions.Newest, waits: false);
        _cluster.RunFor(crashAfterMs);
        SimulatedNode leader = _cluster.AwaitLeader();
        _cluster.Crash(leader, CrashMode.PowerLoss, new SplitMix64(1));
        _cluster.RunFor(2_000);
        _cluster.Start(leader);
        AwaitVersion(4);
        _cluster.AwaitSameState();
    }

    [Fact]
    public void RejectedRequestsForTheNextVersionDoNotPreventTheRise()
    {
        Start(3);
        Restart(_cluster[1], ClusterVersions.TestOnly);
        Restart(_cluster[2], ClusterVersions.TestOnly);
        Restart(_cluster[3], 4, waits: false);
        for (int request = 0; request < 5; request++)
            Assert.NotEqual(ClusterChangeResult.Done, Await(ClusterUpgrade.RunAsync(_cluster[1].Node!)).Result);
        AwaitVersion(4);
        AssertStaysAt(4);
    }

    [Fact]
    public void ARequestDuringTheRiseReachesTheNewestVersion()
    {
        Start(2, nodes: 1);
        Restart(_cluster[1], ClusterVersions.TestOnly, waits: false);
        Assert.Equal(ClusterChangeResult.Done, Await(ClusterUpgrade.RunAsync(_cluster[1].Node!)).Result);
        AwaitVersion(ClusterVersions.TestOnly);
    }

    private void Start(byte version, int nodes = 3)
    {
        _cluster = new SimulatedCluster(nodes, Shards, seed: 147);
        _cluster.Nodes.ForEach(node => node.InstalledRelease = version);
        _cluster.StartAll();
        AwaitVersion(version);
    }

    private void Restart(SimulatedNode node, byte maxClusterVersion, bool waits = true)
    {
        _cluster.Crash(node, CrashMode.ProcessDeath);
        node.InstalledRelease = maxClusterVersion;
        _cluster.Start(node);
        if (waits)
            _cluster.RunUntil(() => Running.All(process => process.IsReady), "all nodes are ready");
    }

    private T Await<T>(Task<T> task) => _cluster.Await(new ValueTask<T>(task), "a response");

    private IEnumerable<Node> Running => _cluster.Nodes.Where(node => node.IsRunning).Select(node => node.Node!);

    private IEnumerable<byte> Versions =>
        Running.SelectMany(node => node.Parts.Applies).Select(shard => shard.Store.ClusterVersion);

    private void AssertStaysAt(byte version)
    {
        _cluster.RunFor(LongWaitMs);
        Assert.Equal([version], Versions.Distinct());
    }

    private void AwaitVersion(byte version) =>
        _cluster.RunUntil(
            () => Running.All(node => node.IsReady) && Versions.All(each => each == version),
            $"every shard has version {version}"
        );
}
