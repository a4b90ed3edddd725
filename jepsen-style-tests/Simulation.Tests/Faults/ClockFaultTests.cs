using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation.Tests;

public sealed class ClockFaultTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(50_000)]
    [InlineData(-50_000)]
    [InlineData(37)]
    public void ADriftingClockIsContinuousAndPredictsWhenItReachesATime(long ppm)
    {
        var shared = new FakeClock();
        var clock = new SimulatedClock(shared);
        var random = new SplitMix64(3);
        clock.Drift(-1_000);
        shared.AdvanceMicroseconds(1_234_567);
        long before = clock.MonotonicMicroseconds;
        clock.Drift(ppm);
        Assert.Equal(before, clock.MonotonicMicroseconds);
        for (int i = 0; i < 1_000; i++)
        {
            long wanted = clock.MonotonicMicroseconds + random.NextBelow(10_000_000);
            long at = clock.ToTrue(wanted);
            Assert.True(clock.ToOwn(at) >= wanted && clock.ToOwn(at - 1) < wanted);
            shared.AdvanceMicroseconds(random.NextBelow(10_000));
        }

        shared.AdvanceMicroseconds(100_000_000);
        Assert.InRange(
            clock.MonotonicMicroseconds - clock.ToOwn(shared.MonotonicMicroseconds - 100_000_000),
            100_000_000 + (100 * ppm) - 1,
            100_000_000 + (100 * ppm) + 1
        );
        Assert.Equal(ILoopBody.Never, clock.ToTrue(ILoopBody.Never));
    }

    [Fact]
    public void TheMonotonicClockStopsWhileAMachineSleeps()
    {
        var shared = new FakeClock();
        var clock = new SimulatedClock(shared);
        long before = clock.MonotonicMicroseconds;
        clock.SleepUntil(shared.MonotonicMicroseconds + 5_000_000);
        shared.AdvanceMicroseconds(4_000_000);
        clock.Drift(1_000);
        Assert.Equal((before, shared.WallUnixMs), (clock.MonotonicMicroseconds, clock.WallUnixMs));
        shared.AdvanceMicroseconds(2_000_000);
        Assert.Equal(before + 1_001_000, clock.MonotonicMicroseconds);
    }

    /// <summary>
    /// Tests that clock drift causes no leader change. Elections depend only on durations, which drifting clocks still measure
    /// accurately enough.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void DriftingClocksCauseNoLeaderChange()
    {
        using var cluster = new SimulatedCluster(5, 1, seed: 51);
        for (int node = 1; node <= 5; node++)
            cluster[node].Clock.Drift((node - 3) * SeedPlan.MaxDriftPpm / 2);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        Term term = leader.Node!.Parts.Replica.Shards[0].Raft.Term;
        cluster.RunFor(30_000);
        Assert.Equal(
            (Role.Leader, term),
            (leader.Node.Parts.Replica.Shards[0].Raft.Role, leader.Node.Parts.Replica.Shards[0].Raft.Term)
        );

        // Cluster time follows the wall clocks, not the rate of the leader's monotonic clock.
        Assert.InRange(leader.Node.Parts.Replica.Shards[0].Clock.NowMs - leader.Clock.TrueUnixMs, -20, 20);
        Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(cluster[1], "work", "1").Kind);
    }

    [Fact]
    public void OnlyOneWallClockIsEverAhead()
    {
        int behind = 0;
        for (ulong seed = 1; seed <= 60; seed++)
        {
            RunCase run = RunCase.Draw(seed);
            Assert.InRange(run.Plan.SkewedClocks.Count, 1, run.Plan.Nodes / 2);
            Assert.Equal(run.Plan.SkewedClocks.Count, run.Plan.SkewedClocks.Distinct().Count());
            foreach (FaultEvent fault in run.Schedule.Events.Where(fault => fault.Kind == FaultKind.JumpWall))
            {
                if (fault.Node.Number == run.Plan.SkewedClocks[0])
                    continue;
                behind++;
                Assert.InRange(fault.Amount, long.MinValue, 0);
            }
        }

        Assert.NotEqual(0, behind);
    }

    /// <summary>
    /// With two voters, a leader follows its own wall clock as it is repeatedly set back and corrected. A checker that happens to
    /// sample only while the clock is set back must not report a failure to converge.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void FollowingAClockThatJumpsBackAndForthIsNoViolation()
    {
        List<FaultEvent> faults = [new(5_000, FaultKind.RemoveMember, FaultTarget.LeaderOf(0), FaultTarget.Node(2))];
        for (int set = 0; set < 40; set++)
            faults.Add(
                new FaultEvent(
                    6_000 + (set * 250),
                    FaultKind.JumpWall,
                    FaultTarget.LeaderOf(0),
                    Amount: set % 2 == 0 ? -1_000_000 : 0
                )
            );
        SeedPlan plan = SeedPlan.Draw(new RandomStreams(1)) with
        {
            Nodes = 3,
            Shards = 1,
            DurationMs = 17_000,
            SkewedClocks = [1],
            NetworkConditions = new NetworkConditions(),
        };
        using SeedRun run = (
            RunCase.Draw(1, plan) with
            {
                Schedule = new FaultSchedule(faults),
                Workload = new Workload(1, 1, 1, 1_000, 0),
            }
        ).Prepare();
        RunVerdict verdict = RunVerdict.Of(run);
        Assert.False(verdict.Failed, verdict.Failed ? $"{verdict.Headline}\n{verdict.Describe()}" : "");
        Assert.Equal(1, run.FaultsInjected[FaultKind.RemoveMember]);
        Assert.Equal(40, run.FaultsInjected[FaultKind.JumpWall]);
    }
}
