namespace RaftQueue.Primitives;

public static class RandomSourceExtensions
{
    /// <summary>
    /// Returns a uniformly distributed value in [0, <paramref name="exclusiveMax"/>). <paramref name="exclusiveMax"/> must be at
    /// least 1.
    /// </summary>
    public static long NextBelow(this IRandomSource random, long exclusiveMax)
    {
        Invariant.That(exclusiveMax > 0, "the range of a random value is not empty");
        return (long)(((UInt128)random.NextUInt64() * (UInt128)(ulong)exclusiveMax) >> 64);
    }
}
