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
/// <param name="mayBeDuplicate">Whether an item may duplicate an existing job, in which case a full queue accepts it.</param>
internal sealed class RequestBatcher<TItem, TResult>(
    int maxItems,
    int maxBytes,
    TimeSpan maxWait,
    Func<TItem, int> length,
    Func<IReadOnlyList<TItem>, bool, Task<IReadOnlyList<TResult>>> send,
    Func<TItem, bool>? mayBeDuplicate = null
)
{
    private const string QueueFull = "queue_full";

    private readonly Lock _lock = new();
    private readonly Queue<Caller> _callers = new();
    private bool _isSending;

    /// <summary>Sends an item. Cancellation ends the wait, and drops the item if it has not been sent yet.</summary>
    public Task<TResult> SendAsync(TItem item, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
            return Task.FromCanceled<TResult>(cancellationToken);
        Caller caller = cancellationToken.CanBeCanceled ? new CancellableCaller(item, cancellationToken) : new Caller(item);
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
        return caller.Task;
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
    private async Task SendAndWaitAsync(List<Caller> callers)
    {
        Task sending = SendAsync(callers, isSplit: false);
        await sending.WaitAsync(maxWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// Sends the callers' items and completes their tasks. If the server rejects the batch because of its content, each half is
    /// retried separately, so that an invalid item only fails its own caller.
    /// </summary>
    /// <returns>A rejection that would also apply to the items after these, or null if those can be sent.</returns>
    private async Task<RaftQueueException?> SendAsync(List<Caller> callers, bool isSplit)
    {
        try
        {
            IReadOnlyList<TResult> results = await send(callers.ConvertAll(caller => caller.Item), isSplit).ConfigureAwait(false);
            for (int i = 0; i < callers.Count; i++)
                callers[i].Complete(results[i]);
            return null;
        }
        catch (RaftQueueException exception)
            when (callers.Count > 1 && IsRejection(exception) && !AppliesToAll(exception, callers.Count))
        {
            int half = callers.Count / 2;
            if (await SendAsync(callers[..half], isSplit: true).ConfigureAwait(false) is not { } rejection)
                return await SendAsync(callers[half..], isSplit: true).ConfigureAwait(false);
            var undecided = new List<Caller>();
            foreach (Caller caller in callers[half..])
            {
                if (rejection.Code == QueueFull && mayBeDuplicate?.Invoke(caller.Item) == true)
                    undecided.Add(caller);
                else
                    caller.Fail(rejection);
            }

            if (undecided.Count > 0)
                await SendAsync(undecided, isSplit: true).ConfigureAwait(false);
            return rejection;
        }
        catch (Exception exception)
        {
            foreach (Caller caller in callers)
                caller.Fail(exception);
            return exception is RaftQueueException rejection && IsRejection(rejection) && AppliesToAll(rejection, callers.Count)
                ? rejection
                : null;
        }
    }

    private static bool IsRejection(RaftQueueException exception) =>
        exception is { IsOutcomeUnknown: false, Status: (>= 400 and < 500) or 501 };

    /// <summary>
    /// Whether the server would reject any other items in the same way. A queue that is too full for a batch may still accept
    /// part of it, so it only counts as full once it has rejected a single job.
    /// </summary>
    private static bool AppliesToAll(RaftQueueException rejection, int itemCount) =>
        rejection.Code == QueueFull ? itemCount == 1 : rejection.Status is 401 or 403 or 429;

    /// <summary>Dequeues the callers for the next request. An empty result ends the send loop.</summary>
    private List<Caller> Take()
    {
        long bytes = 0;
        lock (_lock)
        {
            var taken = new List<Caller>(Math.Min(_callers.Count, maxItems));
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
            return taken;
        }
    }

    private class Caller(TItem item) : TaskCompletionSource<TResult>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public TItem Item => item;

        public void Complete(TResult result)
        {
            Unregister();
            TrySetResult(result);
        }

        public void Fail(Exception exception)
        {
            Unregister();
            TrySetException(exception);
        }

        protected virtual void Unregister() { }
    }

    private sealed class CancellableCaller : Caller
    {
        private readonly CancellationTokenRegistration _registration;

        public CancellableCaller(TItem item, CancellationToken cancellationToken)
            : base(item) =>
            _registration = cancellationToken.UnsafeRegister(
                static (state, token) => ((Caller)state!).TrySetCanceled(token),
                this
            );

        protected override void Unregister() => _registration.Unregister();
    }
}
