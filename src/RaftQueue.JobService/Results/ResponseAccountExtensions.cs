using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Adds the timeouts that <see cref="ResponseAccount"/> cannot have, because the runtime uses no real timers.</summary>
public static class ResponseAccountExtensions
{
    private const int MaxWaitMs = 5_000;

    /// <summary>By default an interval is 2 s, so that stalled clients give way well within <see cref="MaxWaitMs"/>.</summary>
    private const int IntervalsPerSendTimeout = 15;

    /// <summary>Waits for the memory that the discarded result needs. Returns false on timeout.</summary>
    public static async Task<bool> TryWaitAsync(this ResponseAccount account, CancellationToken aborted)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        timeout.CancelAfter(MaxWaitMs);
        return await account.WaitAsync(timeout.Token).ConfigureAwait(false);
    }

    /// <summary>
    /// Waits for a write whose response holds this much memory. A client gets only a fraction of the timeout while others need
    /// that memory, and no time if the response does not fit.
    /// </summary>
    /// <exception cref="TimeoutException">The client must be disconnected.</exception>
    public static async Task AwaitClientAsync(this ResponseAccount account, Task write, int heldBytes, TimeSpan timeout)
    {
        int intervals = account.TryHold(heldBytes) ? IntervalsPerSendTimeout : 0;
        for (int i = 0; i < intervals; i++)
        {
            await write.WaitAsync(timeout / IntervalsPerSendTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (write.IsCompleted || account.IsContended)
                break;
        }

        await write.WaitAsync(TimeSpan.Zero).ConfigureAwait(false);
    }
}
