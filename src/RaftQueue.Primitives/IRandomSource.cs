namespace RaftQueue.Primitives;

/// <summary>An injectable source of randomness, so that a simulation can be replayed.</summary>
public interface IRandomSource
{
    /// <summary>Returns a uniformly distributed 64-bit value.</summary>
    ulong NextUInt64();
}
