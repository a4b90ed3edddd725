using System.Diagnostics;

namespace RaftQueue.Harness;

/// <summary>The suite's monotonic time. All times and durations are in seconds.</summary>
internal static class Clock
{
    public const int TimeoutSeconds = 120;

    public static double Now => Stopwatch.GetElapsedTime(0).TotalSeconds;

    public static void Sleep(double seconds) => Thread.Sleep(TimeSpan.FromSeconds(Math.Max(0, seconds)));

    /// <summary>
    /// Returns whether the condition came to hold within the timeout, which <see cref="MachineStalls"/> extend.
    /// </summary>
    public static bool Until(Func<bool> condition, double timeoutSeconds = TimeoutSeconds)
    {
        for (double start = Now; !condition(); Sleep(0.1))
        {
            if (MachineStalls.RunningSeconds(start, Now) > timeoutSeconds)
                return false;
        }

        return true;
    }

    public static void Await(string what, Func<bool> condition)
    {
        if (!Until(condition))
            throw new TimeoutException($"Timed out waiting until {what}.");
    }

    /// <summary>
    /// Returns the longest interval without an event, including one that is still open at the end. <see cref="MachineStalls"/> do
    /// not count.
    /// </summary>
    public static double LongestGap(IEnumerable<double> events, double start, double end)
    {
        double[] times = [start, .. events.Where(time => time > start && time < end).Order(), end];
        return times.Zip(times[1..], MachineStalls.RunningSeconds).Max();
    }
}
