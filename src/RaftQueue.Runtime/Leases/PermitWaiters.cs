using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>
/// The lease requests that wait briefly for the permit of their next job: for another shard's response, or for their queue's
/// turn. Such a request is neither proposed nor completed in the meantime.
/// </summary>
internal sealed class PermitWaiters(ShardApply apply)
{
    private const long CheckIntervalMicroseconds = 50_000;

    private readonly Dictionary<long, List<LeaseWaiter>> _byLimit = [];
    private readonly List<LeaseWaiter> _resuming = [];
    private readonly List<(LeaseWaiter Waiter, byte[] Queue, long Limit, long UntilMicroseconds)> _turns = [];
    private long _checkedAt;

    /// <summary>Makes a request wait, unless no response is expected or the request has exceeded its wait by too much.</summary>
    public bool TryAdd(LeaseWaiter waiter, long limit, long nowMs, long nowMicroseconds)
    {
        if (
            limit == 0
            || nowMicroseconds >= waiter.PermitDeadlineMicroseconds
            || !apply.Store.Permits.AwaitsResponse(limit, nowMs)
        )
            return false;
        waiter.PermitDeadlineMicroseconds ??=
            Math.Max(nowMicroseconds, waiter.WaitUntilMicroseconds) + (apply.Store.Permits.MaxResponseMs * 1000);
        waiter.AwaitsPermits = true;
        if (!_byLimit.TryGetValue(limit, out List<LeaseWaiter>? waiters))
            _byLimit.Add(limit, waiters = []);
        waiters.Add(waiter);
        return true;
    }

    /// <summary>
    /// Extends an expired wait, once, if permits that another request or a finished job asked for are on their way.
    /// </summary>
    public bool TryAddExpired(LeaseWaiter waiter, long nowMs, long nowMicroseconds)
    {
        for (int i = 0; waiter.PermitDeadlineMicroseconds is null && i < waiter.QueueNodes.Length; i++)
        {
            if (TryAdd(waiter, apply.Store.Permits.AwaitedLimit(waiter.QueueAt(i).Name, nowMs), nowMs, nowMicroseconds))
                return true;
        }

        return false;
    }

    /// <summary>
    /// Makes a request wait if one of its queues is about to get a turn. The wait is measured on the monotonic clock, because the
    /// cluster time of a test queue stands still.
    /// </summary>
    public bool TryAwaitTurn(LeaseWaiter waiter, LimitTurns turns, long nowMs, long nowMicroseconds)
    {
        if (waiter.AwaitsPermits || turns.ReserveImminent(waiter, nowMs) is not { } turn)
            return false;
        waiter.AwaitsPermits = true;
        _turns.Add((waiter, turn.Queue, turn.Limit, nowMicroseconds + (LimitTurns.MaxWaitMs * 1000)));
        return true;
    }

    public void Applied(ApplyOutput output)
    {
        foreach (PermitEvent change in output.Permits)
        {
            if (change.Kind == PermitEventKind.Responded)
                End(change.Limit);
        }
    }

    /// <summary>The monotonic time at which to look for overdue responses.</summary>
    public long NextCheckMicroseconds =>
        _byLimit.Count + _turns.Count == 0 ? long.MaxValue : _checkedAt + CheckIntervalMicroseconds;

    /// <summary>Resumes the requests whose responses or permits have arrived or are overdue.</summary>
    public void Resume(LeaseWaiters leases, long nowMicroseconds)
    {
        if (nowMicroseconds >= NextCheckMicroseconds)
        {
            _checkedAt = nowMicroseconds;
            foreach (long limit in _byLimit.Keys.ToList())
            {
                if (!apply.Store.Permits.AwaitsResponse(limit, leases.NowMs))
                    End(limit);
            }
        }

        for (int i = _turns.Count - 1; i >= 0; i--)
        {
            (LeaseWaiter waiter, byte[] queue, long limit, long untilMicroseconds) = _turns[i];
            if (nowMicroseconds < untilMicroseconds && apply.Store.Permits.WaitsOnlyFor(queue, limit))
                continue;
            _resuming.Add(waiter);
            _turns.RemoveAt(i);
        }

        foreach (LeaseWaiter waiter in _resuming)
        {
            waiter.AwaitsPermits = false;
            if (waiter.IsCompleted || waiter.InFlight)
                continue;
            leases.Continue(waiter);
            // A worker's short polls may each spend all of their time here, where they renew nothing.
            leases.RenewReservations(waiter);
        }

        _resuming.Clear();
    }

    public void Clear()
    {
        _byLimit.Clear();
        _turns.Clear();
        _resuming.Clear();
    }

    private void End(long limit)
    {
        if (_byLimit.Remove(limit, out List<LeaseWaiter>? waiters))
            _resuming.AddRange(waiters);
    }
}
