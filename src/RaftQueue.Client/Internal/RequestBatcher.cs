using System.Diagnostics;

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
/// Sends items and returns their results in order. If the items were split from a rejected batch, the time span is
/// the time since that batch was sent. Otherwise it is null.
/// </param>
/// <param name="mayBeCausedByOthers">Returns whether a result is a rejection that another item may have caused.</param>
internal sealed class RequestBatcher<TItem, TResult>(
    int maxItems,
    int maxBytes,
    TimeSpan maxWait,
    Func<TItem, int> length,
    Func<IReadOnlyList<TItem>, TimeSpan?, Task<IReadOnlyList<TResult>>> send,
    Func<TResult, bool>? mayBeCausedByOthers = null
)
{
    private readonly Lock _lock = new();
    private readonly Queue<Caller> _callers = new();
    private bool _isSending;

    /// <summary>Returns whether a rejected batch is sent again in halves.</summary>
    public Func<RaftQueueException, bool> ShouldSplit { get; init; } = static exception => exception.MayDependOnContent;

    /// <summary>Sends an item. Cancellation ends the wait, and drops the item if it has not been sent yet.</summary>
    public Task<TResult> SendAsync(TItem item, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
            return Task.FromCanceled<TResult>(cancellationToken);

        // A shared request is sent on the thread pool, which a blocking call must not wait for.
        if (BlockingCalls.IsActive)
            return SendAloneAsync(item);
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

    private async Task<TResult> SendAloneAsync(TItem item) => (await send([item], null).ConfigureAwait(false))[0];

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
        Task sending = SendAsync(callers, Stopwatch.GetTimestamp(), isSplit: false);
        await sending.WaitAsync(maxWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// Sends the callers' items and completes their tasks. If the server rejects the batch because of its content, each half is
    /// retried separately, so that an invalid or forbidden item only fails its own caller.
    /// </summary>
    private async Task SendAsync(List<Caller> callers, long startedAt, bool isSplit)
    {
        TimeSpan? elapsed = isSplit ? Stopwatch.GetElapsedTime(startedAt) : null;
        List<Caller>? rejected = null;
        bool wasDiagnosed = false;
        try
        {
            IReadOnlyList<TResult> results = await send(callers.ConvertAll(caller => caller.Item), elapsed).ConfigureAwait(false);
            for (int i = 0; i < callers.Count; i++)
            {
                if (callers.Count > 1 && mayBeCausedByOthers?.Invoke(results[i]) == true)
                    (rejected ??= []).Add(callers[i]);
                else
                    callers[i].Complete(results[i]);
            }
        }
        catch (RaftQueueException exception) when (callers.Count > 1 && ShouldSplit(exception))
        {
            (rejected, wasDiagnosed) = (callers, exception.Code == Diagnosis.Undeliverable);
        }
        catch (Exception exception)
        {
            foreach (Caller caller in callers)
                caller.Fail(exception);
        }

        if (rejected is null)
            return;
        IEnumerable<Task> halves = rejected
            .Chunk((rejected.Count + 1) / 2)
            .Select(half => SendAsync([.. half], startedAt, isSplit: true));

        // A diagnosis takes time, for which the other half must not wait.
        foreach (Task half in wasDiagnosed ? halves.ToArray() : halves)
            await half.ConfigureAwait(false);
    }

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
