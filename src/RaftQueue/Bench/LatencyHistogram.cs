using System.Diagnostics;
using System.Text.Json.Nodes;
using RaftQueue.Output;

namespace RaftQueue.Bench;

/// <summary>
/// A fixed-size histogram of durations. Each bucket is about 1% wider than the previous one, so percentiles are overestimated by
/// at most that much. It supports one writer. A reader on another thread may see slightly stale counts.
/// </summary>
internal sealed class LatencyHistogram
{
    private const double BucketsPerDoubling = 64;
    private readonly long[] _buckets = new long[64 * 64];

    public long Count { get; private set; }

    public double MaxMs { get; private set; }

    /// <summary>Records a duration.</summary>
    /// <param name="stopwatchTicks">The difference between two <see cref="Stopwatch.GetTimestamp"/> values.</param>
    public void Record(long stopwatchTicks)
    {
        double nanoseconds = Math.Max(1, stopwatchTicks * (1e9 / Stopwatch.Frequency));
        _buckets[(int)(Math.Log2(nanoseconds) * BucketsPerDoubling)]++;
        MaxMs = Math.Max(MaxMs, Math.Round(nanoseconds / 1e6, 4));
        Count++;
    }

    public static LatencyHistogram Sum(IEnumerable<LatencyHistogram> parts)
    {
        var sum = new LatencyHistogram();
        foreach (LatencyHistogram part in parts)
        {
            for (int i = 0; i < sum._buckets.Length; i++)
                sum._buckets[i] += part._buckets[i];
            sum.MaxMs = Math.Max(sum.MaxMs, part.MaxMs);
            sum.Count += part.Count;
        }

        return sum;
    }

    /// <summary>Returns a percentile in milliseconds, or 0 if nothing was recorded.</summary>
    /// <param name="quantile">The quantile, greater than 0 and at most 1. The median is 0.5.</param>
    public double PercentileMs(double quantile)
    {
        long left = (long)Math.Ceiling(Count * quantile);
        int bucket = 0;
        while ((left -= _buckets[bucket]) > 0)
            bucket++;
        return Math.Min(MaxMs, Math.Round(Math.Pow(2, (bucket + 1) / BucketsPerDoubling) / 1e6, 4));
    }

    /// <summary>Returns the table cells for COUNT, PER SECOND, P50 ms, P90 ms, P99 ms, P99.9 ms and MAX ms.</summary>
    public Cell[] Cells(TimeSpan elapsed) =>
        [
            $"{Count:N0}",
            $"{Count / elapsed.TotalSeconds:N0}",
            .. new[] { PercentileMs(0.5), PercentileMs(0.9), PercentileMs(0.99), PercentileMs(0.999), MaxMs }.Select(
                ms => new Cell($"{ms:0.00}")
            ),
        ];

    public JsonObject ToJson() =>
        new JsonObject
        {
            ["count"] = Count,
            ["p50Ms"] = PercentileMs(0.5),
            ["p90Ms"] = PercentileMs(0.9),
            ["p99Ms"] = PercentileMs(0.99),
            ["p999Ms"] = PercentileMs(0.999),
            ["maxMs"] = MaxMs,
        };
}
