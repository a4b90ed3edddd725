namespace RaftQueue.Simulation;

/// <summary>The result of trying to catch one mutant.</summary>
/// <param name="Finding">The expected finding, or null if no run produced it.</param>
/// <param name="Properties">All properties violated by the run that caught the mutant, or the other findings if none did.</param>
/// <param name="Seeds">The number of runs executed.</param>
/// <param name="Control">
/// The failure of the same run without the mutant, which would make the catch a false alarm; null if that run passes.
/// </param>
internal sealed record MutantResult(
    MutantCase Case,
    Finding? Finding,
    string Properties,
    int Seeds,
    string? Control,
    double Seconds
)
{
    /// <summary>The seed of the run that caught the mutant.</summary>
    public ulong? Seed { get; init; }

    public bool Caught => Finding is not null && Control is null;
}
