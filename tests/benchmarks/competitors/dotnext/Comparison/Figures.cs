namespace RaftQueue.PeerOnDotNext.Comparison;

internal static class Figures
{
    /// <summary>Returns the median (the upper one for an even count), or NaN if there are no numbers.</summary>
    public static double Median(IEnumerable<double> numbers)
    {
        double[] ordered = [.. numbers.Order()];
        return ordered.Length == 0 ? double.NaN : ordered[ordered.Length / 2];
    }
}
