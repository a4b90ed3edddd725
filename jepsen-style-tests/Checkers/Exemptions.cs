namespace RaftQueue.Checkers;

/// <summary>Counts how often each <see cref="Exemption"/> was used. Not thread-safe.</summary>
public sealed class Exemptions
{
    private static readonly Exemption[] All = Enum.GetValues<Exemption>();

    private readonly long[] _uses = new long[All.Length];

    public long this[Exemption exemption] => _uses[(int)exemption];

    /// <summary>
    /// Returns <paramref name="applies"/>, and counts a use if it is true. Call this last in a condition, so that only the cases
    /// that would otherwise fail are counted.
    /// </summary>
    public bool Allow(Exemption exemption, bool applies)
    {
        Count(exemption, applies ? 1 : 0);
        return applies;
    }

    public void Count(Exemption exemption, long times = 1) => _uses[(int)exemption] += times;

    public void Add(Exemptions other)
    {
        ArgumentNullException.ThrowIfNull(other);
        foreach (Exemption exemption in All)
            Count(exemption, other[exemption]);
    }

    /// <summary>Lists every exemption with its count, including those that were never used.</summary>
    public override string ToString() => string.Join(", ", All.Select(exemption => $"{exemption} {this[exemption]}"));
}
