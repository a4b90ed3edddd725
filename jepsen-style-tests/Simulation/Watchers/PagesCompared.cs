namespace RaftQueue.Simulation;

/// <summary>Counts the comparisons of pages at equal indexes.</summary>
/// <param name="Times">The number of comparisons.</param>
/// <param name="Checkpoints">How many of them involved a checkpoint.</param>
/// <param name="HighestIndex">The highest index that was compared.</param>
internal readonly record struct PagesCompared(long Times, long Checkpoints, long HighestIndex)
{
    public static PagesCompared operator +(PagesCompared one, PagesCompared other) =>
        new(one.Times + other.Times, one.Checkpoints + other.Checkpoints, Math.Max(one.HighestIndex, other.HighestIndex));
}
