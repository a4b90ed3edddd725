using RaftQueue.Jobs;

namespace RaftQueue.Server.Http;

/// <summary>
/// A budget for request bodies, of which each token gets only its share (see <see cref="TokenShares"/>). Requests wait in FIFO
/// order, but the requests of a token that has used its share do not block those of other tokens. Thread-safe.
/// </summary>
internal sealed class BodyMemory(long capacityBytes)
{
    private readonly Lock _gate = new();
    private readonly TokenShares _shares = new();
    private readonly LinkedList<Waiter> _waiters = [];
    private readonly HashSet<string?> _blockedTokens = []; // scratch set of GrantWaiting
    private long _usedBytes;

    public long CapacityBytes => capacityBytes;

    public long UsedBytes => Volatile.Read(ref _usedBytes);

    /// <summary>Takes memory without waiting, or returns null. Dispose the result to return the memory.</summary>
    public IDisposable? TryAcquire(string? token, int bytes)
    {
        lock (_gate)
        {
            long freeBytes = capacityBytes - _usedBytes;
            return _waiters.Count == 0 && bytes <= freeBytes && _shares.Allows(token, bytes, freeBytes)
                ? Take(token, bytes)
                : null;
        }
    }

    /// <summary>Waits for memory. Returns null if the wait is canceled first.</summary>
    public async Task<IDisposable?> AcquireAsync(string? token, int bytes, CancellationToken cancellationToken)
    {
        var waiter = new Waiter(token, bytes, new(TaskCreationOptions.RunContinuationsAsynchronously));
        LinkedListNode<Waiter> listNode;
        lock (_gate)
        {
            listNode = _waiters.AddLast(waiter);
            GrantWaiting();
        }

        await using (cancellationToken.Register(() => Cancel(listNode)))
            return await waiter.Result.Task;
    }

    private void Cancel(LinkedListNode<Waiter> listNode)
    {
        lock (_gate)
        {
            if (listNode.List is null)
                return;
            _waiters.Remove(listNode);
            listNode.Value.Result.SetResult(null);
            GrantWaiting();
        }
    }

    private void GrantWaiting()
    {
        _blockedTokens.Clear();
        for (LinkedListNode<Waiter>? at = _waiters.First, next; at is not null; at = next)
        {
            (Waiter waiter, next) = (at.Value, at.Next);
            long freeBytes = capacityBytes - _usedBytes;
            // A token's later requests wait too, so that its small bodies cannot starve its large ones.
            if (_blockedTokens.Contains(waiter.Token) || !_shares.Allows(waiter.Token, waiter.Bytes, freeBytes))
            {
                _blockedTokens.Add(waiter.Token);
                continue;
            }

            if (waiter.Bytes > freeBytes)
                return;
            _waiters.Remove(at);
            waiter.Result.SetResult(Take(waiter.Token, waiter.Bytes));
        }
    }

    private Reservation Take(string? token, int bytes)
    {
        _usedBytes += bytes;
        _shares.Add(token, bytes);
        return new Reservation(this, token, bytes);
    }

    private void Return(string? token, int bytes)
    {
        lock (_gate)
        {
            _usedBytes -= bytes;
            _shares.Add(token, -bytes);
            GrantWaiting();
        }
    }

    private sealed record Waiter(string? Token, int Bytes, TaskCompletionSource<IDisposable?> Result);

    private sealed class Reservation(BodyMemory memory, string? token, int bytes) : IDisposable
    {
        private int _bytes = bytes;

        public void Dispose() => memory.Return(token, Interlocked.Exchange(ref _bytes, 0));
    }
}
