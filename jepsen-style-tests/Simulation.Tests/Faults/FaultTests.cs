using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation.Tests;

/// <summary>Tests that faults have their intended effects, and that runs dominated by one kind of fault pass.</summary>
public sealed class FaultTests
{
    [Fact]
    public void PeersDoNotNoticeASilentPowerLossUntilTheNodeReturns()
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 41);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        List<SimulatedNode> others = cluster.Nodes.FindAll(node => node != leader);
        cluster.Crash(leader, CrashMode.PowerLoss, silently: true);
        Assert.All(others, other => Assert.True(Sees(other, leader)));
        long begin = cluster.Clock.MonotonicMicroseconds;
        cluster.RunUntil(() => cluster.Leader() is not null, "another node is leader", 2_000);
        // No connection was closed, so the peers had to wait for an election timeout.
        Assert.InRange(cluster.Clock.MonotonicMicroseconds - begin, 200_000, 2_000_000);
        Assert.All(others, other => Assert.True(Sees(other, leader)));

        // The peers' stale connections break when the restarted machine reconnects.
        Incarnation before = others[0].Node!.Parts.Replica.Peers.HandshakeOf(leader.Id)!.Incarnation;
        cluster.Start(leader);
        cluster.RunUntil(() => others.TrueForAll(other => Sees(other, leader) && Sees(leader, other)), "the nodes reconnect");
        cluster.AwaitSameState();
        Assert.Equal(before, others[0].Node!.Parts.Replica.Peers.HandshakeOf(leader.Id)!.Incarnation);
        Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(leader, "work", "1").Kind);
    }

    [Fact]
    public void TwoNodesThatLosePowerSilentlyBothRecover()
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 42);
        cluster.StartAll();
        cluster.AwaitLeader();
        cluster.Crash(cluster[1], CrashMode.PowerLoss, silently: true);
        cluster.Crash(cluster[2], CrashMode.PowerLoss, silently: true);
        Assert.False(cluster.Network.IsConnected(cluster[1].Id, cluster[2].Id));
        cluster.RunFor(500);
        cluster.Start(cluster[2]);
        cluster.RunFor(500);
        cluster.Start(cluster[1]);
        cluster.AwaitLeader();
        cluster.AwaitSameState();
    }

    [Fact]
    public void ABrokenDeviceFailsUntilItWorksAgain()
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 43);
        int failed = 0;
        cluster.NodeFailed = (node, _) =>
        {
            failed++;
            cluster.Crash(node, CrashMode.ProcessDeath);
            return true;
        };
        cluster.StartAll();
        SimulatedNode broken = cluster.AwaitLeader();
        broken.Disk.Broken = BrokenParts.All;
        ValueTask<CommandOutcome> open = cluster.EnqueueAsync(cluster.Nodes.Find(node => node != broken)!, "work", "1");
        Assert.Equal(OutcomeKind.Applied, cluster.Await(open, "the other nodes respond").Kind);
        Assert.Equal((1, false), (failed, broken.IsRunning));
        Assert.Throws<NodeStartException>(() => cluster.Start(broken));
        cluster.Network.Leave(broken.Id);
        broken.Disk.Broken = BrokenParts.None;
        broken.Disk.Crash(CrashMode.PowerLoss);
        cluster.Start(broken);
        cluster.AwaitSameState();
    }

    /// <summary>
    /// The runs inject errors into rarely used disk operations (create, allocate, resize, rename, delete and directory sync) and
    /// break whole devices. The test also checks that enough operations really failed.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void ErrorsOfRareOperationsAndBrokenDevicesLoseNothing()
    {
        var injected = new HashSet<FaultKind>();
        long errors = 0;
        for (ulong seed = 1; seed <= 6; seed++)
            errors += Passes(RunWithFrequent(seed, FaultPattern.RareDiskError, FaultPattern.BreakDisk), injected);
        Assert.Superset(
            new HashSet<FaultKind>
            {
                FaultKind.FailCreate,
                FaultKind.FailAllocate,
                FaultKind.FailSetLength,
                FaultKind.FailRename,
                FaultKind.FailDelete,
                FaultKind.FailSyncDirectory,
                FaultKind.BreakDisk,
            },
            injected
        );
        Assert.InRange(errors, 30, long.MaxValue);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void ALeaderThatNoClientCanReachKeepsLeading()
    {
        var injected = new HashSet<FaultKind>();
        for (ulong seed = 1; seed <= (ulong)TestRuns.Times(2); seed++)
            Passes(RunWithFrequent(seed, FaultPattern.CutClients), injected);
        Assert.Contains(FaultKind.CutClients, injected);
        RunCase none = RunWithFrequent(3, FaultPattern.CutClients);
        FaultSchedule all = new([
            .. Enumerable
                .Range(1, 3)
                .Select(node => new FaultEvent(0, FaultKind.CutClients, FaultTarget.Node(node), DurationMs: 60_000)),
        ]);
        using SeedRun run = (none with { Schedule = all, Plan = none.Plan with { HealsMajorityFirst = false } }).Prepare();
        run.Run();
        // The first calls got no response, and no client calls again until the faults heal at the end of the run.
        IEnumerable<Checkers.Operation> ofClients = run.History.Operations.Where(call => call.Client >= 0);
        Assert.InRange(ofClients.Count(), 0, 4);
    }

    [Fact]
    public void ARingOfThreeIsOneWayAndABridgeHasBothSides()
    {
        IReadOnlyList<FaultEvent> rings = RunWithFrequent(5, FaultPattern.Ring).Schedule.Events;
        Assert.NotEmpty(rings);
        foreach (FaultEvent ring in rings)
        {
            for (int node = 0; node < 3; node++)
            {
                Assert.Single(Enumerable.Range(0, 3), to => to != node && !IsCut(ring, node, to));
                Assert.Single(Enumerable.Range(0, 3), from => from != node && !IsCut(ring, from, node));
            }
        }

        IReadOnlyList<FaultEvent> bridges = RunWithFrequent(5, FaultPattern.Bridge).Schedule.Events;
        Assert.NotEmpty(bridges);
        foreach (FaultEvent bridge in bridges)
        {
            Assert.Single(Enumerable.Range(0, 3), node =>
                Enumerable.Range(0, 3).All(other => !IsCut(bridge, node, other) && !IsCut(bridge, other, node))
            );
        }
    }

    private static bool IsCut(FaultEvent fault, int from, int to) =>
        ((fault.Amount >> ((from * NetworkFaults.Width) + to)) & 1) == 1;

    private static bool Sees(SimulatedNode one, SimulatedNode other) => one.Node!.Parts.Replica.Peers.IsConnected(other.Id);

    private static RunCase RunWithFrequent(ulong seed, params FaultPattern[] patterns)
    {
        SeedPlan plan = SeedPlan.Draw(new RandomStreams(seed)) with
        {
            Nodes = 3,
            Shards = 1,
            DurationMs = 12_000,
            FaultGapMs = 300,
            Weights = [.. patterns.Select(pattern => (pattern, 1))],
            SkewedClocks = [1],
            MixesReleases = false,
            NetworkConditions = new NetworkConditions(),
        };
        return RunCase.Draw(seed, plan) with { Workload = new Workload(1, 4, 2, 20, 20) };
    }

    /// <summary>Asserts that a run passes and returns the number of disk operations that failed in it.</summary>
    private static long Passes(RunCase run, HashSet<FaultKind> injected)
    {
        using SeedRun prepared = run.Prepare();
        RunVerdict verdict = RunVerdict.Of(prepared);
        Assert.False(verdict.Failed, verdict.Failed ? $"{verdict.Headline}\n{verdict.Describe()}" : "");
        injected.UnionWith(prepared.FaultsInjected.Keys);
        return prepared.DiskErrors;
    }
}
