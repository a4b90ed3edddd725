namespace RaftQueue.Harness;

/// <summary>
/// How long a fault that leaves a majority may interrupt the cluster. The bounds follow from docs/reference/timeouts.md, and
/// apply to times without <see cref="MachineStalls"/>.
/// </summary>
internal static class Outages
{
    /// <summary>The default of <c>ElectionTimeoutMs</c>.</summary>
    public const double ElectionTimeoutSeconds = 0.3;

    /// <summary>A follower waits for up to two election timeouts, and a split vote takes that long again.</summary>
    public const double MaxMedianSeconds = 4 * ElectionTimeoutSeconds;

    /// <summary>The default of <c>LeaderWaitMs</c>, after which nodes reject requests.</summary>
    public const double MaxSeconds = 10 * ElectionTimeoutSeconds;

    /// <summary>A client leaves a silent node after 1.5 s and a probe of 1 s.</summary>
    public const double SilentNodeSeconds = 2.5;

    /// <summary>A single interruption may be bad luck. Of two, the shorter counts.</summary>
    private const int MinSamples = 2;

    /// <summary>
    /// Returns a sentence if the median of the interruptions exceeds <see cref="MaxMedianSeconds"/>, or else null.
    /// </summary>
    public static string? CheckMedian(IEnumerable<double> seconds)
    {
        double[] sorted = [.. seconds.Order()];
        return sorted.Length >= MinSamples && sorted[(sorted.Length - 1) / 2] is > MaxMedianSeconds and var median
            ? $"After {sorted.Length} faults of the leader, the median interruption was {median:0.0} s, "
                + $"although an election takes at most {MaxMedianSeconds:0.0} s."
            : null;
    }
}
