namespace RaftQueue.Runtime;

/// <summary>
/// The waiting lease requests that accept jobs before their due time (<c>pullAheadMs</c>), in arrival order. No log entry marks
/// the moment at which a job comes within a request's horizon, so these requests are also checked periodically.
/// </summary>
internal sealed class PullAheadWaiters
{
    private const long ScanIntervalMicroseconds = 10_000;

    /// <summary>The maximum number of queues visited in one scan. It keeps a scan within a few milliseconds.</summary>
    private const int MaxQueuesPerScan = 20_000;

    private readonly LinkedList<LeaseWaiter> _waiters = new();
    private LinkedListNode<LeaseWaiter>? _scanFrom;
    private long _scannedAt;

    /// <summary>Adds the request if it accepts jobs before their due time.</summary>
    public void Add(LeaseWaiter waiter)
    {
        if (waiter.PullAheadMs > 0)
            waiter.PullAheadNode = _waiters.AddLast(waiter);
    }

    public void Remove(LeaseWaiter waiter)
    {
        if (waiter.PullAheadNode is not { } listNode)
            return;
        if (_scanFrom == listNode)
            _scanFrom = listNode.Next;
        _waiters.Remove(listNode);
    }

    public void Clear()
    {
        _waiters.Clear();
        _scanFrom = null;
    }

    /// <summary>
    /// Offers the remaining jobs to the requests. It stops at the first request that finds no job, to avoid checking all requests
    /// after every log entry. <see cref="Scan"/> checks the rest.
    /// </summary>
    public void Wake(LeaseWaiters leases)
    {
        foreach (LeaseWaiter waiter in _waiters)
        {
            if (!waiter.InFlight && !leases.TryPropose(waiter))
                return;
        }
    }

    /// <summary>
    /// If a scan is due, proposes the requests for which a job is now due soon enough. A scan checks a limited number, and the
    /// next resumes where it stopped. Returns the time of the next scan.
    /// </summary>
    public long Scan(LeaseWaiters leases, long nowMicroseconds)
    {
        if (_waiters.Count == 0)
            return long.MaxValue;
        if (nowMicroseconds - _scannedAt >= ScanIntervalMicroseconds)
        {
            _scannedAt = nowMicroseconds;
            LinkedListNode<LeaseWaiter>? at = _scanFrom ?? _waiters.First;
            for (int seen = 0; at is not null && seen < MaxQueuesPerScan; at = at.Next)
            {
                seen += at.Value.QueueNodes.Length;
                if (!at.Value.InFlight)
                    leases.TryPropose(at.Value);
            }

            _scanFrom = at;
        }

        return _scannedAt + ScanIntervalMicroseconds;
    }
}
