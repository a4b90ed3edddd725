namespace RaftQueue.Primitives;

/// <summary>Selects the active mutant. This class exists only in the mutant build.</summary>
public static class Mutants
{
    private static readonly Mutant ProcessMutant = Environment.GetEnvironmentVariable("RAFTQUEUE_MUTANT") is { Length: > 0 } name
        ? Enum.Parse<Mutant>(name)
        : Mutant.None;

    [ThreadStatic]
    private static Mutant _threadMutant;

    /// <summary>
    /// The mutant that is active on this thread, which is how a simulated cluster selects one. Defaults to the one that the
    /// environment names for the whole process.
    /// </summary>
    public static Mutant Active
    {
        get => _threadMutant == Mutant.None ? ProcessMutant : _threadMutant;
        set => _threadMutant = value;
    }
}
