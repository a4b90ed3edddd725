namespace RaftQueue.Client;

/// <summary>
/// Bounds the requests in flight to one server. Without a bound, every call during a stall opens a connection, and the handshakes
/// keep the server overloaded afterward. Other calls wait in order. Thread-safe.
/// </summary>
internal sealed class RequestSlots
{
    public const int Count = 32;

    private readonly Lock _lock = new();
    private readonly LinkedList<(TaskCompletionSource<bool> Result, NodeWatch? Watch)> _waiters = [];
    private int _used;

    /// <summary>Whether more than half of the slots are in use, so that no further request may wait while it holds one.</summary>
    public bool AreScarce => Volatile.Read(ref _used) > Count / 2;

    /// <summary>Takes a slot. Returns false after the timeout, or if the request should move to another server.</summary>
    public async ValueTask<bool> TryAcquireAsync(TimeSpan timeout, NodeWatch? watch, CancellationToken cancellationToken)
    {
        LinkedListNode<(TaskCompletionSource<bool> Result, NodeWatch? Watch)> waiter;
        lock (_lock)
        {
            if (_used < Count)
            {
                _used++;
                return true;
            }

            waiter = _waiters.AddLast((new(TaskCreationOptions.RunContinuationsAsynchronously), watch));
        }

        Task<bool> result = waiter.Value.Result.Task;
        await ((Task)result).WaitAsync(timeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            if (result.IsCompleted)
                return result.Result;
            _waiters.Remove(waiter);
        }

        cancellationToken.ThrowIfCancellationRequested();
        return false;
    }

    /// <summary>Returns a slot.</summary>
    /// <param name="replacement">The server to which the slot's request moves, if any. The waiting calls follow it.</param>
    public void Release(int? replacement)
    {
        lock (_lock)
        {
            while (_waiters.First is { Value: var (result, watch) })
            {
                _waiters.RemoveFirst();
                watch?.Replacement = replacement;
                result.SetResult(replacement is null);
                if (replacement is null)
                    return;
            }

            _used--;
        }
    }
}
