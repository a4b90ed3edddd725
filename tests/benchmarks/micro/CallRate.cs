using System.Diagnostics;

namespace RaftQueue.Benchmarks;

/// <summary>Measures the throughput of concurrent callers that each make calls sequentially.</summary>
internal static class CallRate
{
    /// <summary>
    /// Enough rounds for the JIT to fully optimize the hot paths in the client and the nodes. On a slow machine, a leader needs
    /// more than 30 seconds of load for that.
    /// </summary>
    public const int WarmUpRounds = 12;

    /// <summary>Measures throughput in jobs per second.</summary>
    /// <param name="callers">The number of concurrent callers, each of which makes its calls sequentially.</param>
    /// <param name="duration">The time after which no new call starts.</param>
    /// <param name="call">Makes one call and returns the number of jobs that it processed.</param>
    public static async Task<double> MeasureAsync(int callers, TimeSpan duration, Func<Task<int>> call)
    {
        long done = 0;
        long start = Stopwatch.GetTimestamp();
        await Task.WhenAll(
                Enumerable
                    .Range(0, callers)
                    .Select(_ =>
                        Task.Run(async () =>
                        {
                            while (Stopwatch.GetElapsedTime(start) < duration)
                                Interlocked.Add(ref done, await call().ConfigureAwait(false));
                        })
                    )
            )
            .ConfigureAwait(false);
        return done / Stopwatch.GetElapsedTime(start).TotalSeconds;
    }

    /// <summary>Runs two measurements alternately and returns the median of each, excluding the warm-up rounds.</summary>
    public static async Task<(double One, double Other)> CompareAsync(
        int warmUpRounds,
        int rounds,
        Func<Task<double>> one,
        Func<Task<double>> other
    )
    {
        var ones = new List<double>();
        var others = new List<double>();
        for (int round = 0; round < warmUpRounds + rounds; round++)
        {
            double first = await one().ConfigureAwait(false);
            double second = await other().ConfigureAwait(false);
            if (round < warmUpRounds)
                continue;
            ones.Add(first);
            others.Add(second);
        }

        return (Median(ones), Median(others));
    }

    /// <summary>Returns the median (the upper one for an even count).</summary>
    public static double Median(IEnumerable<double> values)
    {
        double[] ordered = [.. values.Order()];
        return ordered[ordered.Length / 2];
    }
}
