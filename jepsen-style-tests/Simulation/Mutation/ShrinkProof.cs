using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// Uses mutants to prove that shrinking works. FsCheck must find a failure with dozens of faults and shrink it to a handful, and
/// the saved file must reproduce a violation of the same property.
/// </summary>
internal static class ShrinkProof
{
    public const int AtLeastAtFirst = 24;

    public const int AtMostInTheEnd = 6;

    private const int MostRuns = 100;

    private const int MostShrinkingRuns = 400;

    /// <summary>One mutant that any workload exposes, and one that needs a precisely timed crash.</summary>
    private static readonly Mutant[] Mistakes = [Mutant.WallClockStamps, Mutant.AcknowledgedBeforeSync];

    /// <summary>Returns the numbers of mutants for which the proof passed and failed.</summary>
    public static (int Passed, int Failed) Run(Action<string> tell)
    {
        int passed = Mistakes.Count(bug => Holds(bug, tell));
        return (passed, Mistakes.Length - passed);
    }

    private static bool Holds(Mutant bug, Action<string> tell)
    {
        int runs = 0;
        PropertyFailure? failure = null;
        for (ulong replay = 1; replay <= MostRuns && failure is null; replay++)
        {
            // The original run must have many faults; shrunk runs may have any number.
            if (RunProperty.Draw(replay).Schedule.Events.Count < AtLeastAtFirst) continue;
            failure = RunProperty.FindFailure(replay, MostShrinkingRuns, run =>
            {
                runs++;
                return MutantSuite.RunWith(bug, run);
            });
        }

        if (failure is null)
        {
            tell($"{bug}: none of {runs} runs failed");
            return false;
        }

        string path = CaseCommands.PathOf($"planted-{bug}.json");
        CaseCommands.Report(failure.Smallest, failure.Verdict, path);
        RunVerdict again = MutantSuite.RunWith(bug, RunCase.Parse(File.ReadAllText(path)));
        RunVerdict control = MutantSuite.RunWith(Mutant.None, RunCase.Parse(File.ReadAllText(path)));
        int before = failure.First.Schedule.Events.Count;
        int after = failure.Smallest.Schedule.Events.Count;
        tell($"{bug}: {before} faults shrunk to {after} in {runs} runs, replayed from {path}: {again.Property}, without the mutant: {control.Property ?? "passes"}");
        return before >= AtLeastAtFirst && after <= AtMostInTheEnd && again.Property == failure.Verdict.Property && !control.Failed;
    }
}
