using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests how a full disk affects shard leadership.</summary>
public sealed class FullDiskLeaderTests
{
    private readonly SimulatedCluster _cluster = new(3, 3, seed: 32);

    [Fact]
    public void LeadershipIsNotTransferredToANodeWhoseDiskIsFull()
    {
        _cluster.StartAll();
        AwaitBalancedLeaders();
        SimulatedNode full = _cluster[2];
        Fill(full);
        _cluster.RunUntil(
            () => _cluster.Leader(1) is { } now && now != full,
            "the full node has transferred the leadership of shard 1",
            20_000
        );
        long term = TermOf(1);
        _cluster.RunFor(40_000);
        Assert.Equal(term, TermOf(1));
        Assert.NotEqual(full, _cluster.Leader(1));
        Assert.All(_cluster.Nodes, node =>
            Assert.Equal([false, true, false], node.Node!.Status().Shards[0].Members.Select(member => member.IsDiskFull))
        );

        // Once space is available, the node leads its shard again.
        full.Disk.CapacityBytes = null;
        AwaitBalancedLeaders();
    }

    [Fact]
    [Trait("Category", "Long")]
    public void AFullDiskTransfersLeadershipImmediatelyDespiteTheRebalancingBackoff()
    {
        _cluster.StartAll();
        AwaitBalancedLeaders();

        // Automatic rebalancing moves a shard back to its preferred leader and waits longer after each such move. Trigger several
        // moves to build up that backoff.
        SimulatedNode full = _cluster[2];
        for (int i = 0; i < 4; i++)
        {
            _cluster[1].Node!.Parts.Replica.Post(new HandOver(new ShardId(0), full.Id));
            _cluster.RunUntil(() => _cluster.Leader(0) == full, "node 2 leads shard 0");
            AwaitBalancedLeaders();
        }

        _cluster[1].Node!.Parts.Replica.Post(new HandOver(new ShardId(0), full.Id));
        _cluster.RunUntil(() => _cluster.Leader(0) == full, "node 2 leads shard 0 again");
        Fill(full);
        _cluster.RunUntil(
            () => _cluster.Leader(0) is { } now && now != full,
            "the full node has transferred the leadership of shard 0",
            10_000
        );
    }

    /// <summary>
    /// The leader must reject new work even though its own disk has space. Otherwise the followers would use up the disk space
    /// that they reserve for finishing jobs, and could not allocate a log segment at their next start.
    /// </summary>
    [Fact]
    public void NewWorkIsRejectedWhenBothFollowersAreFull()
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 33);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        List<SimulatedNode> full = [.. cluster.Nodes.Where(node => node != leader)];
        foreach (SimulatedNode node in full)
            node.Disk.CapacityBytes = node.Disk.UsedBytes;
        // With this payload size, filling a log segment takes several heartbeat intervals, as under a realistic load.
        string payload = new('x', 5_000);
        CommandOutcome last = default;
        for (int i = 0; i < 5_000 && last.Reason != NotAppliedReason.DiskFull; i++)
            last = cluster.Enqueue(leader, "queue", payload);
        Assert.Equal(NotAppliedReason.DiskFull, last.Reason);
        Assert.Equal((leader, false), (cluster.AwaitLeader(), leader.Node!.Parts.Shared.IsDiskFull));

        foreach (SimulatedNode node in full)
        {
            cluster.Crash(node, CrashMode.ProcessDeath);
            cluster.Start(node);
            cluster.RunFor(1_000);
        }

        cluster.AwaitSameState();
    }

    private void AwaitBalancedLeaders() =>
        _cluster.RunUntil(
            () => Enumerable.Range(0, 3).All(shard => _cluster.Leader(shard) == _cluster[shard + 1]),
            "the leaders are balanced",
            300_000,
            100
        );

    private void Fill(SimulatedNode node)
    {
        node.Disk.CapacityBytes = node.Disk.UsedBytes;
        string payload = new('x', 100_000);
        for (int i = 0; !node.Node!.Parts.Shared.IsDiskFull; i++)
        {
            Assert.True(i < 200, "the log must eventually need another segment");
            _cluster.Enqueue(_cluster.AwaitLeader(i % 3), $"queue-{i}", payload);
        }
    }

    private long TermOf(int shard) => _cluster.Nodes.Max(node => node.Node!.Parts.Replica.Shards[shard].Raft.Term.Value);
}
