using System.Diagnostics;

namespace RaftQueue.Benchmarks;

/// <summary>Counts what many callers get done who each make one call after the other.</summary>
internal static class CallRate
{
    /// <summary>Until .NET has compiled what is used most for the last time, in client and nodes. On a slow machine a leader needs over half a minute of load for that.</summary>
    public const int WarmUpRounds = 12;

    /// <summary>Jobs a second of <paramref name="callers"/>, of whom each makes a call after the other for <paramref name="length"/>.</summary>
    /// <param name="callers">How many calls are open.</param>
    /// <param name="length">No call begins later.</param>
    /// <param name="call">Gives how many jobs it was about.</param>
    public static async Task<double> MeasureAsync(int callers, TimeSpan length, Func<Task<int>> call)
    {
        long done = 0;
        long start = Stopwatch.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, callers).Select(_ => Task.Run(async () =>
        {
            while (Stopwatch.GetElapsedTime(start) < length) Interlocked.Add(ref done, await call().ConfigureAwait(false));
        }))).ConfigureAwait(false);
        return done / Stopwatch.GetElapsedTime(start).TotalSeconds;
    }

    /// <summary>Measures two ways in turns, and returns the median of each, after rounds that warm up.</summary>
    public static async Task<(double One, double Other)> CompareAsync(int warmUpRounds, int rounds, Func<Task<double>> one, Func<Task<double>> other)
    {
        var ones = new List<double>();
        var others = new List<double>();
        for (int round = 0; round < warmUpRounds + rounds; round++)
        {
            double first = await one().ConfigureAwait(false);
            double second = await other().ConfigureAwait(false);
            if (round < warmUpRounds) continue;
            ones.Add(first);
            others.Add(second);
        }

        return (Median(ones), Median(others));
    }

    /// <summary>The middle one, the upper of two.</summary>
    public static double Median(IEnumerable<double> values)
    {
        double[] ordered = [.. values.Order()];
        return ordered[ordered.Length / 2];
    }
}
