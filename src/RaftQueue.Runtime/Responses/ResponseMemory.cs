using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>
/// A budget for unsent responses, of which each token gets only its share (see <see cref="TokenShares"/>). New responses share
/// half of it. The other half is a reserve for responses that cannot wait, and for each token's first response. Thread-safe.
/// </summary>
public sealed class ResponseMemory(long capacityBytes, RecentRejections? rejections = null)
{
    private readonly Lock _gate = new();
    private readonly TokenShares _shares = new();
    private readonly Dictionary<string, LinkedList<Waiter>> _waiters = new(StringComparer.Ordinal);
    private long _usedBytes;

    public BoundUsage Usage => new(Bound.ResponseBytes, Volatile.Read(ref _usedBytes), capacityBytes) { IsReached = false };

    /// <summary>Raises what an account holds to a total, without overtaking its token's waiting requests.</summary>
    internal bool TryRaise(ResponseAccount account, long totalBytes, bool mayUseReserve)
    {
        lock (_gate)
            return (mayUseReserve || !_waiters.ContainsKey(account.ShareName)) && TryTake(account, totalBytes, mayUseReserve);
    }

    /// <summary>Waits until an empty account holds the bytes. Returns false if the wait is canceled first.</summary>
    internal async Task<bool> WaitAsync(ResponseAccount account, long bytes, CancellationToken cancellationToken)
    {
        var waiter = new LinkedListNode<Waiter>(new(account, bytes, new(TaskCreationOptions.RunContinuationsAsynchronously)));
        lock (_gate)
        {
            _waiters.TryAdd(account.ShareName, []);
            _waiters[account.ShareName].AddLast(waiter);
            GrantWaiting();
        }

        using (cancellationToken.Register(() => Cancel(waiter)))
            return await waiter.Value.Result.Task.ConfigureAwait(false);
    }

    internal bool IsContended(ResponseAccount account)
    {
        lock (_gate)
        {
            return account.HeldBytes > 0
                && (
                    _waiters.ContainsKey(account.ShareName)
                    || !_shares.Allows(account.ShareName, amount: 0, (capacityBytes / 2) - _usedBytes)
                );
        }
    }

    internal void Return(ResponseAccount account)
    {
        lock (_gate)
        {
            Charge(account, -account.HeldBytes);
            GrantWaiting();
        }
    }

    private bool TryTake(ResponseAccount account, long totalBytes, bool mayUseReserve)
    {
        // A response that is larger than the budget must still be possible.
        long bytes = Math.Min(totalBytes, capacityBytes / 2) - account.HeldBytes;
        if (bytes <= 0 || account.IsClosed)
            return true;
        long freeBytes = (mayUseReserve ? capacityBytes : capacityBytes / 2) - _usedBytes;
        if (bytes > capacityBytes - _usedBytes || !_shares.Allows(account.ShareName, bytes, freeBytes))
            return false;
        Charge(account, bytes);
        return true;
    }

    private void Charge(ResponseAccount account, long bytes)
    {
        _usedBytes += bytes;
        account.HeldBytes += bytes;
        _shares.Add(account.ShareName, bytes);
    }

    private void Cancel(LinkedListNode<Waiter> waiter)
    {
        lock (_gate)
        {
            if (waiter.List is null)
                return;
            waiter.List.Remove(waiter);
            rejections?.Add(Bound.ResponseBytes);
            waiter.Value.Result.SetResult(false);
            GrantWaiting();
        }
    }

    private void GrantWaiting()
    {
        foreach ((string token, LinkedList<Waiter> list) in _waiters)
        {
            while (list.First?.Value is { } first && TryTake(first.Account, first.Bytes, mayUseReserve: false))
            {
                list.RemoveFirst();
                first.Result.SetResult(true);
            }

            if (list.Count == 0)
                _waiters.Remove(token);
        }
    }

    private sealed record Waiter(ResponseAccount Account, long Bytes, TaskCompletionSource<bool> Result);
}
