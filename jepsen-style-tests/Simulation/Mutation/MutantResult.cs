namespace RaftQueue.Simulation;

/// <summary>The result for one mutant.</summary>
/// <param name="Case">The mutant and its runs.</param>
/// <param name="Finding">The expected finding, or null if no run produced it.</param>
/// <param name="Properties">All properties violated by the run that caught the mutant, or the other findings if none did.</param>
/// <param name="Seeds">The number of runs executed.</param>
/// <param name="Control">How the catching run fails without the mutant; null if it passes.</param>
/// <param name="Seconds">The elapsed time.</param>
internal sealed record MutantResult(
    MutantCase Case,
    Finding? Finding,
    string Properties,
    int Seeds,
    string? Control,
    double Seconds
)
{
    public bool Caught => Finding is not null && Control is null;
}
