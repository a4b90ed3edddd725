using System.Globalization;

namespace RaftQueue.Simulation;

/// <summary>Dispatches the command line to the requested command.</summary>
internal static class CommandLine
{
    /// <summary>
    /// Continuations run inline on the thread that completes their task. With too little stack, the runtime would move them to
    /// another thread.
    /// </summary>
    public const int StackBytes = 16 * 1024 * 1024;

    /// <summary>Runs the command and returns the exit code.</summary>
    /// <exception cref="InputException">An input is invalid.</exception>
    public static int Run(RunnerOptions options)
    {
        if (options.MutantNames is { } mutants)
            return MutantBuild.Run(mutants, options.Plain, options.Workers);
        MutantBuild.Check(options.MutantName);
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
    /// Runs on a thread with the same stack size as the runner's threads, so that a run behaves identically. A mutant is
    /// activated per thread.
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
