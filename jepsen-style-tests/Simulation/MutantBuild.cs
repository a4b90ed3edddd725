using RaftQueue.Primitives;
#if !MUTANTS
using System.Diagnostics;
#endif

namespace RaftQueue.Simulation;

/// <summary>
/// Implements <c>--mutants</c> and <c>--mutant</c>. Mutants exist only in a separate build, which mutants/run.sh creates and
/// runs.
/// </summary>
internal static class MutantBuild
{
    /// <summary>
    /// Throws <see cref="InputException"/> for the first unknown name, before minutes are spent on the mutant build.
    /// </summary>
    public static void CheckNames(IEnumerable<string> bugs)
    {
        string[] known = [.. Enum.GetNames<Mutant>().Where(name => name != nameof(Mutant.None))];
        foreach (string bug in bugs)
        {
            // Compare names, because enum parsing would also accept numbers.
            if (!known.Contains(bug, StringComparer.Ordinal)) throw new InputException($"'{bug}' is not a mutant; the mutants are: {string.Join(' ', known)}");
        }
    }

#if MUTANTS
    public static int Run(IReadOnlyList<string> bugs, bool plain, int workers)
    {
        CheckNames(bugs);
        return plain ? PlainCommand.Run(bugs, workers) : MutantCommand.Run(bugs, workers);
    }

    /// <summary>Throws <see cref="InputException"/> if the name is not a mutant.</summary>
    public static void Check(string? bug) => CheckNames(bug is null ? [] : [bug]);

    /// <summary>Activates the mutant on the current thread.</summary>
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

    /// <summary>Throws <see cref="InputException"/> for any name, because this build has no mutants.</summary>
    public static void Check(string? bug)
    {
        if (bug is not null) throw new InputException("--mutant requires the build that jepsen-style-tests/mutants/run.sh creates in out/mutants");
    }

    public static void Plant(string? bug) => Check(bug);

    /// <summary>Finds the project directory among the ancestors of the executable's directory.</summary>
    private static string ProjectDirectory()
    {
        for (DirectoryInfo? at = new(AppContext.BaseDirectory); at is not null; at = at.Parent)
        {
            if (at.EnumerateFiles("RaftQueue.Simulation.csproj").Any()) return at.FullName;
        }

        throw new InputException("the mutant build requires the simulation's source code");
    }
#endif
}
