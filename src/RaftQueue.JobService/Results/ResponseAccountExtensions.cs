using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Adds the timeout that <see cref="ResponseAccount"/> cannot have, because the runtime uses no real timers.</summary>
public static class ResponseAccountExtensions
{
    private const int MaxWaitMs = 5_000;

    /// <summary>Waits for the memory that the discarded result needs. Returns false on timeout.</summary>
    public static async Task<bool> TryWaitAsync(this ResponseAccount account, CancellationToken aborted)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        timeout.CancelAfter(MaxWaitMs);
        return await account.WaitAsync(timeout.Token).ConfigureAwait(false);
    }
}
