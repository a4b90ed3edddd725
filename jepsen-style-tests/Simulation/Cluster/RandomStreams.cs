using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// The named random streams of a run. Each is derived from the seed, a name and up to two numbers, so that what one component
/// consumes (or no longer consumes, after shrinking) does not affect the others.
/// </summary>
internal readonly record struct RandomStreams(ulong Seed)
{
    private const ulong FnvOffset = 14695981039346656037;
    private const ulong FnvPrime = 1099511628211;

    public SplitMix64 Open(string name, long first = 0, long second = 0) => new(SeedOf(name, first, second));

    public ulong SeedOf(string name, long first = 0, long second = 0)
    {
        ulong hash = FnvOffset;
        foreach (char character in name)
            hash = (hash ^ character) * FnvPrime;
        hash = SplitMix64.Mix(hash + Seed);
        hash = SplitMix64.Mix(hash + (ulong)first);
        return SplitMix64.Mix(hash ^ (ulong)second);
    }
}
