namespace RaftQueue.Client;

/// <summary>
/// Combines concurrent calls into shared requests. If no request is in flight, a call is sent immediately. Otherwise it waits and
/// is sent together with the other waiting calls. Nothing waits to fill a batch, so batches grow with the load.
/// </summary>
/// <param name="maxItems">The maximum number of items in a request.</param>
/// <param name="maxBytes">The maximum size of a request, unless a single item is larger.</param>
/// <param name="maxWait">How long calls wait for the previous request.</param>
/// <param name="length">Estimates the size of an item in bytes.</param>
/// <param name="send">
/// Sends items and returns their results in order. The flag is true if the items were split from a rejected batch.
/// </param>
internal sealed class RequestBatcher<TItem, TResult>(
    int maxItems,
    int maxBytes,
    TimeSpan maxWait,
    Func<TItem, int> length,
    Func<IReadOnlyList<TItem>, bool, Task<IReadOnlyList<TResult>>> send
)
{
    private readonly Lock _lock = new();
    private readonly Queue<Caller> _callers = new();
    private bool _isSending;

    /// <summary>Sends an item. Cancellation ends the wait, and drops the item if it has not been sent yet.</summary>
    public Task<TResult> SendAsync(TItem item, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
            return Task.FromCanceled<TResult>(cancellationToken);
        var caller = new Caller(item);
        bool isIdle;
        lock (_lock)
        {
            isIdle = !_isSending;
            if (isIdle)
                _isSending = true;
            else
                _callers.Enqueue(caller);
        }

        if (isIdle)
            _ = SendFirstAsync(caller);
        return cancellationToken.CanBeCanceled ? WaitAsync(caller, cancellationToken) : caller.Task;
    }

    private static async Task<TResult> WaitAsync(Caller caller, CancellationToken cancellationToken)
    {
        using CancellationTokenRegistration cancelled = cancellationToken.UnsafeRegister(
            static (state, token) => ((Caller)state!).TrySetCanceled(token),
            caller
        );
        return await caller.Task.ConfigureAwait(false);
    }

    private async Task SendFirstAsync(Caller caller)
    {
        await SendAndWaitAsync([caller]).ConfigureAwait(false);

        // The loop continues on behalf of other callers, so it must not inherit this caller's execution context.
        using (ExecutionContext.SuppressFlow())
            _ = SendAllAsync();
    }

    private async Task SendAllAsync()
    {
        while (Take() is { Count: > 0 } callers)
        {
            await SendAndWaitAsync(callers).ConfigureAwait(false);
            // Yield, so that the callers whose request just completed can add new items to the next batch.
            await Task.Yield();
        }
    }

    /// <summary>
    /// Sends a batch and waits until the request completes or the maximum wait elapses. The callers still receive their results
    /// if the request completes later. Never throws.
    /// </summary>
    private async Task SendAndWaitAsync(List<Caller> callers) =>
        await SendAsync(callers, isSplit: false).WaitAsync(maxWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>
    /// Sends the callers' items and completes their tasks. If the server rejects the batch, each half is retried separately, so
    /// that an invalid item only fails its own caller.
    /// </summary>
    private async Task SendAsync(List<Caller> callers, bool isSplit)
    {
        try
        {
            IReadOnlyList<TResult> results = await send([.. callers.Select(caller => caller.Item)], isSplit)
                .ConfigureAwait(false);
            for (int i = 0; i < callers.Count; i++)
                callers[i].TrySetResult(results[i]);
        }
        catch (RaftQueueException exception)
            when (callers.Count > 1 && exception is { IsOutcomeUnknown: false, Status: (>= 400 and < 500) or 501 })
        {
            int half = callers.Count / 2;
            await SendAsync(callers[..half], isSplit: true).ConfigureAwait(false);
            await SendAsync(callers[half..], isSplit: true).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            foreach (Caller caller in callers)
                caller.TrySetException(exception);
        }
    }

    /// <summary>Dequeues the callers for the next request. An empty result ends the send loop.</summary>
    private List<Caller> Take()
    {
        var taken = new List<Caller>();
        long bytes = 0;
        lock (_lock)
        {
            while (taken.Count < maxItems && _callers.TryPeek(out Caller? next))
            {
                if (!next.Task.IsCompleted)
                {
                    bytes += length(next.Item);
                    if (bytes > maxBytes && taken.Count > 0)
                        break;
                    taken.Add(next);
                }

                _callers.Dequeue();
            }

            _isSending = taken.Count > 0;
        }

        return taken;
    }

    private sealed class Caller(TItem item) : TaskCompletionSource<TResult>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public TItem Item => item;
    }
}
