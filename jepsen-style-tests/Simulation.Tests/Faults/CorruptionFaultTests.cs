namespace RaftQueue.Simulation.Tests;

public sealed class CorruptionFaultTests
{
    /// <summary>
    /// A corrupt page or record does not require an empty data directory: the node fetches the missing data and votes again.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void ANodeWithACorruptLogOrCheckpointRecoversByItself()
    {
        int healed = 0;
        int corrupted = 0;
        for (ulong seed = 1; seed <= 6; seed++)
        {
            RunCase run = RunWithFrequent(seed, 400, FaultPattern.CorruptDisk);
            FaultKind[] excluded = [FaultKind.CorruptHardState, FaultKind.CorruptIdentity];
            run = run with
            {
                Schedule = new FaultSchedule([.. run.Schedule.Events.Where(fault => !excluded.Contains(fault.Kind))]),
            };
            using SeedRun prepared = run.Prepare();
            prepared.Watch = line => Assert.DoesNotContain("gets an empty directory", line, StringComparison.Ordinal);
            RunVerdict verdict = RunVerdict.Of(prepared);
            Assert.False(verdict.Failed, verdict.Failed ? $"{verdict.Headline}\n{verdict.Describe()}" : "");
            healed += prepared.Tally.CorruptedNodesRecovered;
            corrupted += prepared.Tally.StartsCorrupted;
        }

        Assert.InRange(healed, 2, int.MaxValue);
        Assert.InRange(corrupted, 10, int.MaxValue);
    }

    /// <summary>
    /// Tests that a node keeps its hard state (term and vote) if one of its two copies on disk is corrupted in any way, while
    /// terms change quickly and nodes crash in the middle of writing it.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void HardStateSurvivesAnyCorruptionOfOneCopy()
    {
        var ways = new SortedDictionary<string, int>(StringComparer.Ordinal);
        for (ulong seed = 1; seed <= 16; seed++)
        {
            RunCase run = RunWithFrequent(
                seed,
                250,
                FaultPattern.CorruptDisk,
                FaultPattern.HandOver,
                FaultPattern.CrashInDisk,
                FaultPattern.LosePower
            );
            run = run with
            {
                Schedule = new FaultSchedule([
                    .. run.Schedule.Events.Select(fault =>
                        fault.Kind is FaultKind.CorruptLog or FaultKind.CorruptCheckpoint or FaultKind.CorruptIdentity
                            ? fault with
                            {
                                Kind = FaultKind.CorruptHardState,
                            }
                            : fault
                    ),
                ]),
            };
            using SeedRun prepared = run.Prepare();
            RunVerdict verdict = RunVerdict.Of(prepared);
            Assert.False(verdict.Failed, verdict.Failed ? $"{seed}: {verdict.Headline}\n{verdict.Describe()}" : "");
            foreach ((string way, int times) in prepared.Tally.HardStates)
                RunTally.Count(ways, way, times);
        }

        Assert.Equal(Enum.GetValues<DiskCorruptionKind>().Length, ways.Count);
    }

    /// <summary>Returns a short run that injects only the given fault patterns, about <c>gapMs</c> apart.</summary>
    private static RunCase RunWithFrequent(ulong seed, long gapMs, params FaultPattern[] patterns)
    {
        SeedPlan plan = SeedPlan.Draw(new RandomStreams(seed)) with
        {
            Nodes = 3,
            Shards = 1,
            DurationMs = 15_000,
            FaultGapMs = gapMs,
            Weights = [.. patterns.Select(pattern => (pattern, 1))],
            SkewedClocks = [1],
            NetworkConditions = new NetworkConditions(),
        };
        return RunCase.Draw(seed, plan) with { Workload = new Workload(1, 4, 2, 20, 20) };
    }
}
