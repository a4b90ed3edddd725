using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests clusters in which some nodes act as the previous release, and the upgrade of the cluster version.</summary>
public sealed class UpgradeTests : IDisposable
{
    private const byte Old = ClusterVersions.Newest;
    private const byte New = ClusterVersions.TestOnly;

    private readonly HashSet<int> _previousRelease = [1, 2, 3];
    private SimulatedCluster _cluster = null!;
    private int _maxOpenReads = 1_000;

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(New)]
    [InlineData(Old, 1)]
    [InlineData(Old, 2)]
    [InlineData(Old, 3)]
    public void ANewClusterStartsAtTheNewestVersionThatAllMembersSupport(byte expected, params int[] previousRelease)
    {
        _previousRelease.IntersectWith(previousRelease);
        Start(shards: 3);
        AwaitVersion(expected);
    }

    /// <summary>The members have agreed to found the cluster, but lose their power before any of them leads.</summary>
    [Theory]
    [InlineData(1, New)]
    [InlineData(3, New)]
    [InlineData(3, Old, 3)]
    public void AMemberThatIsDownAtTheFirstElectionDoesNotLowerTheVersion(int shards, byte expected, params int[] previousRelease)
    {
        _previousRelease.IntersectWith(previousRelease);
        Launch(shards);
        _cluster.Nodes.ForEach(from => _cluster.Nodes.ForEach(to => LoseVotes(from, to)));
        _cluster.RunUntil(
            () => Running.All(node => node.Parts.Replica.Shards.All(shard => shard.Raft.Membership is not null)),
            "all members know the first membership"
        );
        Assert.All(Running, node => Assert.All(node.Parts.Replica.Shards, shard => Assert.Equal(0, shard.Raft.LastIndex.Value)));
        _cluster.Nodes.ForEach(node => _cluster.Crash(node, CrashMode.PowerLoss, new SplitMix64(1)));
        _cluster.Network.Heal();
        _cluster.Start(_cluster[1]);
        _cluster.Start(_cluster[2]);
        AwaitReady();
        Assert.All(Running, node => Assert.Equal(expected, node.Status().ClusterVersion));
        _cluster.Start(_cluster[3]);
        AwaitVersion(expected);

        void LoseVotes(SimulatedNode from, SimulatedNode to) =>
            _cluster.Network.Path(from.Id, to.Id).LosesKind = Consensus.MessageKind.PreVote;
    }

    [Fact]
    public void TheVersionRisesOnlyOnRequestAndOnlyWhenEveryMemberSupportsIt()
    {
        Start(shards: 3);
        for (int id = 1; id <= 2; id++)
        {
            Restart(id, New);
            Assert.All(_cluster.Nodes, via => Assert.Equal(new(ClusterChangeResult.Unsupported, New), Upgrade(via)));
        }

        Restart(3, New);
        Restart(1, Old);
        Restart(1, New);
        _cluster.RunFor(10_000);
        AwaitVersion(Old);

        Assert.Equal(new(ClusterChangeResult.Done, New), Upgrade(_cluster[2]));
        Assert.Equal(New, _cluster[2].Node!.Status().ClusterVersion);
        AwaitVersion(New);
        Assert.Equal(new(ClusterChangeResult.Done, New), Upgrade(_cluster[3]));
    }

    [Fact]
    public void AMemberThatIsDownPreventsTheUpgrade()
    {
        StartUpdated(shards: 1);
        _cluster.Crash(_cluster[3], CrashMode.ProcessDeath);
        _cluster.RunFor(2_000);
        Assert.Equal(ClusterChangeResult.Unsupported, Upgrade(_cluster[1]).Result);
        AwaitVersion(Old);
    }

    [Fact]
    public void AMemberBehindASlowLinkOnlyDelaysTheUpgrade()
    {
        (SimulatedNode leader, SimulatedNode follower, _) = StartUpdatedWithRoles();
        _cluster.Network.Path(follower.Id, leader.Id).DelayMs = 2_500;
        _cluster.RunFor(5_000);
        Assert.Equal(ClusterChangeResult.Done, Upgrade(leader).Result);
    }

    [Fact]
    public void AMemberThatHangsPreventsTheUpgrade()
    {
        (SimulatedNode leader, SimulatedNode follower, _) = StartUpdatedWithRoles();
        follower.Pause(60_000);
        _cluster.RunFor(2_500);
        Assert.True(_cluster.Network.IsConnected(leader.Id, follower.Id));
        Assert.Equal(ClusterChangeResult.Unsupported, Upgrade(leader).Result);
    }

    [Fact]
    public void AnEarlierRequestDoesNotCompleteAfterARejection()
    {
        (SimulatedNode leader, SimulatedNode follower, _) = StartUpdatedWithRoles();
        follower.Pause(60_000);
        _cluster.RunFor(1_500);
        Assert.Equal(ClusterChangeResult.InProgress, Upgrade(leader).Result);
        Assert.Equal(ClusterChangeResult.Unsupported, Upgrade(leader).Result);
        follower.Wake();
        _cluster.RunFor(5_000);
        Assert.Equal(Old, leader.Node!.Status().ClusterVersion);
    }

    [Fact]
    public void AMemberThatIsDownWhileTheClusterFormsLimitsItsVersion()
    {
        _previousRelease.IntersectWith([3]);
        Launch(shards: 1);
        _cluster.RunUntil(() => Running.All(node => node.Parts.Replica.Shards[0].Raft.Membership is not null), "the bootstrap");
        Assert.All(Running, node => Assert.Equal(LogIndex.Zero, node.Parts.Replica.Shards[0].Raft.LastIndex));
        _cluster.Crash(_cluster[3], CrashMode.ProcessDeath);
        AwaitReady();
        Assert.Equal(Old, _cluster[1].Node!.Status().ClusterVersion);
    }

    [Fact]
    public void AMemberThatWasRolledBackBehindAPartitionPreventsTheUpgrade()
    {
        (SimulatedNode leader, SimulatedNode follower, _) = StartUpdatedWithRoles();
        _cluster.Network.Isolate(follower.Id);
        _cluster.Crash(follower, CrashMode.PowerLoss, new SplitMix64(1), silently: true);
        _previousRelease.Add(follower.Id.Value);
        _cluster.Start(follower);
        Assert.NotEqual(ClusterChangeResult.Done, Upgrade(leader).Result);
        Assert.Equal(Old, leader.Node!.Status().ClusterVersion);
    }

    [Fact]
    public void AnUpgradeWhoseResponseIsLostHasAnUnknownOutcome()
    {
        (SimulatedNode leader, SimulatedNode follower, _) = StartUpdatedWithRoles();
        _cluster.Network.Cut(leader.Id, follower.Id);
        Assert.Equal(ClusterChangeResult.InProgress, Upgrade(follower).Result);
    }

    [Fact]
    public void ALateRejectionDoesNotHideThatTheResentUpgradeWasAccepted()
    {
        (SimulatedNode leader, SimulatedNode follower, SimulatedNode absent) = StartUpdatedWithRoles();
        _cluster.Crash(absent, CrashMode.ProcessDeath);
        _cluster.Network.Clog(leader.Id, follower.Id, _cluster.Clock.MonotonicMicroseconds + 200_000);
        Task<ClusterUpgrade> upgrade = ClusterUpgrade.RunAsync(follower.Node!);
        _cluster.RunFor(50);
        _cluster.Start(absent);
        Assert.Equal(ClusterChangeResult.Done, Await(upgrade).Result);
        AwaitVersion(New);
    }

    [Fact]
    public void ARejectionIsDefiniteEvenIfTheRequestWasResent()
    {
        (SimulatedNode leader, SimulatedNode follower, SimulatedNode absent) = StartUpdatedWithRoles();
        _cluster.Crash(absent, CrashMode.ProcessDeath);
        _cluster.Network.Clog(leader.Id, follower.Id, _cluster.Clock.MonotonicMicroseconds + 200_000);
        Assert.Equal(ClusterChangeResult.Unsupported, Upgrade(follower).Result);
    }

    [Fact]
    public void AnUpgradeIsConfirmedEvenIfANodeAllowsFewerReadsThanItHasShards()
    {
        _maxOpenReads = 1;
        StartUpdated(shards: 4);
        Assert.All(_cluster.Nodes, via => Assert.Equal(ClusterChangeResult.Done, Upgrade(via).Result));
    }

    [Fact]
    public void AMemberThatHasNotJoinedYetPreventsTheUpgrade()
    {
        StartUpdated(shards: 2);
        var add = new ClusterChange(ClusterChangeKind.Add, new NodeId(4)) { Peer = "node4:9090", Http = "http://node4" };
        Assert.Equal(ClusterChangeResult.Done, Await(_cluster[1].Node!.ChangeAsync(new ShardId(1), add)));
        _cluster.RunFor(1_000);
        Assert.Equal(ClusterChangeResult.Unsupported, Upgrade(_cluster[1]).Result);
    }

    [Fact]
    public void AnUpgradeThatReachedOneShardCompletesWithoutAnotherRequest()
    {
        StartUpdated(shards: 3);
        var change = new ClusterChange(ClusterChangeKind.Upgrade, NodeId.None) { ClusterVersion = New };
        Assert.Equal(ClusterChangeResult.Done, Await(_cluster[1].Node!.ChangeAsync(new ShardId(0), change)));
        _cluster.Crash(_cluster[2], CrashMode.ProcessDeath);
        AwaitVersion(New);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ThePreviousReleaseStopsOnAnUpgradedClusterAndLosesNothing(bool isWiped)
    {
        StartUpdated(shards: 1);
        Assert.Equal(ResultCode.Ok, _cluster.Enqueue(_cluster[1], "q", "1").Code);
        Assert.Equal(ClusterChangeResult.Done, Upgrade(_cluster[1]).Result);
        _cluster.RunFor(2_000);
        _cluster.Crash(_cluster[3], CrashMode.ProcessDeath);
        _previousRelease.Add(3);
        Exception? failure;
        if (isWiped)
        {
            _cluster.Wipe(_cluster[3]);
            failure = RunUntilStopped(_cluster[3]);
        }
        else
        {
            failure = Assert.Throws<NodeStartException>(() => _cluster.Start(_cluster[3])).InnerException;
        }

        Assert.Contains(
            $"the data has cluster version {New}",
            Assert.IsType<UnsupportedVersionException>(failure).Message,
            StringComparison.Ordinal
        );
        _previousRelease.Remove(3);
        _cluster.Start(_cluster[3]);
        AwaitVersion(New);
        _cluster.AwaitSameState();
        Assert.Equal(1, _cluster[3].Node!.Parts.Applies[0].Store.JobCount);
    }

    [Fact]
    public void ARestoredClusterHasTheVersionOfItsBackup()
    {
        StartUpdated(shards: 2);
        byte[] before = BackUp();
        Assert.Equal(ClusterChangeResult.Done, Upgrade(_cluster[1]).Result);
        byte[] after = BackUp();

        using var previous = new SimulatedCluster(1, 2, seed: 2, static options => options with { MaxClusterVersion = Old });
        Assert.Throws<UnsupportedVersionException>(() => previous.Restore(previous[1], after));

        _cluster.Dispose();
        _cluster = new SimulatedCluster(1, 2, seed: 3, static options => options with { MaxClusterVersion = New });
        _cluster.Restore(_cluster[1], before);
        _cluster.StartAll();
        AwaitVersion(Old);
        Assert.Equal(ClusterChangeResult.Done, Upgrade(_cluster[1]).Result);
        AwaitVersion(New);
    }

    [Fact]
    public void ACommandThatTheVersionLacksNeverReachesTheLog()
    {
        StartUpdated(shards: 1);
        foreach (SimulatedNode via in _cluster.Nodes)
        {
            Assert.Equal(OutcomeKind.NotApplied, Submit(via).Kind);
            Assert.Equal(ResultCode.Ok, _cluster.Enqueue(via, "q", "1").Code);
        }

        Assert.Equal(ClusterChangeResult.Done, Upgrade(_cluster[1]).Result);
        Assert.All(_cluster.Nodes, via => Assert.True(Submit(via) is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok }));

        CommandOutcome Submit(SimulatedNode via) =>
            _cluster.Await(via.Node!.SubmitAsync(default, CommandType.TestOnly, []), "a response");
    }

    private void Start(int shards)
    {
        Launch(shards);
        AwaitReady();
    }

    private void Launch(int shards)
    {
        _cluster = new SimulatedCluster(3, shards, seed: 540, options =>
            options with
            {
                MaxClusterVersion = _previousRelease.Contains(options.NodeId.Value) ? Old : New,
                MaxOpenReads = _maxOpenReads,
            }
        );
        _cluster.StartAll();
    }

    /// <summary>Starts a cluster with the previous release and updates every node, without raising the cluster version.</summary>
    private void StartUpdated(int shards)
    {
        Start(shards);
        for (int id = 1; id <= 3; id++)
            Restart(id, New);
    }

    private (SimulatedNode Leader, SimulatedNode Follower, SimulatedNode Other) StartUpdatedWithRoles()
    {
        StartUpdated(shards: 1);
        SimulatedNode leader = _cluster.AwaitLeader();
        List<SimulatedNode> followers = _cluster.Nodes.FindAll(node => node != leader);
        return (leader, followers[0], followers[1]);
    }

    private void Restart(int id, byte maxClusterVersion)
    {
        _cluster.Crash(_cluster[id], CrashMode.ProcessDeath);
        if (maxClusterVersion == Old)
            _previousRelease.Add(id);
        else
            _previousRelease.Remove(id);
        _cluster.Start(_cluster[id]);
        _cluster.RunFor(2_000);
        AwaitReady();
    }

    private Exception? RunUntilStopped(SimulatedNode node)
    {
        Exception? failure = null;
        _cluster.NodeFailed = (failed, exception) =>
        {
            failure = exception;
            _cluster.Crash(failed, CrashMode.ProcessDeath);
            return failed == node;
        };
        _cluster.Start(node);
        _cluster.RunUntil(() => failure is not null, "the node stops");
        return failure;
    }

    private byte[] BackUp()
    {
        using var backup = new MemoryStream();
        Assert.Equal(NotAppliedReason.None, Await(_cluster[1].Node!.WriteBackupAsync(backup, null, default)));
        return backup.ToArray();
    }

    private ClusterUpgrade Upgrade(SimulatedNode via) => Await(ClusterUpgrade.RunAsync(via.Node!));

    private T Await<T>(Task<T> task) => _cluster.Await(new ValueTask<T>(task), "a response");

    private IEnumerable<Node> Running => _cluster.Nodes.Where(node => node.IsRunning).Select(node => node.Node!);

    private void AwaitReady() => _cluster.RunUntil(() => Running.All(node => node.IsReady), "all nodes are ready");

    private void AwaitVersion(byte version) =>
        _cluster.RunUntil(
            () => Running.All(node => node.IsReady && node.Parts.Applies.All(shard => shard.Store.ClusterVersion == version)),
            $"every shard has version {version}"
        );
}
