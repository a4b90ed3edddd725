using FsCheck;
using FsCheck.Fluent;
using RaftQueue.Nemesis;
using RaftQueue.Simulation;

namespace RaftQueue.Failover;

/// <summary>The FsCheck property that a scenario breaks no promise.</summary>
internal static class ScenarioProperty
{
    /// <summary>Checks one scenario, and shrinks it if it fails. A candidate counts only if it breaks the same promise.</summary>
    /// <param name="run">Runs a scenario, and returns the promises that it broke, the most fundamental first.</param>
    /// <param name="mayShrink">Returns whether there is time for another candidate.</param>
    /// <returns>The smallest scenario that was seen to fail, or null if the generated one passed.</returns>
    public static Scenario? FindFailure(
        Gen<Scenario> scenarios,
        int seed,
        Func<Scenario, IReadOnlyList<string>> run,
        Func<bool> mayShrink
    )
    {
        Scenario? smallest = null;
        string? promise = null;
        Exception? bug = null;
        bool Holds(Scenario scenario)
        {
            if (bug is not null || (smallest is not null && !mayShrink()))
                return true;
            try
            {
                IReadOnlyList<string> broken = run(scenario);
                promise ??= broken is [var first, ..] ? first : null;
                if (promise is null || !broken.Contains(promise, StringComparer.Ordinal))
                    return true;
                smallest = scenario;
                return false;
            }
            catch (Exception exception)
            {
                // FsCheck would take this for a failure, and spend minutes shrinking a bug of the suite.
                bug = exception;
                return true;
            }
        }

        Rnd random = Schedule.RandomOf(seed);
        Prop.ForAll(Arb.From(scenarios, scenario => scenario.Smaller()), Holds)
            .Check(Config.Quick.WithMaxTest(1).WithReplay(random.Seed, random.Gamma).WithRunner(new SilentRunner()));
        return bug is null ? smallest : throw new InvalidOperationException("The suite itself failed.", bug);
    }
}
