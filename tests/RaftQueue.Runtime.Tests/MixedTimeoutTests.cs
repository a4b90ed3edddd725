using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests clusters whose nodes have different timeouts, as they do during a rolling change of those settings.</summary>
public sealed class MixedTimeoutTests : IDisposable
{
    private static readonly (int HeartbeatMs, int ElectionTimeoutMs) Fast = (50, 300);
    private static readonly (int HeartbeatMs, int ElectionTimeoutMs) Slow = (1_000, 6_000);

    private readonly HashSet<int> _slowNodes = [];
    private readonly SimulatedCluster _cluster;

    public MixedTimeoutTests() => _cluster = new SimulatedCluster(3, 1, seed: 34, options =>
        {
            (int heartbeatMs, int electionTimeoutMs) = _slowNodes.Contains(options.NodeId.Value) ? Slow : Fast;
            return options with { HeartbeatMs = heartbeatMs, ElectionTimeoutMs = electionTimeoutMs };
        });

    /// <summary>Each mixed cluster, given by the number of slow nodes, with each node as the leader.</summary>
    public static TheoryData<int, int> MixedClusters =>
        new()
        {
            { 1, 1 },
            { 1, 2 },
            { 1, 3 },
            { 2, 1 },
            { 2, 2 },
            { 2, 3 },
        };

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(true, 1)]
    [InlineData(true, 2)]
    [InlineData(true, 3)]
    [InlineData(false, 1)]
    [InlineData(false, 2)]
    [InlineData(false, 3)]
    [Trait("Category", "Long")]
    public void EveryStepOfARollingChangeIsStable(bool toSlow, int leader)
    {
        Start(slowNodes: toSlow ? 0 : 3, leader);
        foreach (SimulatedNode node in _cluster.Nodes)
        {
            Task stopped = node.Node!.StopAsync(TimeSpan.FromSeconds(5));
            _cluster.RunUntil(() => stopped.IsCompleted, "the node has stopped");
            _cluster.Crash(node, CrashMode.ProcessDeath);
            AssertEveryNodeServes();
            long term = Term;
            if (toSlow)
                _slowNodes.Add(node.Id.Value);
            else
                _slowNodes.Remove(node.Id.Value);
            _cluster.Start(node);
            AwaitReady();
            AssertStableFor(2 * Slow.HeartbeatMs);
            Assert.Equal(term, Term);

            MakeLeader(leader);
            AssertStableFor(2 * Slow.ElectionTimeoutMs);
            AssertEveryNodeServes();
        }
    }

    [Theory]
    [MemberData(nameof(MixedClusters))]
    public void ALeaderThatIsKilledIsReplacedImmediately(int slowNodes, int leader)
    {
        Start(slowNodes, leader);
        _cluster.Crash(_cluster[leader], CrashMode.ProcessDeath);
        _cluster.RunUntil(() => _cluster.Leader() is not null, "another node leads", Fast.ElectionTimeoutMs);
        AssertEveryNodeServes();
        AssertStableFor(2 * Slow.HeartbeatMs);
    }

    [Theory]
    [MemberData(nameof(MixedClusters))]
    public void ALeaderThatVanishesIsReplacedWithinTwiceTheLongestTimeout(int slowNodes, int leader)
    {
        Start(slowNodes, leader);
        _cluster.Crash(_cluster[leader], CrashMode.ProcessDeath, silently: true);
        _cluster.RunUntil(() => _cluster.Leader() is not null, "another node leads", 2 * Slow.ElectionTimeoutMs);
        AssertEveryNodeServes();
        AssertStableFor(2 * Slow.HeartbeatMs);
    }

    /// <summary>The followers must not stay loyal, for their own long timeout, to a leader that has stepped down.</summary>
    [Fact]
    public void NoRequestFailsAfterAFastLeaderBrieflyLosesItsSlowFollowers()
    {
        Start(slowNodes: 2, leader: 3);
        long until = _cluster.Clock.MonotonicMicroseconds + (3 * Fast.ElectionTimeoutMs * 1000);
        foreach (int follower in _slowNodes)
            _cluster.Network.Clog(new NodeId(follower), new NodeId(3), until);
        _cluster.RunUntil(() => RaftOf(_cluster[3]).Role != Role.Leader, "the leader steps down");
        AssertEveryNodeServes();
    }

    [Fact]
    public void ASlowLeaderDoesNotMistakeStalledFollowersForFullDisks()
    {
        Start(slowNodes: 1, leader: 1);
        _cluster[2].Loops!.Hold(Loop.Apply, long.MaxValue);
        _cluster[3].Loops!.Hold(Loop.Apply, long.MaxValue);
        _cluster.Enqueue(_cluster[1], "work", "1");
        _cluster.RunFor(2 * Slow.HeartbeatMs);
        Assert.True(RaftOf(_cluster[2]).IsApplyStalled && RaftOf(_cluster[3]).IsApplyStalled);
        Assert.Equal(OutcomeKind.Applied, _cluster.Enqueue(_cluster[1], "work", "2").Kind);
    }

    [Fact]
    public void AStalledSlowLeaderDoesNotStepDownForFollowersThatWouldNotCampaign()
    {
        Start(slowNodes: 1, leader: 1);
        long term = Term;
        _cluster[1].Loops!.Hold(Loop.Apply, long.MaxValue);
        _ = _cluster.EnqueueAsync(_cluster[1], "work", "1").AsTask();
        _cluster.RunFor(Slow.ElectionTimeoutMs - (3 * Fast.ElectionTimeoutMs));
        _cluster[2].Loops!.Hold(Loop.Apply, long.MaxValue);
        _cluster[3].Loops!.Hold(Loop.Apply, long.MaxValue);
        _ = _cluster.EnqueueAsync(_cluster[1], "work", "2").AsTask();
        _cluster.RunFor(6 * Fast.ElectionTimeoutMs);
        Assert.True(_cluster.Nodes.TrueForAll(node => RaftOf(node).IsApplyStalled));
        Assert.Equal((Role.Leader, term), (RaftOf(_cluster[1]).Role, Term));
    }

    [Fact]
    public void TheLeaderReturnsToItsOwnIntervalWhenTheLastFastNodeLeaves()
    {
        Start(slowNodes: 2, leader: 1);
        Assert.InRange(LongestSilenceMs(), 0, 2 * Fast.HeartbeatMs);
        _cluster.Crash(_cluster[3], CrashMode.ProcessDeath);
        Assert.InRange(LongestSilenceMs(), Slow.HeartbeatMs / 2, 2 * Slow.HeartbeatMs);

        long LongestSilenceMs()
        {
            long longest = 0;
            _cluster.AfterStep = () =>
                longest = Math.Max(
                    longest,
                    (_cluster[1].Clock.MonotonicMicroseconds / 1000) - RaftOf(_cluster[1]).DescribePeers()[0].LastHeardMs
                );
            _cluster.RunFor(2 * Slow.HeartbeatMs);
            return longest;
        }
    }

    [Fact]
    public void ADifferenceIsLoggedOncePerConnection()
    {
        List<string> lines = [];
        _cluster.Timeline.Watch = lines.Add;
        Start(slowNodes: 1, leader: 1);
        _cluster.RunFor(2 * Slow.HeartbeatMs);
        Assert.Equal(4, lines.Count(line => line.Contains("HeartbeatMs", StringComparison.Ordinal)));
        Assert.Single(lines, line =>
            line.EndsWith(
                "HeartbeatMs and ElectionTimeoutMs are 1000 and 6000 here, and 50 and 300 on node 2",
                StringComparison.Ordinal
            )
        );
    }

    private long Term => Running.Max(node => RaftOf(node).Term.Value);

    private List<SimulatedNode> Running => _cluster.Nodes.FindAll(node => node.IsRunning);

    private static RaftNode RaftOf(SimulatedNode node) => node.Node!.Parts.Replica.Shards[0].Raft;

    /// <summary>Starts the cluster. The first <paramref name="slowNodes"/> nodes have the long timeouts.</summary>
    private void Start(int slowNodes, int leader)
    {
        _slowNodes.UnionWith(Enumerable.Range(1, slowNodes));
        _cluster.StartAll();
        AwaitReady();
        MakeLeader(leader);
    }

    private void AwaitReady() => _cluster.RunUntil(() => Running.TrueForAll(node => node.Node!.IsReady), "all nodes are ready");

    private void MakeLeader(int id)
    {
        _cluster.AwaitLeader().Node!.Parts.Replica.Post(new HandOver(new ShardId(0), new NodeId(id)));
        _cluster.RunUntil(() => Running.TrueForAll(node => node.Node!.Status().Shards[0].Leader.Value == id), $"node {id} leads");
        AwaitReady();
    }

    /// <summary>Runs an idle cluster, in which every node must keep its leader and stay ready at every step.</summary>
    private void AssertStableFor(long ms)
    {
        AwaitReady();
        (NodeId Leader, long Term, bool IsReady) expected = (_cluster.AwaitLeader().Id, Term, true);
        List<SimulatedNode> running = Running;
        _cluster.AfterStep = () =>
            running.ForEach(node =>
                Assert.True(
                    expected == (RaftOf(node).Leader, RaftOf(node).Term.Value, node.Node!.IsReady),
                    "every node is ready and has the same leader and term as before"
                )
            );
        _cluster.RunFor(ms);
        _cluster.AfterStep = null;
    }

    private void AssertEveryNodeServes() =>
        Assert.All(Running, node => Assert.Equal(OutcomeKind.Applied, _cluster.Enqueue(node, "work", "1").Kind));
}
