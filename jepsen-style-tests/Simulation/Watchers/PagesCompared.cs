namespace RaftQueue.Simulation;

/// <summary>Counts how often the state pages of different nodes were compared at the same log index.</summary>
/// <param name="Times">The number of comparisons.</param>
/// <param name="Checkpoints">How many of them involved a checkpoint.</param>
/// <param name="HighestIndex">The highest index that was compared.</param>
internal readonly record struct PagesCompared(long Times, long Checkpoints, long HighestIndex)
{
    public static PagesCompared operator +(PagesCompared one, PagesCompared other) =>
        new(one.Times + other.Times, one.Checkpoints + other.Checkpoints, Math.Max(one.HighestIndex, other.HighestIndex));
}
