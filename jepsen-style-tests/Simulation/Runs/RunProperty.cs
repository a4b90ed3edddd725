using FsCheck;
using FsCheck.Fluent;

namespace RaftQueue.Simulation;

/// <summary>
/// The FsCheck property that no run fails. FsCheck generates plans, workloads and fault schedules, and shrinks those that fail.
/// Each run is a separate check with its own replay number, so that it can be reproduced alone and runs can use all cores.
/// </summary>
internal static class RunProperty
{
    private const int MaxSize = 60;

    private static readonly Arbitrary<RunCase> RunsOfOneRelease = Arb.From(RunGenerator.Runs(), Shrinker.Smaller);

    private static readonly Arbitrary<RunCase> Runs = Arb.From(
        RunGenerator.Runs().Select(RunGenerator.WithReleases),
        Shrinker.Smaller
    );

    /// <summary>Returns the run that FsCheck generates from the seed <c>replay</c>.</summary>
    public static RunCase Draw(ulong replay, bool mayMixReleases = true)
    {
        RunCase? generated = null;
        RunVerdict Keep(RunCase run)
        {
            generated = run;
            return RunVerdict.Passed;
        }

        FindFailure(replay, 1, Keep, mayMixReleases);
        return generated!;
    }

    /// <summary>
    /// Returns null if the run of a replay number passes, or else the shrunk failure. Shrinking ignores candidates that violate a
    /// different property.
    /// </summary>
    /// <param name="replay">FsCheck's seed; the same number always generates the same run.</param>
    /// <param name="maxRuns">The number of runs after which shrinking stops.</param>
    /// <param name="check">Executes and checks one run.</param>
    /// <param name="mayMixReleases">False omits the rolling upgrade that some runs have.</param>
    public static PropertyFailure? FindFailure(
        ulong replay,
        int maxRuns,
        Func<RunCase, RunVerdict> check,
        bool mayMixReleases = true
    )
    {
        PropertyFailure? found = null;
        int runs = 0;
        bool Holds(RunCase run)
        {
            if (runs == maxRuns)
                return true;
            runs++;
            RunVerdict verdict = check(run);
            if (!verdict.Failed || (found is not null && verdict.Property != found.Verdict.Property))
                return true;
            found = new PropertyFailure(found?.First ?? run, run, verdict);
            return false;
        }

        Prop.ForAll(mayMixReleases ? Runs : RunsOfOneRelease, Holds).Check(ConfigOf(replay));
        return found;
    }

    /// <summary>Returns the configuration of a silent check of the one case that a replay number generates.</summary>
    public static Config ConfigOf(ulong replay)
    {
        // Derive FsCheck's size parameter, which controls the number of faults, from the seed. Each check has only one run, so
        // FsCheck would not vary the size itself.
        int size = 1 + (int)(replay % MaxSize);
        // FsCheck's seed is a pair of numbers, of which the second must be odd.
        return Config
            .Quick.WithMaxTest(1)
            .WithStartSize(size)
            .WithEndSize(size)
            .WithRunner(new SilentRunner())
            .WithReplay(replay, (2 * replay) + 1);
    }

    /// <summary>
    /// Executes the run that FsCheck generates from the seed <c>replay</c>, with all checkers. A failure is reported before it is
    /// shrunk, and is saved to a file so that it can be reproduced.
    /// </summary>
    public static SeedOutcome Check(ulong replay, int maxRuns, Action<string> report)
    {
        string path = CaseCommands.PathOf($"failure-property-{replay}.json");
        SeedOutcome? outcome = null;
        PropertyFailure? failure = FindFailure(replay, maxRuns, run =>
        {
            using SeedRun prepared = run.Prepare();
            var verdict = RunVerdict.Of(prepared);
            if (outcome is null && verdict.Failed)
            {
                File.WriteAllText(path, run.ToText());
                report($"FsCheck {replay} failed (saved to {path}); shrinking: {verdict.Headline}");
            }

            outcome ??= SeedOutcome.Of(run.Seed, prepared) with { IsProperty = true };
            return verdict;
        });
        if (failure is null)
            return outcome!;
        File.WriteAllText(path, failure.Smallest.ToText());
        return outcome! with { Failure = failure.Describe(replay, path) };
    }
}
