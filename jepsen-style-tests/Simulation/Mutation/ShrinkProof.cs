using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// Uses mutants (deliberate bugs) to prove that failing runs can be shrunk to small ones. FsCheck must find a failure with dozens
/// of faults and shrink it to a handful, and the saved run must reproduce a violation of the same property.
/// </summary>
internal static class ShrinkProof
{
    public const int MinInitialFaults = 24;

    public const int MaxFinalFaults = 6;

    private const int MaxRuns = 100;

    private const int MaxShrinkingRuns = 400;

    /// <summary>
    /// The mutants whose failures are shrunk: one that any workload exposes, and one that needs a precisely timed crash.
    /// </summary>
    private static readonly Mutant[] TestedMutants = [Mutant.WallClockStamps, Mutant.AcknowledgedBeforeSync];

    /// <summary>
    /// Checks, for each tested mutant (deliberate bug), that a failing run can be found and shrunk to a small one. Returns for
    /// how many mutants this passed and failed.
    /// </summary>
    public static (int Passed, int Failed) Run(Action<string> report)
    {
        int passed = TestedMutants.Count(mutant => Holds(mutant, report));
        return (passed, TestedMutants.Length - passed);
    }

    private static bool Holds(Mutant mutant, Action<string> report)
    {
        int runs = 0;
        RunVerdict Check(RunCase run)
        {
            runs++;
            return MutantSuite.RunWith(mutant, run);
        }

        PropertyFailure? failure = null;
        for (ulong replay = 1; replay <= MaxRuns && failure is null; replay++)
        {
            // Skip a generated run that has too few faults to demonstrate shrinking. This minimum applies only to the initial
            // run, not to its shrunk versions.
            if (RunProperty.Draw(replay, mayMixReleases: false).Schedule.Events.Count < MinInitialFaults)
                continue;
            failure = RunProperty.FindFailure(replay, MaxShrinkingRuns, Check, mayMixReleases: false);
        }

        if (failure is null)
        {
            report($"{mutant}: none of {runs} runs failed");
            return false;
        }

        string path = CaseCommands.PathOf($"shrunk-mutant-{mutant}.json");
        CaseCommands.Report(failure.Smallest, failure.Verdict, path);
        RunVerdict again = MutantSuite.RunWith(mutant, RunCase.Parse(File.ReadAllText(path)));
        RunVerdict control = MutantSuite.RunWith(Mutant.None, RunCase.Parse(File.ReadAllText(path)));
        int before = failure.First.Schedule.Events.Count;
        int after = failure.Smallest.Schedule.Events.Count;
        report(
            $"{mutant}: {before} faults shrunk to {after} in {runs} runs, replayed from {path}: {again.Property}, "
                + $"without the mutant: {control.Property ?? "passes"}"
        );
        return before >= MinInitialFaults
            && after <= MaxFinalFaults
            && again.Property == failure.Verdict.Property
            && !control.Failed;
    }
}
