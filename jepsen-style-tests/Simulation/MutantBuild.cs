using RaftQueue.Primitives;
#if !MUTANTS
using System.Diagnostics;
#endif

namespace RaftQueue.Simulation;

/// <summary>
/// Implements <c>--mutants</c> and <c>--mutant</c>. Mutants are deliberate bugs that test whether the checkers catch them. They
/// exist only in a separate build, which mutants/run.sh creates and runs.
/// </summary>
internal static class MutantBuild
{
    /// <summary>
    /// Throws <see cref="InputException"/> for the first unknown name, before minutes are spent on the mutant build.
    /// </summary>
    public static void CheckNames(IEnumerable<string> mutants)
    {
        string[] known = [.. Enum.GetNames<Mutant>().Where(name => name != nameof(Mutant.None))];
        foreach (string mutant in mutants)
        {
            // Compare names, because enum parsing would also accept numbers.
            if (!known.Contains(mutant, StringComparer.Ordinal))
                throw new InputException($"'{mutant}' is not a mutant; the mutants are: {string.Join(' ', known)}");
        }
    }

#if MUTANTS
    public static int Run(IReadOnlyList<string> mutants, bool plain, int workers)
    {
        CheckNames(mutants);
        return plain ? PlainCommand.Run(mutants, workers) : MutantCommand.Run(mutants, workers);
    }

    /// <summary>Throws <see cref="InputException"/> if the name is not a mutant.</summary>
    public static void Check(string? mutant) => CheckNames(mutant is null ? [] : [mutant]);

    /// <summary>
    /// Activates the named mutant (a deliberately introduced bug) on the current thread, or none if the name is null.
    /// </summary>
    public static void Activate(string? mutant) => Mutants.Active = mutant is null ? Mutant.None : Enum.Parse<Mutant>(mutant);
#else
    public static int Run(IReadOnlyList<string> mutants, bool plain, int workers)
    {
        CheckNames(mutants);
        string[] arguments = ["--workers", $"{workers}", .. plain ? ["--plain"] : Array.Empty<string>(), .. mutants];
        using Process process = Process.Start(Path.Combine(ProjectDirectory(), "../mutants/run.sh"), arguments);
        process.WaitForExit();
        return process.ExitCode;
    }

    /// <summary>Throws <see cref="InputException"/> for any name, because this build has no mutants.</summary>
    public static void Check(string? mutant)
    {
        if (mutant is not null)
            throw new InputException("--mutant requires the build that jepsen-style-tests/mutants/run.sh creates in out/mutants");
    }

    public static void Activate(string? mutant) => Check(mutant);

    /// <summary>Finds the project directory among the ancestors of the executable's directory.</summary>
    private static string ProjectDirectory()
    {
        for (DirectoryInfo? at = new(AppContext.BaseDirectory); at is not null; at = at.Parent)
        {
            if (at.EnumerateFiles("RaftQueue.Simulation.csproj").Any())
                return at.FullName;
        }

        throw new InputException("the mutant build requires the simulation's source code");
    }
#endif
}
