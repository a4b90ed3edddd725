using RaftQueue.Server.Hosting;
using static RaftQueue.Server.Tests.Overload.SimulatedRoute;

namespace RaftQueue.Server.Tests.Overload;

/// <summary>All times are virtual, and the node completes 250 small requests per second.</summary>
public sealed class AdmissionQueueTests
{
    private static readonly (int, string, int) Flood = (1, "", 1);
    private static readonly (int, string, int) HalfLoad = (8, "", 1);

    private readonly SimulatedRoute _route = new();

    [Fact]
    public void AFloodKeepsTheNodeBusyAndResponsiveAndLeavesNoTrace()
    {
        _route.Run(12_000, Flood);
        List<Call> during = _route.Run(2_000, Flood);
        Assert.InRange(_route.QueueingMs, 1, 250);
        _route.Run(1_100, HalfLoad); // Half of the capacity clears 300 ms of backlog and 250 ms of work in flight.
        List<Call> after = _route.Run(3_000, HalfLoad);
        Assert.InRange(during.Count(call => call.DurationMs <= 600), 450, 550);
        Assert.All(after, call => Assert.InRange(call.DurationMs, 0, 20));
        Assert.Null(_route.Queue.Enter("", cost: 1, ageMs: 0)!.Turn);
    }

    [Fact]
    public void BurstsWaitInsteadOfBeingRejected()
    {
        for (int burst = 0; burst < 8; burst++)
        {
            for (int i = 0; i < 250; i++)
                _route.Send();
            _route.Run(1_500);
        }

        Assert.All(_route.Calls, call => Assert.InRange(call.DurationMs, 0, 1_500));
    }

    [Fact]
    public void AFailoverRejectsNothing()
    {
        _route.Run(2_000, HalfLoad);
        _route.Stall(900);
        _route.Run(6_000, HalfLoad);
        Assert.DoesNotContain(_route.Calls, call => call.IsRejected);
    }

    [Fact]
    public void AFailoverDuringAFloodDoesNotLiftTheLimit()
    {
        _route.Run(12_000, Flood);
        _route.FixedCpuShortage = false; // The node only waits for a leader.
        _route.Stall(2_000);
        _route.Run(2_000, Flood);
        Assert.InRange(_route.QueueingMs, 1, 500);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void OnlyRequestsThatWereServedRaiseTheLimit(bool isServed)
    {
        _route.FixedCpuShortage = true;
        var limit = new ConcurrencyLimit(_route, createdAtMs: 0, waitsForCommits: true, isProtected: false);
        limit.Begin(cost: 2_000, nowMs: 0);
        for (long nowMs = 0; nowMs < 500; nowMs += 10)
        {
            limit.Begin(cost: 125, nowMs);
            limit.End(cost: 125, durationMs: 0, nowMs, hasCallerLeft: !isServed);
            limit.Update(nowMs, hasWaiters: true);
        }

        Assert.Equal(isServed, limit.Limit > 2_500);
    }

    [Fact]
    public void AQuietTokenIsServedBesideAFloodOfBatches()
    {
        (int, string, int)[] loads = [(10, "noisy", 12), (25, "quiet", 1)];
        _route.Run(15_000, loads);
        ILookup<string, Call> calls = _route.Run(3_000, loads).ToLookup(call => call.Token);
        _route.Run(1_000, loads);
        Assert.All(calls["quiet"], call => Assert.InRange(call.DurationMs, 0, 400));
        Assert.DoesNotContain(_route.Calls, call => call is { Token: "quiet", IsRejected: true });
        Assert.Contains(calls["noisy"], call => call.IsRejected);
        Assert.False(_route.Queue.RejectsNewConnection("quiet", cost: 1));
        Assert.True(_route.Queue.RejectsNewConnection("noisy", cost: 12));
    }

    [Theory]
    [InlineData(400)]
    [InlineData(2_000)]
    public void SlowDisksAreNoOverload(int commitMs)
    {
        _route.Run(2_000, HalfLoad);
        (_route.CommitMs, _route.LatencyMs) = (commitMs, 2 * commitMs);
        _route.Run(20_000, HalfLoad);
        Assert.DoesNotContain(_route.Calls, call => call.IsRejected);
    }

    /// <summary>The node's own syncs are fast, or their times are not known yet.</summary>
    [Theory]
    [InlineData(800)]
    [InlineData(3_000)]
    public void ADisksHiccupsAreNoOverload(int latencyMs)
    {
        var route = new SimulatedRoute { MsPerCost = 0 };
        for (int hiccup = 0; hiccup < 4; hiccup++)
        {
            route.Run(4_000, (16, "", 17));
            route.LatencyMs = latencyMs;
            route.Run(10_000, (16, "", 17));
            route.LatencyMs = 0;
        }

        Assert.DoesNotContain(route.Calls, call => call.IsRejected || call.Ticket!.Turn is not null);
    }

    [Fact]
    public void SlowDisksAreNoOverloadWhileOtherWorkUsesTheCpu()
    {
        var route = new SimulatedRoute
        {
            MsPerCost = 0,
            FixedCpuShortage = true,
            SyncMs = 400,
            LatencyMs = 800,
        };
        route.Run(10_000, HalfLoad);
        Assert.DoesNotContain(route.Calls, call => call.IsRejected);
    }

    [Fact]
    public void AnIdleFollowerLimitsAFloodThatKeepsItsLeaderBusy()
    {
        var route = new SimulatedRoute { FixedCpuShortage = false };
        route.Run(60_000, (3, "", 1));
        Assert.InRange(route.QueueingMs, 1, 250);
    }

    [Fact]
    public void AFloodThatKeepsCausingElectionsIsLimitedToo()
    {
        var route = new SimulatedRoute { FixedCpuShortage = false };
        for (int period = 0; period < 30; period++)
        {
            route.IsReady = period % 3 != 0;
            route.Run(2_000, (3, "", 1));
        }

        Assert.InRange(route.QueueingMs, 1, 250);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1_000, false)]
    public void AProtectedRouteIsShedOnlyForItsOwnLoad(int otherCostPer100Ms, bool isShed)
    {
        var route = new SimulatedRoute(isProtected: true);
        for (int i = 0; i < 100; i++)
        {
            route.AddOfferedCost(otherCostPer100Ms);
            route.Run(100, Flood);
        }

        Assert.Equal(isShed, route.Calls.Exists(call => call.IsRejected));
    }

    [Theory]
    [InlineData(150)]
    [InlineData(300)]
    public void ANodeFarFromItsLeaderRecoversFromAStall(int latencyMs)
    {
        _route.LatencyMs = latencyMs;
        _route.Run(2_000, HalfLoad);
        _route.Stall(1_000);
        _route.Run(10_000, HalfLoad);
        Assert.All(_route.Run(2_000, HalfLoad), call => Assert.InRange(call.DurationMs, 0, latencyMs + 20));
    }

    [Fact]
    public void RequestsThatAreAlwaysSlowAreNoOverload()
    {
        _route.LatencyMs = 1_000;
        _route.Run(60_000, (100, "", 1));
        Assert.DoesNotContain(_route.Calls, call => call.IsRejected);
    }

    [Fact]
    public void RequestsThatEachTakeASecondAreLimitedToo()
    {
        var route = new SimulatedRoute { MsPerCost = 16 };
        route.Run(60_000, (200, "", 64));
        Assert.InRange(route.QueueingMs, 0, 5_000);
        Assert.Contains(route.Calls, call => call.IsRejected);
    }

    [Fact]
    public void AFloodOfLargeRequestsIsLimitedBeforeSecondsOfWorkAreInFlight()
    {
        var route = new SimulatedRoute { MsPerCost = 1 };
        int cost = route.Queue.CostOf(250_000);
        Assert.True(route.Queue.CostOf(1_000_000) > 2 * cost);
        route.Run(2_000, (250, "", cost));
        for (int i = 0; i < 50; i++)
        {
            route.Run(100, (20, "", cost));
            Assert.InRange(route.QueueingMs, 0, 2_000);
        }
    }

    [Fact]
    public void ASurgeIsLimitedEvenIfNoRequestEnds()
    {
        _route.FixedCpuShortage = true;
        for (int i = 0; i < 40; i++)
            _route.Send(cost: _route.Queue.CostOf(250_000));
        Assert.InRange(_route.Calls.Count(call => call.Ticket is { IsInFlight: true }), 8, 10);
    }

    [Fact]
    public void TheBacklogFromBeforeTheSheddingDoesNotKeepNewRequestsOut()
    {
        var route = new SimulatedRoute { MsPerCost = 2 };
        (int, string, int) flood = (20, "", route.Queue.CostOf(250_000));
        route.Run(5_000, flood);
        List<Call> calls = route.Run(2_000, flood);
        route.Run(2_000, flood);
        Assert.InRange(calls.Count(call => call.DurationMs <= 1_500), 6, 9); // The node completes four per second.
    }

    [Fact]
    public void StuckRequestsDoNotBlockTheOthersForever()
    {
        _route.FixedCpuShortage = true;
        _route.Stall(1_000);
        _route.Send();
        _route.Run(1_100);
        for (int i = 0; i < 50; i++)
            Assert.NotNull(_route.Queue.Enter("", cost: 1, ageMs: 0)!.Turn);
        _route.Send();
        _route.Run(9_000);
        Assert.InRange(_route.Calls[^1].DurationMs, 0, 9_000);
    }
}
