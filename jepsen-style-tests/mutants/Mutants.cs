namespace RaftQueue.Primitives;

/// <summary>
/// Selects the active mutant, a deliberate bug that the tests must catch. This class exists only in the Mutants build
/// configuration.
/// </summary>
public static class Mutants
{
    private static readonly Mutant ProcessMutant = Environment.GetEnvironmentVariable("RAFTQUEUE_MUTANT") is { Length: > 0 } name
        ? Enum.Parse<Mutant>(name)
        : Mutant.None;

    [ThreadStatic]
    private static Mutant _threadMutant;

    /// <summary>
    /// The mutant (deliberate bug) that is active on this thread, so that each simulated cluster can run with its own. Defaults
    /// to the one that the environment names for the whole process.
    /// </summary>
    public static Mutant Active
    {
        get => _threadMutant == Mutant.None ? ProcessMutant : _threadMutant;
        set => _threadMutant = value;
    }
}
