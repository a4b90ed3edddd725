using System.Globalization;

namespace RaftQueue.Simulation;

/// <summary>
/// Implements <c>--mutants --plain [MUTANT...]</c>: reports how many ordinary simulation seeds it takes until any check detects
/// each mutant (a deliberate bug). An undetected mutant is not a failure, because some need a fault sequence that seeds rarely
/// generate.
/// </summary>
internal static class PlainCommand
{
    private const int MaxSeeds = 120;

    public static int Run(IReadOnlyList<string> names, int workers)
    {
        List<MutantCase> cases =
        [
            .. MutantCommand
                .CasesOf(names)
                .Select(mutantCase => new MutantCase(mutantCase.Mutation, Expected: null, MaxSeeds, Shapes.Any)),
        ];
        IReadOnlyList<MutantResult> results = new MutantSuite(cases, workers).Run(Report);
        Console.WriteLine("\n  mutant                            plain seeds  findings");
        foreach (MutantResult result in results)
        {
            string seeds = result.Caught ? result.Seeds.ToString(CultureInfo.InvariantCulture) : $"> {MaxSeeds}";
            Console.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"  {result.Case.Mutation, -32}  {seeds, 11}  {(result.Caught ? result.Properties : "")}"
                )
            );
        }

        Console.WriteLine($"{results.Count(result => result.Caught)} of {results.Count} found by {MaxSeeds} plain seeds");
        return 0;
    }

    private static void Report(MutantResult result) =>
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{result.Case.Mutation}: {(result.Caught ? "found" : "not found")} after {result.Seeds} seeds, "
                    + $"{result.Seconds:F0} s: {result.Finding?.Headline} {result.Control}"
            )
        );
}
