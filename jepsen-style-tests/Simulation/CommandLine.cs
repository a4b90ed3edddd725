using System.Globalization;

namespace RaftQueue.Simulation;

/// <summary>Dispatches the command line to the requested command.</summary>
internal static class CommandLine
{
    /// <summary>
    /// The stack size of the threads that run simulations. Task continuations must run inline for a run to be deterministic, and
    /// the runtime moves them to another thread if too little stack is left.
    /// </summary>
    public const int StackBytes = 16 * 1024 * 1024;

    /// <summary>Runs the command and returns the exit code.</summary>
    /// <exception cref="InputException">An input is invalid.</exception>
    public static int Run(RunnerOptions options)
    {
        if (options.MutantNames is { } mutants)
            return MutantBuild.Run(mutants, options.Plain, options.Workers);
        MutantBuild.Check(options.MutantName);
        if (options.SaveLogs is { } directory)
            return PreviousVersionLogs.Save(directory, (byte)options.LogVersion!.Value, options.Fixed!.Value, options.Workers);
        if (options.Shrink is { } shrink)
        {
            RunCase failing = ulong.TryParse(shrink, NumberStyles.None, CultureInfo.InvariantCulture, out ulong failingSeed)
                ? RunCase.Draw(failingSeed)
                : InputFiles.Case(shrink);
            return OnOwnThread(options, () => CaseCommands.Shrink(failing));
        }

        if (options.Seed is { } seed)
        {
            RunCase run = OneSeed.CaseOf(seed, options);
            return OnOwnThread(options, () => OneSeed.Run(run, options.Verbose));
        }

        if (options.Schedule is not { } path)
            return new SeedRunner(options, options.Corpus is { } corpus ? InputFiles.Seeds(corpus) : []).Run();
        RunCase saved = InputFiles.Case(path);
        return OnOwnThread(options, () => CaseCommands.Replay(saved, path, options.Verbose));
    }

    /// <summary>
    /// Runs the action on a new thread with the same stack size as the seed runner's workers, so that a replay behaves like the
    /// original run. The selected mutant, if any, is activated on that thread.
    /// </summary>
    private static int OnOwnThread(RunnerOptions options, Func<int> act)
    {
        int code = 0;
        var worker = new Thread(
            () =>
            {
                MutantBuild.Activate(options.MutantName);
                code = act();
            },
            StackBytes
        );
        worker.Start();
        worker.Join();
        return code;
    }
}
