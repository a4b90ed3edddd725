using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

public sealed class ConfigurationWarningTests : IDisposable
{
    private readonly SimulatedCluster _cluster = new(3, 1, seed: 94);

    public ConfigurationWarningTests()
    {
        _cluster.StartAll();
        _cluster.AwaitLeader();
    }

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void AHostNameIsReportedOnlyAfterDnsCachesHaveExpired()
    {
        Probe("node3:9090", "timed out", thenMs: 35_000);
        Probe("node3:9090", "timed out", thenMs: 30_000);
        AssertWarnings();
        Probe("node3:9090", "timed out");
        AssertWarnings("Node 3 is running, but cannot be dialed by node 1.");
        Probe("node3:9090", failure: null);
        AssertWarnings();
    }

    [Fact]
    public void ProbesOfAStoppedNodeAreNeverReported()
    {
        _cluster.Crash(_cluster[3], CrashMode.ProcessDeath);
        _cluster.AfterStep = () => AssertWarnings();
        Probe("10.0.0.3:9090", "refused");
        Probe("10.0.0.3:9090", "refused");
        _cluster.Start(_cluster[3]);
        _cluster.RunFor(5_000);
        AssertWarnings();
    }

    [Fact]
    public void ARestartedNodeLearnsTheCurrentWarnings()
    {
        Probe("10.0.0.3:9090", "refused\nby a firewall");
        Probe("10.0.0.3:9090", "refused\nby a firewall");
        _cluster.Crash(_cluster[2], CrashMode.ProcessDeath);
        _cluster.Start(_cluster[2]);
        _cluster.RunFor(6_000);
        AssertWarnings("Node 3 is running, but cannot be dialed by node 1.");
    }

    private void Probe(string address, string? failure, long thenMs = 5_000)
    {
        ((SimulatedPeer)_cluster[1].Node!.Parts.Shared.Network).Handler!.Probed(new NodeId(3), address, failure);
        _cluster.RunFor(thenMs);
    }

    private void AssertWarnings(params string[] expected) =>
        Assert.All(_cluster.Nodes.Where(node => node.IsRunning), node =>
            Assert.Equal(expected, node.Node!.Status().Warnings.Select(warning => warning.Message))
        );
}
