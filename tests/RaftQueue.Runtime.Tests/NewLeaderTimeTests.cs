using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests which cluster time a new leader starts with if one of three clocks is slow.</summary>
public sealed class NewLeaderTimeTests
{
    private const long SlowMs = -60_000;
    private const long SampleLifeMs = 10_000;

    private readonly SimulatedCluster _cluster = new(3, 1, seed: 31);
    private readonly SimulatedNode _slow;
    private readonly SimulatedNode _next;
    private readonly SimulatedNode _third;

    public NewLeaderTimeTests()
    {
        _cluster.StartAll();
        _slow = _cluster.AwaitLeader();
        _next = _cluster.Nodes.First(node => node != _slow);
        _third = _cluster.Nodes.Last(node => node != _slow);
        Assert.Equal(OutcomeKind.Applied, _cluster.Enqueue(_slow, "work", "1").Kind);
        _slow.Clock.WallOffsetMs = SlowMs;

        // Wait until the clock readings that the followers have from each other are stale, and so is the newest entry's
        // timestamp.
        _cluster.RunFor(2 * SampleLifeMs);
    }

    [Fact]
    public void ASlightlyLateVoteStillCounts()
    {
        _cluster.Network.Clog(_third.Id, _next.Id, _cluster.Clock.MonotonicMicroseconds + 5_000);
        HandOver();
        Assert.InRange(BehindMs(), 0, 100);
    }

    [Fact]
    public void AConnectedButSilentVoterIsAwaitedOnlyBriefly()
    {
        _cluster.Network.Cut(_third.Id, _next.Id);
        long before = _cluster.Clock.MonotonicMicroseconds;
        HandOver();
        Assert.Equal(OutcomeKind.Applied, _cluster.Enqueue(_next, "work", "2").Kind);
        Assert.InRange((_cluster.Clock.MonotonicMicroseconds - before) / 1000, 20, 40);

        // The new leader's time stays behind: it knows only its own slow clock and one other, so it cannot determine which is
        // correct.
        Assert.InRange(BehindMs(), SampleLifeMs, -SlowMs);
    }

    [Fact]
    public void ThereIsNoWaitOnceAllVotersHaveResponded()
    {
        long before = _cluster.Clock.MonotonicMicroseconds;
        HandOver();
        Assert.Equal(OutcomeKind.Applied, _cluster.Enqueue(_next, "work", "2").Kind);
        Assert.InRange((_cluster.Clock.MonotonicMicroseconds - before) / 1000, 0, 10);
        Assert.InRange(BehindMs(), 0, 100);
    }

    /// <summary>
    /// The leader must correct its clock before the first entry of its term, because a later correction would make the time jump
    /// between two entries of that term.
    /// </summary>
    [Fact]
    public void ADelayedFirstEntryStartsWithTheCorrectedTime()
    {
        _cluster.Network.Cut(_third.Id, _next.Id);
        _slow.Node!.Parts.Replica.Post(new HandOver(new ShardId(0), _next.Id));
        _cluster.RunUntil(() => Replica.Raft.Role == Role.Leader, "the next node leads");
        _cluster.Network.Cut(_slow.Id, _next.Id);
        _next.Node!.Parts.Replica.Post(new HandOver(new ShardId(0), _slow.Id));
        _cluster.RunFor(50);
        Assert.True(Replica.Raft.WantsTermStart);
        _cluster.Network.Uncut(_third.Id, _next.Id);
        _cluster.RunUntil(() => Replica.Raft.LeaderReady, "the new leader's term begins");
        Assert.InRange(BehindMs(), 0, 100);
    }

    private void HandOver()
    {
        _slow.Node!.Parts.Replica.Post(new HandOver(new ShardId(0), _next.Id));
        _cluster.RunUntil(() => Replica.Raft.LeaderReady, "the next node leads");
    }

    private long BehindMs() => _next.Clock.TrueUnixMs - Replica.Clock.NowMs;

    private ShardReplica Replica => _next.Node!.Parts.Replica.Shards[0];
}
