using System.Diagnostics;

namespace RaftQueue.PowerLoss;

internal static class Wait
{
    public static TimeSpan Timeout { get; } = TimeSpan.FromMinutes(3);

    /// <exception cref="IOException">The condition did not hold within <see cref="Timeout"/>.</exception>
    public static void Until(string description, Func<bool> condition)
    {
        long start = Stopwatch.GetTimestamp();
        while (!condition())
        {
            if (Stopwatch.GetElapsedTime(start) > Timeout)
                throw new IOException($"Timed out waiting until {description}.");
            Thread.Sleep(10);
        }
    }
}
