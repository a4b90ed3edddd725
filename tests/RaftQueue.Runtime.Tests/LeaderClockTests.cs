using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

public sealed class LeaderClockTests
{
    private static readonly MemberInfo[] Voters =
    [
        .. Enumerable.Range(1, 3).Select(id => new MemberInfo(new NodeId(id), new Incarnation((ulong)id), "peer", "http")),
    ];

    private readonly FakeClock _true = new();
    private readonly SimulatedClock _own;
    private readonly LeaderClock _clock;

    public LeaderClockTests()
    {
        _own = new SimulatedClock(_true);
        _clock = new LeaderClock(_own);
    }

    [Fact]
    public void AfterAPauseTheClockIsNotSlewedTowardTheLocalClockAlone()
    {
        ObservePeers(0);
        _clock.Start(0, Voters);
        _own.WallOffsetMs = 60_000;
        _true.AdvanceTo(_true.MonotonicMicroseconds + 20_000_000);
        _clock.Correct(Voters);
        Assert.Equal(_true.WallUnixMs, _clock.NowMs);

        // Once the peers report their times again, they outvote the wrong local clock, so the 20 seconds without reports have no
        // effect.
        ObservePeers(0);
        _clock.Correct(Voters);
        Assert.Equal(_true.WallUnixMs, _clock.NowMs);
    }

    /// <summary>If the clock fell behind, it would run fast afterward, and end delays and leases early.</summary>
    [Fact]
    public void SamplesThatWaitedDuringAPauseDoNotSetTheClockBack()
    {
        ObservePeers(0);
        _clock.Start(0, Voters);
        _true.AdvanceTo(_true.MonotonicMicroseconds + 4_000_000);
        ObservePeers(-4_000);
        _clock.Correct(Voters);
        Assert.Equal(_true.WallUnixMs, _clock.NowMs);

        _true.AdvanceTo(_true.MonotonicMicroseconds + 100_000);
        ObservePeers(0);
        _clock.Correct(Voters);
        Assert.Equal(_true.WallUnixMs, _clock.NowMs);
    }

    [Fact]
    public void TheClockStepsImmediatelyToATimeThatAMajorityHasReached()
    {
        ObservePeers(0);
        _clock.Start(0, Voters);
        _clock.Observe(new NodeId(2), _true.WallUnixMs + 5_000);
        _clock.Correct(Voters);
        Assert.Equal(_true.WallUnixMs, _clock.NowMs);

        // Two of the three clocks are now ahead, by 5 s and 9 s. The leader's clock must advance by only 5 s, the time that a
        // majority has reached.
        _clock.Observe(new NodeId(3), _true.WallUnixMs + 9_000);
        _clock.Correct(Voters);
        Assert.Equal(_true.WallUnixMs + 5_000, _clock.NowMs);
    }

    [Fact]
    public void TheClockNeverStepsBack()
    {
        ObservePeers(0);
        _clock.Start(0, Voters);
        ObservePeers(-60_000);
        _own.WallOffsetMs = -60_000;
        _clock.Correct(Voters);
        _true.AdvanceTo(_true.MonotonicMicroseconds + 1_000_000);
        _clock.Correct(Voters);
        Assert.Equal(_true.WallUnixMs - 100, _clock.NowMs);
    }

    /// <summary>
    /// The leader knows only three of the five clocks. Two of them are far ahead, but they are not a majority, so cluster time
    /// must not jump forward.
    /// </summary>
    [Fact]
    public void TwoOfFiveNodesCannotStepTheClock()
    {
        MemberInfo[] five =
        [
            .. Enumerable.Range(1, 5).Select(id => new MemberInfo(new NodeId(id), new Incarnation((ulong)id), "peer", "http")),
        ];
        ObservePeers(0);
        _clock.Start(0, five);
        ObservePeers(60_000);
        _clock.Correct(five);
        Assert.Equal(_true.WallUnixMs, _clock.NowMs);
    }

    [Fact]
    public void TheClockIsSlewedByATenthTowardTheMedianOfAMajority()
    {
        ObservePeers(0);
        _clock.Start(0, Voters);
        ObservePeers(1_500);
        _true.AdvanceTo(_true.MonotonicMicroseconds + 1_000_000);
        _clock.Correct(Voters);
        Assert.Equal(_true.WallUnixMs + 100, _clock.NowMs);
    }

    [Fact]
    public void SamplesFromNonVotersAreIgnored()
    {
        _own.WallOffsetMs = 1_000;
        _clock.Observe(new NodeId(8), _true.WallUnixMs + 90_000);
        _clock.Observe(new NodeId(9), _true.WallUnixMs + 90_000);
        _clock.Start(0, Voters);
        Assert.Equal(_true.WallUnixMs + 1_000, _clock.NowMs);
    }

    private void ObservePeers(long aheadMs)
    {
        _clock.Observe(new NodeId(2), _true.WallUnixMs + aheadMs);
        _clock.Observe(new NodeId(3), _true.WallUnixMs + aheadMs);
    }
}
