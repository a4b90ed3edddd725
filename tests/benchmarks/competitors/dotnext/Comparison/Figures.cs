namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>What a table says of many numbers.</summary>
internal static class Figures
{
    /// <summary>The middle one, the upper of two; not a number where there is none.</summary>
    public static double Median(IEnumerable<double> numbers)
    {
        double[] ordered = [.. numbers.Order()];
        return ordered.Length == 0 ? double.NaN : ordered[ordered.Length / 2];
    }
}
