namespace RaftQueue.Simulation.Tests;

/// <summary>
/// Tests the runs that FsCheck generates: they cover every kind of fault, are reproducible from a replay number, and are shrunk
/// when they fail.
/// </summary>
public sealed class RunPropertyTests
{
    private const ulong Runs = 200;

    [Fact]
    public void AReplayNumberIdentifiesOneRun()
    {
        for (ulong replay = 1; replay <= 20; replay++)
            Assert.Equal(RunProperty.Draw(replay).ToText(), RunProperty.Draw(replay).ToText());
        Assert.Equal(20, Generate(20).Select(run => run.ToText()).Distinct(StringComparer.Ordinal).Count());
    }

    [Fact]
    [Trait("Category", "Long")]
    public void RunsOfEveryKindAreGenerated()
    {
        List<RunCase> generated = [.. Generate(Runs)];
        var kinds = generated
            .SelectMany(run => run.Schedule.Events)
            .GroupBy(fault => fault.Kind)
            .ToDictionary(kind => kind.Key, kind => kind.Count());
        FaultKind[] absent = [FaultKind.CorruptState];
        Assert.All(Enum.GetValues<FaultKind>().Except(absent), kind =>
            Assert.InRange(kinds.GetValueOrDefault(kind), 10, int.MaxValue)
        );
        Assert.Equal(
            [(3, 1), (3, 3), (5, 1), (5, 3)],
            generated.Select(run => (run.Plan.Nodes, run.Plan.Shards)).Distinct().Order()
        );
        Assert.InRange(generated.Count(run => run.Plan.HealsMajorityFirst), 50, 150);
        Assert.InRange(generated.Count(run => run.Schedule.Events.Count < 3), 1, 60);
        Assert.InRange(generated.Max(run => run.Schedule.Events.Count), 60, 400);
        Assert.InRange(generated.Count(run => run.Plan.NetworkConditions.LossPercent > 0), 60, 160);
        Assert.InRange(generated.Select(run => run.Workload.ToString()).Distinct(StringComparer.Ordinal).Count(), 190, 200);
    }

    /// <summary>
    /// A burst is a set of more than 1,000 jobs that become due at the same time while faults are injected. Some generated runs
    /// must have one, but not most.
    /// </summary>
    [Fact]
    public void SomeRunsHaveABurst()
    {
        List<RunCase> bursts = [.. Generate(Runs).Where(run => run.Workload.Burst is not null)];
        Assert.InRange(bursts.Count, 5, 40);
        Assert.All(bursts, run => Assert.InRange(run.Workload.Burst!.Jobs * Burst.Batches, 1_001, int.MaxValue));
        Assert.All(bursts, run => Assert.InRange(run.Workload.Burst!.AtMs, 1_000, run.Plan.DurationMs - 4_000));
        Assert.All(bursts, run => Assert.Equal(run.Workload.Burst, RunCase.Parse(run.ToText()).Workload.Burst));
    }

    /// <summary>A run must stay within the fault model that the guarantees cover, or its failures would be meaningless.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public void EveryRunStaysWithinTheFaultModel()
    {
        foreach (RunCase run in Generate(Runs))
        {
            SeedPlan plan = run.Plan;
            Assert.True(
                plan.SkewedClocks.Count * 2 < plan.Nodes && plan.SkewedClocks.Distinct().Count() == plan.SkewedClocks.Count
            );
            Assert.Equal(run.Schedule.Events.OrderBy(fault => fault.AtMs), run.Schedule.Events);
            foreach (FaultEvent fault in run.Schedule.Events)
            {
                Assert.True(Exists(fault.Node, plan) && (fault.Other == default || Exists(fault.Other, plan)), $"{fault}");
                Assert.True(fault.Kind != FaultKind.DriftClock || Math.Abs(fault.Amount) <= SeedPlan.MaxDriftPpm, $"{fault}");
                bool isUnfair =
                    fault.Kind == FaultKind.JumpWall
                    && (
                        !plan.SkewedClocks.Contains(fault.Node.Number)
                        || (fault.Amount > 0 && fault.Node.Number != plan.SkewedClocks[0])
                    );
                Assert.False(isUnfair, $"{fault}");
            }
        }
    }

    [Fact]
    public void ARunRoundTripsThroughItsFile()
    {
        foreach (RunCase run in Generate(20))
        {
            RunCase read = RunCase.Parse(run.ToText());
            Assert.Equal(run.ToText(), read.ToText());
            Assert.Equal(run.Schedule.Events, read.Schedule.Events);
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public void SomeRunsPassAndAreReproducible()
    {
        for (ulong replay = 101; replay <= 104; replay++)
        {
            SeedOutcome outcome = RunProperty.Check(replay, 100, Assert.Fail);
            Assert.True(outcome.Passed, outcome.Failure);
            Assert.True(outcome.IsProperty);
            Assert.Equal(outcome.Hash, RunProperty.Check(replay, 100, Assert.Fail).Hash);
        }
    }

    [Fact]
    public void ShrinkingPreservesTheViolatedProperty()
    {
        int runs = 0;
        var verdict = new RunVerdict([new Finding("P1", "P1: lost", "")], "");
        var other = new RunVerdict([new Finding("P6", "P6: stale", "")], "");
        // A fake checker: a run that wipes a disk violates one property, and a run that has only a power loss violates another.
        RunVerdict Check(RunCase run)
        {
            runs++;
            if (run.Schedule.Events.Any(fault => fault.Kind == FaultKind.Wipe))
                return verdict;
            return run.Schedule.Events.Any(fault => fault.Kind == FaultKind.LosePower) ? other : RunVerdict.Passed;
        }

        ulong replay = Enumerable
            .Range(1, 200)
            .Select(number => (ulong)number)
            .First(number =>
                RunProperty.Draw(number).Schedule.Events is { Count: > 40 } events
                && events.Any(fault => fault.Kind == FaultKind.Wipe)
                && events.Any(fault => fault.Kind == FaultKind.LosePower)
            );
        PropertyFailure failure = RunProperty.FindFailure(replay, 1_000, Check)!;
        Assert.Equal(RunProperty.Draw(replay).ToText(), failure.First.ToText());
        Assert.Equal([FaultKind.Wipe], failure.Smallest.Schedule.Events.Select(fault => fault.Kind));
        Assert.Equal("P1", failure.Verdict.Property);
        Assert.Equal((3, 1, 1), (failure.Smallest.Plan.Nodes, failure.Smallest.Plan.Shards, failure.Smallest.Workload.Clients));
        Assert.InRange(runs, 10, 1_000);
        string report = failure.Describe(replay, "/tmp/run.json");
        Assert.Contains($"--property 1 --replay {replay}", report, StringComparison.Ordinal);
        Assert.Contains("--schedule /tmp/run.json", report, StringComparison.Ordinal);
        runs = 0;
        RunProperty.FindFailure(replay, 7, Check);
        Assert.Equal(7, runs);
    }

    private static IEnumerable<RunCase> Generate(ulong count)
    {
        for (ulong replay = 1; replay <= count; replay++)
            yield return RunProperty.Draw(replay);
    }

    private static bool Exists(FaultTarget target, SeedPlan plan) =>
        target.IsLeader ? target.Number >= 0 && target.Number < plan.Shards : target.Number >= 1 && target.Number <= plan.Nodes;
}
