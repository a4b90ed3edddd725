namespace RaftQueue.Client;

/// <summary>
/// Sends what many callers have at one time in few requests. A caller alone is sent at once. While a request is under way, others wait and then
/// go together; nothing waits to fill a request, so the busier it is, the more go with each request.
/// </summary>
/// <param name="mostItems">In one request.</param>
/// <param name="mostBytes">In one request; one item may be larger.</param>
/// <param name="maxWait">How long callers wait for the request before theirs.</param>
/// <param name="length">About how many bytes an item takes.</param>
/// <param name="send">Sends items together and returns a result for each, in their order. It is told whether they were refused before, together with others.</param>
internal sealed class Gatherer<TItem, TResult>(
    int mostItems, int mostBytes, TimeSpan maxWait, Func<TItem, int> length,
    Func<IReadOnlyList<TItem>, bool, Task<IReadOnlyList<TResult>>> send)
{
    private readonly Lock _lock = new();
    private readonly Queue<Caller> _callers = new();
    private bool _isSending;

    /// <param name="item">What to send.</param>
    /// <param name="cancel">Ends the waiting. The item is not sent any more if it has not been.</param>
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

        // It goes on for other callers, so nothing of this one's context must go with it.
        using (ExecutionContext.SuppressFlow()) _ = SendAllAsync();
    }

    private async Task SendAllAsync()
    {
        while (Take() is { Count: > 0 } callers)
        {
            await SendInTurnAsync(callers).ConfigureAwait(false);
            await Task.Yield(); // those just answered may have more to send
        }
    }

    /// <summary>Ends with the request, or goes on without it: it tells its callers itself, and never throws.</summary>
    private async Task SendInTurnAsync(List<Caller> callers) =>
        await SendAsync(callers, isPart: false).WaitAsync(maxWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Where a request is refused as a whole, its halves are tried: one caller's bad item is only this caller's.</summary>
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

    /// <summary>The callers that go with the next request; none when the request before was the last.</summary>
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
