using RaftQueue.Checkers;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation.Tests;

/// <summary>
/// Tests runs in which a bit flips in one node's state machine, so that it diverges from the other replicas. All checkers must
/// pass, including the check that all nodes end with the same state.
/// </summary>
public sealed class StateDivergenceFaultTests
{
    private const long SecondNs = 1_000_000_000;

    /// <summary>
    /// Five scheduled attempts to flip a bit in node 1's state. An attempt succeeds only if no entry is in flight, and at most
    /// one flip happens.
    /// </summary>
    private static readonly string[] BitFlips =
    [
        .. Enumerable.Range(0, 5).Select(attempt => $"at={12_000 + (4 * attempt)} kind=CorruptState node=n1 for=1000"),
    ];

    /// <summary>
    /// Two nodes disagree about the state, and the third, which could break the tie, is down for longer than they wait for it.
    /// Both stop, are restarted by their supervisor, reapply the log, agree and serve requests again. The third node then
    /// rejoins.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Category", "Long")]
    public void TwoDivergingNodesStopServingThenRollBackAndRecover(ulong seed)
    {
        using SeedRun run = Run(seed, [.. BitFlips, "at=12020 kind=Die node=n3 for=57990"]);
        Assert.Equal((1, 0, 2), (run.Tally.StatesCorrupted, run.Tally.NodesOutvoted, run.Tally.NodesReplayed));
        Assert.NotEmpty(Served(run, 5, 12));
        Assert.Empty(Served(run, 20, 42));
        Assert.NotEmpty(Served(run, 50, 61));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Category", "Long")]
    public void AnOutvotedNodeRecoversWithTheStateOfTheMajority(ulong seed)
    {
        using SeedRun run = Run(seed, BitFlips);
        Assert.Equal((1, 1, 0), (run.Tally.StatesCorrupted, run.Tally.NodesOutvoted, run.Tally.NodesReplayed));
        Assert.NotEmpty(Served(run, 20, 42));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void RunsWithOtherFaultsPassToo()
    {
        var tally = RunTally.Empty();
        for (
            ulong seed = 1;
            seed <= (ulong)TestRuns.Times(5) || (seed <= 5 && tally.NodesReplayed + tally.NodesOutvoted == 0);
            seed++
        )
        {
            SeedPlan plan = SeedPlan.Draw(new RandomStreams(seed)) with { CorruptsState = true };
            SeedOutcome outcome = SeedOutcome.Of(seed, () => new SeedRun(seed, plan));
            Assert.True(outcome.Passed, outcome.Failure);
            tally.Add(outcome.Tally);
        }

        Assert.NotEqual(0, tally.StatesCorrupted);
        Assert.NotEqual(0, tally.NodesReplayed + tally.NodesOutvoted);
    }

    [Fact]
    public void ADivergedStateDoesNotCountAsAnIntactCopy()
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 62);
        var budget = new CorruptionBudget(cluster, shards: 1);
        cluster.StartAll();
        for (int i = 0; i < 5; i++)
            cluster.Enqueue(cluster.AwaitLeader(), "work", $"{i}");
        cluster.AwaitSameState();
        Assert.Null(budget.Rejects(cluster[2]));
        Assert.Null(cluster.CorruptedStates.Flip(cluster[1], new Primitives.ShardId(0)));
        Assert.NotNull(budget.Rejects(cluster[2]));
        Assert.NotNull(cluster.CorruptedStates.Flip(cluster[1], new Primitives.ShardId(0)));
    }

    private static SeedRun Run(ulong seed, params string[] faults)
    {
        SeedPlan plan = SeedPlan.Draw(new RandomStreams(seed)) with
        {
            Nodes = 3,
            Shards = 1,
            DurationMs = 62_000,
            NetworkConditions = new NetworkConditions(),
            HealsMajorityFirst = false,
            MaxPendingRequests = 16_384,
            MaxPendingBytes = 1L << 26,
            MaxLeaseWaiters = 65_536,
            MaxOpenReads = 65_536,
            MaxQueuedBytes = 1L << 25,
        };
        var run = new SeedRun(
            seed,
            plan,
            FaultSchedule.Parse(string.Join('\n', faults)),
            new Workload(1, Clients: 5, Queues: 2, ThinkMs: 40, BigPercent: 11)
        );
        run.Run();
        Assert.True(run.Findings.All.Count == 0, $"{string.Join('\n', run.Findings.All)}\n{run.Findings.Report}");
        return run;
    }

    /// <summary>
    /// Returns the calls that the cluster served between two times of the run, in seconds. Stale reads are excluded, because a
    /// node serves them without a leader.
    /// </summary>
    private static IEnumerable<Operation> Served(SeedRun run, int fromSecond, int toSecond)
    {
        long begin = run.History.Operations[0].InvokedNs;
        return run.History.Operations.Where(operation =>
            operation is { Stale: false, End: OperationEnd.Applied }
            && operation.ReturnedNs >= begin + (fromSecond * SecondNs)
            && operation.ReturnedNs <= begin + (toSecond * SecondNs)
        );
    }
}
