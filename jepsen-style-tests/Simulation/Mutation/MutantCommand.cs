using System.Globalization;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// Implements <c>--mutants [MUTANT...]</c> in the mutant build: reports which mutants are caught, by which property and after how
/// many runs.
/// </summary>
internal static class MutantCommand
{
    public static int Run(IReadOnlyList<string> names, int workers)
    {
        bool all = names.Count == 0;
        List<MutantCase> cases = CasesOf(names);
        // Shrinking uses one thread, so it runs first: in CI, other suites use the remaining cores only at the beginning.
        (int shrunk, int notShrunk) = all ? ShrinkProof.Run(Console.WriteLine) : (0, 0);
        IReadOnlyList<MutantResult> results = new MutantSuite(cases, workers).Run(Report);
        Console.WriteLine("\n  mutant                            caught by   after runs  all findings");
        foreach (MutantResult result in results)
        {
            string by =
                result.Finding is not { } finding ? "NOT CAUGHT"
                : result.Control is null ? finding.Property
                : "FALSE ALARM";
            Console.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"  {result.Case.Mutation, -32}  {by, -11}  {result.Seeds, 9}  "
                        + $"{(result.Finding is null ? "" : result.Properties)}"
                )
            );
        }

        if (all)
            ReportUndetectable();
        int passed = results.Count(result => result.Caught) + shrunk;
        int failed = results.Count(result => !result.Caught) + notShrunk;
        Console.WriteLine($"{passed} passed, {failed} failed");
        return failed == 0 ? 0 : 1;
    }

    /// <summary>
    /// Returns the named cases, or all cases if no name is given. Throws <see cref="InputException"/> for a mutant that no
    /// simulated run can expose.
    /// </summary>
    public static List<MutantCase> CasesOf(IReadOnlyList<string> names)
    {
        foreach ((Mutant mutant, string reason) in MutantCatalog.Others)
        {
            if (names.Contains(mutant.ToString(), StringComparer.Ordinal))
                throw new InputException($"{mutant} cannot be caught by the simulator: {reason}");
        }

        return
        [
            .. MutantCatalog.Caught.Where(mutantCase =>
                names.Count == 0 || names.Contains(mutantCase.Mutation.ToString(), StringComparer.Ordinal)
            ),
        ];
    }

    private static void Report(MutantResult result)
    {
        string verdict =
            result.Finding is null ? "NOT CAUGHT"
            : result.Control is null ? "caught"
            : "ALSO FAILS WITHOUT THE MUTANT";
        string seen = result.Finding is { } finding
            ? $"{finding.Headline} (seed {result.Seed}; all: {result.Properties})"
            : $"expected {result.Case.Expected}, found: {result.Properties}";
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{verdict}  {result.Case.Mutation} after {result.Seeds} runs, {result.Seconds:F0} s: {seen} {result.Control}"
            )
        );
    }

    private static void ReportUndetectable()
    {
        Console.WriteLine("not detectable by the simulator:");
        foreach ((Mutant mutant, string reason) in MutantCatalog.Others)
        {
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"  {mutant, -32}  {reason}"));
        }
    }
}
