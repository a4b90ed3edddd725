namespace RaftQueue.Client;

/// <summary>
/// Combines concurrent calls into shared requests. If no request is in flight, a call is sent immediately. Otherwise it waits and
/// is sent together with the other waiting calls. Nothing waits to fill a batch, so batches grow with the load.
/// </summary>
/// <param name="mostItems">The maximum number of items in a request.</param>
/// <param name="mostBytes">The maximum size of a request, unless a single item is larger.</param>
/// <param name="maxWait">How long calls wait for the previous request.</param>
/// <param name="length">Estimates the size of an item in bytes.</param>
/// <param name="send">
/// Sends items and returns their results in order. The flag is true if the items were split from a rejected batch.
/// </param>
internal sealed class Gatherer<TItem, TResult>(
    int mostItems, int mostBytes, TimeSpan maxWait, Func<TItem, int> length,
    Func<IReadOnlyList<TItem>, bool, Task<IReadOnlyList<TResult>>> send)
{
    private readonly Lock _lock = new();
    private readonly Queue<Caller> _callers = new();
    private bool _isSending;

    /// <summary>Sends an item. Cancellation ends the wait, and drops the item if it has not been sent yet.</summary>
    public Task<TResult> SendAsync(TItem item, CancellationToken cancel)
    {
        if (cancel.IsCancellationRequested) return Task.FromCanceled<TResult>(cancel);
        var caller = new Caller(item);
        bool isAlone;
        lock (_lock)
        {
            isAlone = !_isSending;
            if (isAlone) _isSending = true;
            else _callers.Enqueue(caller);
        }

        if (isAlone) _ = SendAloneAsync(caller);
        return cancel.CanBeCanceled ? WaitAsync(caller, cancel) : caller.Task;
    }

    private static async Task<TResult> WaitAsync(Caller caller, CancellationToken cancel)
    {
        using CancellationTokenRegistration cancelled = cancel.UnsafeRegister(static (state, token) => ((Caller)state!).TrySetCanceled(token), caller);
        return await caller.Task.ConfigureAwait(false);
    }

    private async Task SendAloneAsync(Caller caller)
    {
        await SendInTurnAsync([caller]).ConfigureAwait(false);

        // The loop continues on behalf of other callers, so it must not inherit this caller's execution context.
        using (ExecutionContext.SuppressFlow()) _ = SendAllAsync();
    }

    private async Task SendAllAsync()
    {
        while (Take() is { Count: > 0 } callers)
        {
            await SendInTurnAsync(callers).ConfigureAwait(false);
            await Task.Yield(); // Lets the callers that just completed add more items.
        }
    }

    /// <summary>
    /// Completes when the request does, or after the maximum wait. The request completes its callers either way. Never throws.
    /// </summary>
    private async Task SendInTurnAsync(List<Caller> callers) =>
        await SendAsync(callers, isPart: false).WaitAsync(maxWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>
    /// If a batch is rejected, each half is retried separately, so that an invalid item only fails its own caller.
    /// </summary>
    private async Task SendAsync(List<Caller> callers, bool isPart)
    {
        try
        {
            IReadOnlyList<TResult> results = await send([.. callers.Select(caller => caller.Item)], isPart).ConfigureAwait(false);
            for (int i = 0; i < callers.Count; i++) callers[i].TrySetResult(results[i]);
        }
        catch (RaftQueueException exception) when (callers.Count > 1 && exception is { IsOutcomeUnknown: false, Status: (>= 400 and < 500) or 501 })
        {
            int half = callers.Count / 2;
            await SendAsync(callers[..half], isPart: true).ConfigureAwait(false);
            await SendAsync(callers[half..], isPart: true).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            foreach (Caller caller in callers) caller.TrySetException(exception);
        }
    }

    /// <summary>Dequeues the callers for the next request. An empty result ends the send loop.</summary>
    private List<Caller> Take()
    {
        var taken = new List<Caller>();
        long bytes = 0;
        lock (_lock)
        {
            while (taken.Count < mostItems && _callers.TryPeek(out Caller? next))
            {
                if (!next.Task.IsCompleted)
                {
                    bytes += length(next.Item);
                    if (bytes > mostBytes && taken.Count > 0) break;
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
