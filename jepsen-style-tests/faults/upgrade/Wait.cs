using System.Diagnostics;

namespace RaftQueue.Upgrade;

internal static class Wait
{
    /// <summary>Long enough for a lease to expire and for its job to pass the backoff on a slow machine.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    /// <summary>Polls a condition. Returns false if it does not hold within <see cref="Timeout"/>.</summary>
    public static async Task<bool> UntilAsync(Func<Task<bool>> condition)
    {
        long start = Stopwatch.GetTimestamp();
        while (!await condition())
        {
            if (Stopwatch.GetElapsedTime(start) > Timeout)
                return false;
            await Task.Delay(50);
        }

        return true;
    }
}
