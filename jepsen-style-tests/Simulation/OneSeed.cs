namespace RaftQueue.Simulation;

/// <summary>Replays a single seed for debugging.</summary>
internal static class OneSeed
{
    /// <summary>Returns the seed's run, with its faults replaced by the schedule file if one was given.</summary>
    public static RunCase CaseOf(ulong seed, RunnerOptions options)
    {
        RunCase generated = RunCase.Draw(seed);
        return options.Schedule is { } file ? generated with { Schedule = InputFiles.Schedule(file, generated.Plan) } : generated;
    }

    public static int Run(RunCase run, bool verbose)
    {
        Console.WriteLine($"{run.Plan}\n{run.Workload}\n{run.Schedule}");
        SeedOutcome outcome = SeedOutcome.Of(run.Seed, () =>
        {
            SeedRun prepared = run.Prepare();
            if (verbose)
                prepared.Watch = Console.WriteLine;
            return prepared;
        });
        Console.WriteLine(outcome.Failure ?? $"seed {run.Seed} passed");
        Console.WriteLine($"hash {outcome.Hash:x16}, {outcome.Events} events, {outcome.SimulatedSeconds:F1} simulated seconds");
        Console.WriteLine(outcome.Passed ? "1 passed, 0 failed" : "0 passed, 1 failed");
        return outcome.Passed ? 0 : 1;
    }
}
