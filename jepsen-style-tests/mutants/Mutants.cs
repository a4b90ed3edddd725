namespace RaftQueue.Primitives;

/// <summary>Which mistake is in effect. Only the build that has them has this.</summary>
public static class Mutants
{
    private static readonly Mutant OfProcess =
        Environment.GetEnvironmentVariable("RAFTQUEUE_MUTANT") is { Length: > 0 } name ? Enum.Parse<Mutant>(name) : Mutant.None;

    [ThreadStatic]
    private static Mutant _ofThread;

    /// <summary>On this thread, as a simulated cluster runs on one; else what the environment names for the whole process.</summary>
    public static Mutant Active
    {
        get => _ofThread == Mutant.None ? OfProcess : _ofThread;
        set => _ofThread = value;
    }
}
