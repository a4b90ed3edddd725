using System.Globalization;

namespace RaftQueue.Simulation;

/// <summary>The commands that work on a single run: shrinking a failure and replaying one from a file.</summary>
internal static class CaseCommands
{
    private const int MaxRuns = 2_000;

    /// <summary>
    /// Implements <c>--shrink</c> for a seed or a file: reduces the run as far as it still violates the same property.
    /// </summary>
    public static int Shrink(RunCase run)
    {
        var verdict = RunVerdict.Of(run);
        if (verdict.Property is not { } property)
        {
            Console.WriteLine($"{run}\npasses: there is nothing to shrink");
            return 0;
        }

        Console.WriteLine($"fails with {run.Schedule.Events.Count} faults: {verdict.Headline}");
        (RunCase smallest, int runs) = Shrinker.Reduce(run, candidate => RunVerdict.Of(candidate).Property == property, MaxRuns);
        Console.WriteLine($"smallest failing case after {runs} runs:");
        Report(smallest, RunVerdict.Of(smallest), PathOf($"failure-{run.Seed}.json"));
        return 1;
    }

    /// <summary>Implements <c>--schedule FILE</c>: replays the run that a failure saved.</summary>
    public static int Replay(RunCase run, string path, bool verbose)
    {
        using SeedRun prepared = run.Prepare();
        if (verbose)
            prepared.Watch = Console.WriteLine;
        var verdict = RunVerdict.Of(prepared);
        Console.WriteLine(verdict.Failed ? Describe(run, verdict, path) : $"{run}\npasses");
        return verdict.Failed ? 1 : 0;
    }

    /// <summary>Saves a failing run to a file for replay and prints its report.</summary>
    public static void Report(RunCase run, RunVerdict verdict, string path)
    {
        File.WriteAllText(path, run.ToText());
        Console.WriteLine(Describe(run, verdict, path));
    }

    /// <summary>Returns the path for a failure's file. It is next to the executable, outside version control.</summary>
    public static string PathOf(string name) => Path.Combine(AppContext.BaseDirectory, name);

    public static string Describe(RunCase run, RunVerdict verdict, string path) =>
        $"fails: {verdict.Headline}\n{Details(run, verdict, path)}";

    /// <summary>Returns the replay command, a description of the run and the failure report.</summary>
    public static string Details(RunCase run, RunVerdict verdict, string path) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"replay: dotnet run -c Release --project jepsen-style-tests/Simulation -- --schedule {path}\n{run}\n"
                + $"{verdict.Describe()}"
        );
}
