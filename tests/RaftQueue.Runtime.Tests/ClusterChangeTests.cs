using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests operators' leadership and membership changes, which can be requested at any node.</summary>
public sealed class ClusterChangeTests
{
    [Fact]
    public void ANodeIsMadeLeaderThroughAnyNode()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 71);
        cluster.StartAll();
        cluster.AwaitLeader();
        for (int i = 0; i < 9; i++)
        {
            SimulatedNode to = cluster.Nodes[i % 3];
            Assert.Equal(ClusterChangeResult.Done, Change(cluster, cluster.Nodes[i / 3], ClusterChangeKind.Lead, to.Id));
            Assert.Equal(to, cluster.Leader());
        }
    }

    /// <summary>
    /// After an operator moves a shard's leadership, automatic rebalancing must not move it back a few seconds later.
    /// </summary>
    [Fact]
    public void LeadersStayWhereTheyWereMoved()
    {
        var cluster = new SimulatedCluster(3, 3, seed: 72);
        cluster.StartAll();
        for (int shard = 0; shard < 3; shard++)
            cluster.AwaitLeader(shard);
        for (int shard = 0; shard < 3; shard++)
            Assert.Equal(ClusterChangeResult.Done, Change(cluster, cluster[1], ClusterChangeKind.Lead, new NodeId(2), shard));
        cluster.RunFor(20_000);
        for (int shard = 0; shard < 3; shard++)
            Assert.Equal(cluster[2], cluster.Leader(shard));
    }

    [Theory]
    [InlineData(4_000, 0)]
    [InlineData(0, 1_000)]
    [Trait("Category", "Long")]
    public void AFollowerIsRemovedFromASlowCluster(long syncMs, long linkMs)
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 70);
        cluster.StartAll();
        cluster.AwaitLeader();
        foreach (SimulatedNode node in cluster.Nodes)
        {
            node.DelaySyncs(() => syncMs);
            foreach (SimulatedNode other in cluster.Nodes)
                cluster.Network.Path(node.Id, other.Id).DelayMs = linkMs;
        }

        cluster.RunFor(120_000);
        SimulatedNode leader = cluster.AwaitLeader();
        var remove = new ClusterChange(ClusterChangeKind.Remove, cluster.Nodes.Find(node => node != leader)!.Id);
        var removed = new ValueTask<ClusterChangeResult>(leader.Node!.ChangeAsync(default, remove));
        Assert.Equal(ClusterChangeResult.Done, cluster.Await(removed, "the removal", 120_000));
    }

    [Fact]
    public void ANodeThatIsDownIsNotMadeLeader()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 73);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode down = cluster.Nodes.Find(node => node != leader)!;
        cluster.Crash(down, CrashMode.ProcessDeath);
        cluster.RunFor(1_000);
        SimulatedNode via = cluster.Nodes.Find(node => node != leader && node != down)!;
        Assert.Equal(ClusterChangeResult.CannotLead, Change(cluster, via, ClusterChangeKind.Lead, down.Id));
        Assert.Equal(ClusterChangeResult.NotAMember, Change(cluster, via, ClusterChangeKind.Lead, new NodeId(7)));
        Assert.Equal(leader, cluster.Leader());
    }

    /// <summary>
    /// A node that is added to the cluster must become a voter of every shard, whether it is started before or after it is added.
    /// </summary>
    [Theory]
    [InlineData(1, true)]
    [InlineData(1, false)]
    [InlineData(3, false)]
    public void ANewNodeBecomesAVoterOfEveryShard(int shards, bool isStartedFirst)
    {
        SimulatedCluster cluster = StartThreeOfFour(shards);
        if (isStartedFirst)
            cluster.Start(cluster[4]);
        cluster.RunFor(2_000);
        for (int shard = 0; shard < shards; shard++)
            Assert.Equal(ClusterChangeResult.Done, Add(cluster, cluster[(shard % 3) + 1], 4, shard));
        if (!isStartedFirst)
            cluster.Start(cluster[4]);
        AwaitVoters(cluster, cluster[4], [1, 2, 3, 4]);
        Assert.Equal(ClusterChangeResult.Done, Add(cluster, cluster[4], 4));
        Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(cluster[4], "work", "new").Kind);
        for (int shard = 0; shard < shards; shard++)
            cluster.AwaitSameState(shard);
        Assert.Equal("http://new4", cluster[1].Node!.Status().Shards[0].Members.Single(member => member.Id.Value == 4).Http);
    }

    /// <summary>
    /// A machine is lost permanently and is replaced by a node with a different id, without restarting the other nodes.
    /// </summary>
    [Fact]
    public void ADeadNodeIsReplaced()
    {
        SimulatedCluster cluster = StartThreeOfFour(1);
        Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(cluster[1], "work", "old").Kind);
        cluster.Crash(cluster[2], CrashMode.ProcessDeath);
        cluster.Start(cluster[4]);
        Assert.Equal(ClusterChangeResult.Done, Add(cluster, cluster[1], 4));
        AwaitVoters(cluster, cluster[1], [1, 2, 3, 4]);
        Assert.Equal(ClusterChangeResult.Done, Change(cluster, cluster[4], ClusterChangeKind.Remove, new NodeId(2)));
        Assert.Equal(ClusterChangeResult.NotAMember, Change(cluster, cluster[1], ClusterChangeKind.Remove, new NodeId(2)));
        AwaitVoters(cluster, cluster[4], [1, 3, 4]);
        cluster.Crash(cluster[1], CrashMode.ProcessDeath);
        Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(cluster[4], "work", "new").Kind);

        // If the old machine is started again, it is notified of its removal.
        cluster.Start(cluster[2]);
        cluster.RunUntil(() => cluster[2].Node!.Removed.IsCompleted, "the old node knows that it was removed");
        Assert.False(cluster[3].Node!.RemovalBegan.IsCompleted || cluster[4].Node!.RemovalBegan.IsCompleted);
    }

    /// <summary>A removed node stays in the other nodes' Members setting, so they keep dialing it.</summary>
    [Fact]
    public void OnlyMembersAreReportedAsUnreachable()
    {
        SimulatedCluster cluster = StartThreeOfFour(1);
        cluster.Crash(cluster[2], CrashMode.ProcessDeath);
        Assert.Equal(ClusterChangeResult.Done, Change(cluster, cluster[1], ClusterChangeKind.Remove, new NodeId(2)));
        List<string> lines = [];
        cluster.Timeline.Watch = lines.Add;
        NodeParts parts = cluster[1].Node!.Parts;
        var events = new PeerEvents(parts.Shared, parts.Replica, static exception => Assert.Fail($"{exception}"));
        for (int round = 0; round < 2; round++)
        {
            cluster.RunFor(6_000);
            events.DialFailed(new NodeId(2), "b:1", "refused");
            events.DialFailed(new NodeId(3), "c:1", "refused");
        }

        string warning = Assert.Single(lines, line => line.Contains("cannot reach", StringComparison.Ordinal));
        Assert.Contains("node 3", warning, StringComparison.Ordinal);
    }

    /// <summary>
    /// A removed node must not rejoin with its old data, because that directory could belong to another cluster with the same
    /// name.
    /// </summary>
    [Fact]
    public void ARemovedNodeIsAddedAgainWithAnEmptyDirectoryOnly()
    {
        SimulatedCluster cluster = StartThreeOfFour(1);
        cluster.Crash(cluster[2], CrashMode.ProcessDeath);
        Assert.Equal(ClusterChangeResult.Done, Change(cluster, cluster[1], ClusterChangeKind.Remove, new NodeId(2)));
        Assert.Equal(ClusterChangeResult.Done, Add(cluster, cluster[1], 2));
        cluster.Start(cluster[2]);
        cluster.RunUntil(() => cluster[2].Node!.Removed.IsCompleted, "the old node knows that it was removed");
        cluster.Crash(cluster[2], CrashMode.ProcessDeath);
        cluster.Wipe(cluster[2]);
        cluster.Start(cluster[2]);
        AwaitVoters(cluster, cluster[2], [1, 2, 3]);
        cluster.AwaitSameState();
    }

    /// <summary>
    /// A node is down while a new member joins and becomes the leader. When the node returns, the other members that it knows are
    /// down. It must follow the new leader although its own membership does not list that leader.
    /// </summary>
    [Fact]
    public void ANodeThatWasDownFollowsAnUnknownNewLeader()
    {
        SimulatedCluster cluster = StartThreeOfFour(1);
        cluster.Crash(cluster[3], CrashMode.ProcessDeath);
        cluster.Start(cluster[4]);
        Assert.Equal(ClusterChangeResult.Done, Add(cluster, cluster[1], 4));
        AwaitVoters(cluster, cluster[1], [1, 2, 3, 4]);
        Assert.Equal(ClusterChangeResult.Done, Change(cluster, cluster[1], ClusterChangeKind.Remove, new NodeId(2)));
        cluster.Crash(cluster[1], CrashMode.ProcessDeath);
        cluster.Crash(cluster[2], CrashMode.ProcessDeath);
        cluster.Start(cluster[3]);
        Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(cluster[3], "work", "1").Kind);
    }

    /// <summary>
    /// A node that is removed from the cluster must respond to its in-flight requests before it signals that it can exit. This
    /// applies to both a follower and the leader.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ARemovedNodeFinishesItsRequestsFirst(bool leads)
    {
        SimulatedCluster cluster = StartThreeOfFour(1);
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode gone = leads ? leader : cluster.Nodes.Find(node => node != leader)!;
        Task<ClusterChangeResult> removal = gone.Node!.ChangeAsync(
            new ShardId(0),
            new ClusterChange(ClusterChangeKind.Remove, gone.Id)
        );
        var calls = new List<Task<CommandOutcome>> { cluster.LeaseAsync(gone, "empty", 1, waitMs: 60_000).AsTask() };
        for (int i = 0; !gone.Node.RemovalBegan.IsCompleted; i++)
        {
            calls.Add(cluster.EnqueueAsync(gone, "work", $"{i}").AsTask());
            cluster.RunFor(5);
        }

        gone.Node.EndWaits();
        cluster.RunUntil(() => gone.Node.Removed.IsCompleted, "the node knows that it was removed");
        Assert.DoesNotContain(calls, call => !call.IsCompleted);
        Assert.Equal(
            ClusterChangeResult.Done,
            cluster.Await(new ValueTask<ClusterChangeResult>(removal), "the response to the removal")
        );
        Assert.All(calls, call => Assert.Equal(OutcomeKind.Applied, call.Result.Kind));
        Assert.DoesNotContain(cluster.Nodes, node => node != gone && node.Node?.RemovalBegan.IsCompleted == true);
    }

    [Fact]
    public void ARemovalThatLeavesNoMajorityIsRejected()
    {
        SimulatedCluster cluster = StartThreeOfFour(1);
        cluster.Crash(cluster[2], CrashMode.ProcessDeath);
        Assert.Equal(ClusterChangeResult.NoMajority, Change(cluster, cluster[1], ClusterChangeKind.Remove, new NodeId(3)));
        Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(cluster[1], "work", "1").Kind);
        Assert.Equal(ClusterChangeResult.Done, Change(cluster, cluster[1], ClusterChangeKind.Remove, new NodeId(2)));
    }

    /// <summary>
    /// A voter with a full disk still responds but cannot store entries, so a removal must not rely on it for the majority.
    /// </summary>
    [Fact]
    public void AVoterWithAFullDiskDoesNotCountTowardTheMajority()
    {
        SimulatedCluster cluster = StartThreeOfFour(1);
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode[] others = [.. cluster.Nodes.Take(3).Where(node => node != leader)];
        others[0].Disk.CapacityBytes = others[0].Disk.UsedBytes;
        string payload = new('x', 50_000);
        while (!others[0].Node!.Status().IsDiskFull)
            Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(leader, "work", payload).Kind);
        cluster.RunFor(1_000);
        Assert.Equal(ClusterChangeResult.NoMajority, Change(cluster, leader, ClusterChangeKind.Remove, others[1].Id));
        others[0].Disk.CapacityBytes = null;
        cluster.RunFor(5_000);
        Assert.Equal(ClusterChangeResult.Done, Change(cluster, leader, ClusterChangeKind.Remove, others[1].Id));
    }

    /// <summary>Creates a cluster with three running nodes and a fourth, stopped node that is configured to join them.</summary>
    private static SimulatedCluster StartThreeOfFour(int shards)
    {
        var cluster = new SimulatedCluster(4, shards, seed: 74, options =>
            options.NodeId.Value == 4
                ? options with
                {
                    Members = [.. options.Members.Take(3)],
                    Join = true,
                    HttpAdvertised = "",
                }
                : options with
                {
                    Members = [.. options.Members.Take(3)],
                }
        );
        foreach (SimulatedNode node in cluster.Nodes.Take(3))
            cluster.Start(node);
        for (int shard = 0; shard < shards; shard++)
            cluster.AwaitLeader(shard);
        return cluster;
    }

    private static void AwaitVoters(SimulatedCluster cluster, SimulatedNode seenBy, int[] voters) =>
        cluster.RunUntil(
            () =>
                seenBy
                    .Node!.Status()
                    .Shards.All(shard =>
                        shard.Members.Where(member => member.IsVoter).Select(member => member.Id.Value).SequenceEqual(voters)
                    ),
            $"{string.Join(", ", voters)} are the voters"
        );

    private static ClusterChangeResult Add(SimulatedCluster cluster, SimulatedNode via, int id, int shard = 0) =>
        RequestChange(
            cluster,
            via,
            new ClusterChange(ClusterChangeKind.Add, new NodeId(id)) { Peer = $"new{id}:9090", Http = $"http://new{id}" },
            shard
        );

    private static ClusterChangeResult Change(
        SimulatedCluster cluster,
        SimulatedNode via,
        ClusterChangeKind kind,
        NodeId node,
        int shard = 0
    ) => RequestChange(cluster, via, new ClusterChange(kind, node), shard);

    private static ClusterChangeResult RequestChange(
        SimulatedCluster cluster,
        SimulatedNode via,
        ClusterChange change,
        int shard
    ) =>
        cluster.Await(
            new ValueTask<ClusterChangeResult>(via.Node!.ChangeAsync(new ShardId((ushort)shard), change)),
            "a response"
        );
}
