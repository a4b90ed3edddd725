namespace RaftQueue.Runtime;

/// <summary>
/// The queues with waiting lease requests that may have a job that needs permits from several limits at once. Permits are
/// reserved for such a job so that it is not starved. A reservation expires unless lease commands in the log show that a worker
/// still wants jobs, so a waiting request is proposed periodically even though it cannot get a job yet.
/// </summary>
internal sealed class ReservingQueues(ShardApply apply)
{
    private const long CheckIntervalMicroseconds = 500_000;

    private readonly HashSet<WaitingQueue> _queues = [];
    private long _checkedAt;

    /// <summary>Adds the queue if it may have such a job, and returns whether it may.</summary>
    public bool TryAdd(WaitingQueue queue)
    {
        if (!apply.Store.Permits.MayReservePermits(queue.Name))
            return false;
        _queues.Add(queue);
        return true;
    }

    public void Remove(WaitingQueue queue) => _queues.Remove(queue);

    public void Clear() => _queues.Clear();

    /// <summary>Renews the reservations of all queues if a check is due. Returns the time of the next check.</summary>
    public long RenewAll(LeaseWaiters leases, long nowMicroseconds)
    {
        if (_queues.Count == 0)
            return long.MaxValue;
        if (nowMicroseconds - _checkedAt >= CheckIntervalMicroseconds)
        {
            _checkedAt = nowMicroseconds;
            WaitingQueue[] queues = [.. _queues];
            _queues.Clear();
            foreach (WaitingQueue queue in queues)
                Renew(leases, queue);
        }

        return _checkedAt + CheckIntervalMicroseconds;
    }

    public void Renew(LeaseWaiters leases, LeaseWaiter waiter)
    {
        for (int i = 0; i < waiter.QueueNodes.Length; i++)
            Renew(leases, waiter.QueueAt(i));
    }

    /// <summary>Proposes the queue's newest request if the queue's reservation needs to be renewed.</summary>
    private void Renew(LeaseWaiters leases, WaitingQueue queue)
    {
        if (
            TryAdd(queue)
            && queue.Last!.Value is { InFlight: false, AwaitsPermits: false } waiter
            && apply.Store.Permits.IsReservationRenewalDue(queue.Name, leases.NowMs)
        )
            leases.Propose(waiter, queue);
    }
}
