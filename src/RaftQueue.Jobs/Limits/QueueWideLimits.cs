namespace RaftQueue.Jobs;

/// <summary>
/// Enforces a queue's <c>defaults.limits</c>. Jobs do not store these names: every leased job of the queue holds one permit of
/// each limit that the setting currently names. When a lease request finds one of the limits exhausted, the whole queue is put on
/// hold until that limit has a free permit.
/// </summary>
internal sealed class QueueWideLimits(ShardState state) : JobStorePart(state)
{
    private readonly LimitUses _uses = state.LimitUses;

    /// <summary>
    /// Estimates how many jobs the limits in the queue's <c>defaults.limits</c> allow to start. Returns 0 only if the queue is
    /// already registered as waiting for one of them. Otherwise returns at least 1, because a lease request must run to register
    /// the queue.
    /// </summary>
    public long ExpectedPermits(QueueState queue)
    {
        if (!queue.HasLimits)
            return long.MaxValue;
        if (queue.Limited.QueueHeldBy != 0)
            return CanUseReservedPermit(queue) ? 1 : 0;
        long free = long.MaxValue;
        for (var names = new LimitNames(queue.Settings.Defaults.Limits); names.MoveNext(); )
            free = Math.Min(free, _uses.FreePermits(names.Current, _state.Now, queue: queue.Name));
        return Math.Max(1, free);
    }

    /// <summary>Registers the whole queue as waiting for one of its limits.</summary>
    public void Hold(QueueState queue, ReadOnlySpan<byte> name)
    {
        long limit = _state.NumberOf(name);
        if (queue.Limited.QueueHeldBy != limit)
            StopHolding(queue);
        queue.Limited.QueueHeldBy = limit;
        _uses.Hold(name, queue.Page, _entry.Now, isWholeQueue: true);
    }

    /// <summary>
    /// Moves the permits of the queue's leased jobs from the limits in <paramref name="before"/> to those that
    /// <c>defaults.limits</c> now names.
    /// </summary>
    public void Change(QueueState queue, ReadOnlySpan<byte> before)
    {
        StopHolding(queue);
        AddLeasedJobs(queue, before, except: queue.Settings.Defaults.Limits, sign: -1);
        AddLeasedJobs(queue, queue.Settings.Defaults.Limits, except: before, sign: 1);
    }

    /// <summary>A job that arrives while its queue waits may outrank the reservation, and then no timer ends that wait.</summary>
    private bool CanUseReservedPermit(QueueState queue) =>
        LimitedJobs.NextPriority(_state, queue) is > 0 and int priority
        && _uses.NameOf(queue.Limited.QueueHeldBy) is { } name
        && _uses.Outranks(priority, _uses.ClaimOn(name, _state.Now))
        && _uses.FreePermits(name, _state.Now, new(Priority: priority), queue.Name) > 0;

    private void AddLeasedJobs(QueueState queue, ReadOnlySpan<byte> limits, ReadOnlySpan<byte> except, int sign)
    {
        for (var names = new LimitNames(limits); names.MoveNext(); )
        {
            if (LimitNames.Contains(except, names.Current))
                continue;
            // Skip leased jobs that also name this limit in their own `limits`. Such a job holds exactly one permit whether or
            // not its queue names the limit, so a change to the queue's limits must not affect its count.
            long jobs = queue.Count(JobState.Leased) - queue.Limited.Counts.Leased(_state.NumberOf(names.Current));
            _uses.AddRunning(names.Current, sign * jobs, _entry.Now);
        }
    }

    public void StopHolding(QueueState queue)
    {
        if (queue.Limited.QueueHeldBy is not 0 and long limit)
            _uses.RemoveHold(limit, queue.Page, _entry.Now, isWholeQueue: true);
        queue.Limited.QueueHeldBy = 0;
    }
}
