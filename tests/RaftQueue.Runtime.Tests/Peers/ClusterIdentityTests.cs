using RaftQueue.Consensus;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;
using RaftQueue.Transport;

namespace RaftQueue.Runtime.Tests;

/// <summary>The simulated network also fails any run in which two nodes reject each other's handshakes.</summary>
public sealed class ClusterIdentityTests
{
    /// <summary>The first leader may lose its power or its disk before, during or after the commit of its id.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AnInterruptedFoundingEndsWithOneId(bool isWiped)
    {
        for (ulong seed = 0; seed < 20; seed++)
        {
            using var cluster = new SimulatedCluster(3, shards: 1, seed);
            cluster.StartAll();
            cluster.Nodes.ForEach(node => node.DelaySyncs(() => 2));
            SimulatedNode? first = null;
            cluster.RunUntil(() => (first = cluster.Nodes.Find(HasEntries)) is not null, "the first entry is written");
            cluster.RunFor((long)(seed * seed / 4));
            // Without a majority that holds the first entry, losing a disk would be a second failure.
            bool wipes = isWiped && cluster.Nodes.TrueForAll(HasEntries);
            Restart(cluster, first!, wipes);
            AwaitOneId(cluster);
        }

        static bool HasEntries(SimulatedNode node) => node.Node!.Parts.Replica.Shards[0].Raft.LastIndex > LogIndex.Zero;
    }

    [Fact]
    public void TheIdOutlivesEveryFoundingDisk()
    {
        using SimulatedCluster cluster = Started(out ulong id);
        foreach (SimulatedNode node in cluster.Nodes)
        {
            Restart(cluster, node, isWiped: true);
            Assert.Equal(0UL, IdOf(node));
            Assert.Equal(id, AwaitOneId(cluster));
        }
    }

    [Fact]
    public void ARestartedNodeKnowsItsIdBeforeItHasALeader()
    {
        using SimulatedCluster cluster = Started(out ulong id);
        cluster.Nodes.ForEach(node => cluster.Crash(node, CrashMode.PowerLoss, new SplitMix64(1)));
        cluster.Start(cluster[2]);
        Assert.Equal(id, IdOf(cluster[2]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ARestoreFoundsAnotherCluster(bool isFromSurvivingDisk)
    {
        using SimulatedCluster cluster = Started(out ulong id);
        cluster.Enqueue(cluster[1], "mail", "1");
        using var backup = new MemoryStream();
        if (!isFromSurvivingDisk)
            cluster.Await(new ValueTask<NotAppliedReason>(cluster[1].Node!.WriteBackupAsync(backup, null, default)), "a backup");
        cluster.Nodes.ForEach(node => cluster.Crash(node, CrashMode.ProcessDeath));
        if (isFromSurvivingDisk)
        {
            var scratch = new FakeDisk();
            scratch.CreateDirectory("/scratch");
            var offline = new OfflineBackup(cluster[1].Disk, "/data", scratch, "/scratch");
            cluster.Await(
                new ValueTask<OfflineBackupReport>(offline.WriteAsync(backup, cluster.Clock.WallUnixMs, default)),
                "a copy"
            );
        }

        foreach (SimulatedNode node in cluster.Nodes)
        {
            cluster.Wipe(node);
            Assert.Equal(1, cluster.Restore(node, backup.ToArray()));
        }

        cluster.StartAll();
        Assert.NotEqual(id, AwaitOneId(cluster));
    }

    [Fact]
    public void APeerThatReportsAnotherIdMustRepeatItsHandshake()
    {
        using SimulatedCluster cluster = Started(out _);
        ReplicaLoop replica = cluster[1].Node!.Parts.Replica;
        cluster.RunFor(5_000);
        SimulatedPeer network = cluster.Network.Find(cluster[1].Id)!;
        replica.Post(_ => Assert.True(replica.Configuration.TryReceive(cluster[3].Id, "founding id=0000000000000007\n"u8)));
        cluster.RunUntil(() => !network.Wants(cluster[3].Id), "node 1 closes the connection");
        Assert.True(network.Wants(cluster[2].Id));
        cluster.Network.Disconnect(cluster[1].Id, cluster[3].Id); // as the real network would
        cluster.RunFor(10_000);
        Assert.Equal((true, 1), (network.Wants(cluster[3].Id), replica.Peers.ReconnectionsOf(cluster[3].Id)));
    }

    [Fact]
    public void ANodeThatFoundsAClusterAloneMeetsNoPeerBeforeItHasAnId()
    {
        using var cluster = new SimulatedCluster(2, shards: 1, seed: 3, options =>
            options.NodeId.Value == 1 ? options with { Members = [options.Members[0]] } : options
        );
        cluster.StartAll();
        cluster[1].DelaySyncs(() => 500);
        cluster.RunUntil(() => cluster.Network.IsConnected(cluster[1].Id, cluster[2].Id), "the nodes connect");
        Assert.NotEqual(0UL, IdOf(cluster[1]));
    }

    /// <summary>A node that joins a cluster of one may list only that founder, which may later be wiped.</summary>
    [Fact]
    public void AnOutdatedMemberListDoesNotMakeAHealthyNodeStray()
    {
        bool isOutdated = false;
        using var cluster = new SimulatedCluster(3, shards: 1, seed: 4, options =>
            isOutdated ? options with { Members = [options.Members[0]], Join = true } : options
        );
        cluster.StartAll();
        AwaitOneId(cluster);
        isOutdated = true;
        cluster.Crash(cluster[1], CrashMode.ProcessDeath);
        Restart(cluster, cluster[2], isWiped: false);
        ReplicaLoop replica = cluster[2].Node!.Parts.Replica;
        Handshake founder = new PeerEvents(cluster[2].Node!.Parts.Shared, replica, _ => { }).OurHandshake(default);
        replica.Post(now =>
            replica.Identity.OtherClusterFound(founder with { Node = cluster[1].Id, ListsTarget = true }, now / 1000)
        );
        cluster.RunFor(10_000);
        Assert.Equal((true, 1), (cluster[2].Node!.IsReady, cluster[2].Node!.Status().OtherClusterNodes));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(nameof(OldMachinesCase.Restore))]
    [InlineData(nameof(OldMachinesCase.Move))]
    [InlineData(nameof(OldMachinesCase.MoveAndCopy))]
    [InlineData(nameof(OldMachinesCase.WipedMember))]
    public void OnlyAReallyStrayNodeStopsConfirmingJobs(string kind)
    {
        for (ulong seed = 1; seed <= 3; seed++)
        {
            RunVerdict verdict = OldMachinesRun.Check(seed, Enum.Parse<OldMachinesCase>(kind));
            Assert.False(verdict.Failed, verdict.Failed ? $"seed {seed}: {verdict.Headline}\n{verdict.Describe()}" : null);
        }
    }

    /// <summary>The sender connected while it had no id, and runs a release that notifies every connected node.</summary>
    [Fact]
    public void ARemovalNoticeFromAnotherClusterIsIgnored()
    {
        using SimulatedCluster cluster = Started(out _);
        Node node = cluster[1].Node!;
        var events = new PeerEvents(node.Parts.Shared, node.Parts.Replica, _ => { });
        var other = new NodeId(4);
        events.Connected(other, events.OurHandshake(cluster[1].Id) with { Node = other, FoundingId = 0, Blank = true });
        using var notice = new PooledBuffer();
        NodeMessageCodec.Write(notice, NodeMessageKind.Removed, 1UL << 40);
        foreach (ShardId shard in node.Shards)
            events.Received(other, FrameKind.Forward, shard, notice.WrittenSpan.ToArray());
        events.EndOfBatch();
        cluster.RunFor(1_000);
        Assert.False(node.Removed.IsCompleted);
    }

    [Fact]
    public void AStrayNodeStaysStrayWhenTheRealClusterRemovesIt()
    {
        using var cluster = new SimulatedCluster(1, shards: 1, seed: 4);
        cluster.StartAll();
        AwaitOneId(cluster);
        NodeParts parts = cluster[1].Node!.Parts;
        Handshake own = new PeerEvents(parts.Shared, parts.Replica, _ => { }).OurHandshake(default);
        foreach (bool isListed in (bool[])[true, false])
        {
            Handshake real = own with { Node = new NodeId(2), ListsTarget = isListed };
            parts.Replica.Post(now => parts.Replica.Identity.OtherClusterFound(real, now / 1000));
            cluster.RunFor(5_000);
            Assert.True(cluster[1].Node!.IsStray);
        }
    }

    [Fact]
    public void AStrayNodeStaysStrayAcrossRestartsUntilItsWitnessMatches()
    {
        using var cluster = new SimulatedCluster(1, shards: 1, seed: 4);
        cluster.StartAll();
        AwaitOneId(cluster);
        NodeParts parts = cluster[1].Node!.Parts;
        Handshake own = new PeerEvents(parts.Shared, parts.Replica, _ => { }).OurHandshake(default);
        Handshake real = own with { Node = new NodeId(2), ListsTarget = true };
        parts.Replica.Post(now => parts.Replica.Identity.OtherClusterFound(real, now / 1000));
        cluster.RunFor(5_000);
        foreach (int restart in (int[])[1, 2])
        {
            Restart(cluster, cluster[1], isWiped: false);
            Assert.True(cluster[1].Node!.IsStray, $"at restart {restart}");
            cluster.RunFor(40_000);
            Assert.Equal(NotAppliedReason.Stray, cluster.Enqueue(cluster[1], "mail", "1").Reason);
            Assert.Equal(1, cluster[1].Node!.Status().OtherClusterNodes);
        }

        ReplicaLoop replica = cluster[1].Node!.Parts.Replica;
        replica.Post(_ => replica.Identity.Connected(real.Node));
        cluster.RunFor(5_000);
        Restart(cluster, cluster[1], isWiped: false);
        Assert.False(cluster[1].Node!.IsStray);
        AwaitOneId(cluster);
    }

    /// <summary>A leader of release 1.1 has no id, so its connection is accepted.</summary>
    [Fact]
    public void AnOnlyVoterIgnoresTheLeaderOfAnotherCluster()
    {
        using var cluster = new SimulatedCluster(1, shards: 1, seed: 4);
        cluster.StartAll();
        AwaitOneId(cluster);
        NodeParts parts = cluster[1].Node!.Parts;
        var events = new PeerEvents(parts.Shared, parts.Replica, _ => { });
        var other = new NodeId(2);
        events.Connected(other, events.OurHandshake(cluster[1].Id) with { Node = other, FoundingId = 0 });
        using var frame = new PooledBuffer();
        MessageCodec.Encode(
            [
                new Message
                {
                    Kind = MessageKind.Heartbeat,
                    From = other,
                    To = cluster[1].Id,
                    Term = new(9),
                },
            ],
            frame
        );
        events.Received(other, FrameKind.Raft, default, frame.WrittenSpan.ToArray());
        events.EndOfBatch();
        cluster.RunFor(1_000);
        Assert.Equal(new Term(1), parts.Replica.Shards[0].Raft.Term);
    }

    private static ulong IdOf(SimulatedNode node) => node.Node!.Parts.Replica.Identity.FoundingId;

    private static SimulatedCluster Started(out ulong id)
    {
        var cluster = new SimulatedCluster(3, shards: 2, seed: 5);
        cluster.StartAll();
        id = AwaitOneId(cluster);
        return cluster;
    }

    private static void Restart(SimulatedCluster cluster, SimulatedNode node, bool isWiped)
    {
        cluster.Crash(node, CrashMode.PowerLoss, new SplitMix64(1));
        if (isWiped)
            cluster.Wipe(node);
        cluster.Start(node);
    }

    private static ulong AwaitOneId(SimulatedCluster cluster)
    {
        cluster.RunUntil(() => cluster.Nodes.TrueForAll(node => IdOf(node) != 0 && node.Node!.IsReady), "all nodes have an id");
        cluster.RunFor(5_000);
        Assert.All(cluster.Nodes, node => Assert.Empty(node.Node!.Status().Warnings));
        return Assert.Single(cluster.Nodes.Select(IdOf).Distinct());
    }
}
