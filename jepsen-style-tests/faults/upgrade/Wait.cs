using RaftQueue.Harness;

namespace RaftQueue.Upgrade;

internal static class Wait
{
    /// <summary>Long enough for a lease to expire and for its job to pass the backoff on a slow machine.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    /// <summary>Polls a condition. Returns false if it does not hold in time, by default within <see cref="Timeout"/>.</summary>
    public static async Task<bool> UntilAsync(Func<Task<bool>> condition, double? timeoutSeconds = null)
    {
        double start = Clock.Now;
        while (!await condition())
        {
            if (MachineStalls.RunningSeconds(start, Clock.Now) > (timeoutSeconds ?? Timeout.TotalSeconds))
                return false;
            await Task.Delay(50);
        }

        return true;
    }
}
