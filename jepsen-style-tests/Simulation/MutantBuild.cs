using RaftQueue.Primitives;
#if !MUTANTS
using System.Diagnostics;
#endif

namespace RaftQueue.Simulation;

/// <summary><c>--mutants</c> and <c>--mutant</c>: the mistakes are in a build of their own, made and started by planted/run.sh.</summary>
internal static class MutantBuild
{
    /// <summary>Throws <see cref="InputException"/> for the first name that is no mistake: the build that has them takes minutes.</summary>
    public static void CheckNames(IEnumerable<string> bugs)
    {
        string[] known = [.. Enum.GetNames<Mutant>().Where(name => name != nameof(Mutant.None))];
        foreach (string bug in bugs)
        {
            // Numbers would be read as values too.
            if (!known.Contains(bug, StringComparer.Ordinal)) throw new InputException($"'{bug}' is not planted; there are: {string.Join(' ', known)}");
        }
    }

#if MUTANTS
    public static int Run(IReadOnlyList<string> bugs, bool plain, int workers)
    {
        CheckNames(bugs);
        return plain ? PlainCommand.Run(bugs, workers) : MutantCommand.Run(bugs, workers);
    }

    /// <summary>Throws <see cref="InputException"/> for what is no mistake.</summary>
    public static void Check(string? bug) => CheckNames(bug is null ? [] : [bug]);

    /// <summary>On this thread.</summary>
    public static void Plant(string? bug) => Mutants.Active = bug is null ? Mutant.None : Enum.Parse<Mutant>(bug);
#else
    public static int Run(IReadOnlyList<string> bugs, bool plain, int workers)
    {
        CheckNames(bugs);
        string[] arguments = ["--workers", $"{workers}", .. plain ? ["--plain"] : Array.Empty<string>(), .. bugs];
        using Process planted = Process.Start(Path.Combine(ProjectDirectory(), "../mutants/run.sh"), arguments);
        planted.WaitForExit();
        return planted.ExitCode;
    }

    /// <summary>Throws <see cref="InputException"/> for any: this build has none.</summary>
    public static void Check(string? bug)
    {
        if (bug is not null) throw new InputException("--mutant needs the build that jepsen-style-tests/mutants/run.sh makes in out/mutants");
    }

    public static void Plant(string? bug) => Check(bug);

    /// <summary>Above the program's own directory.</summary>
    private static string ProjectDirectory()
    {
        for (DirectoryInfo? at = new(AppContext.BaseDirectory); at is not null; at = at.Parent)
        {
            if (at.EnumerateFiles("RaftQueue.Simulation.csproj").Any()) return at.FullName;
        }

        throw new InputException("the planted build needs the source of the simulation");
    }
#endif
}
