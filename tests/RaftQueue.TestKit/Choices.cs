using RaftQueue.Primitives;

namespace RaftQueue.TestKit;

/// <summary>Generates the random choices for one step of a randomized test from that step's seed.</summary>
public sealed class Choices(int seed)
{
    private readonly SplitMix64 _random = new((ulong)seed);

    public int Below(int count) => (int)_random.NextBelow(count);

    public bool OneIn(int count) => Below(count) == 0;

    public T Of<T>(params T[] values) => values[Below(values.Length)];
}
