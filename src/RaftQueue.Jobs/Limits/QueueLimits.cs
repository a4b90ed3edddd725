namespace RaftQueue.Jobs;

/// <summary>Enforces the queue settings that keep ready jobs from being leased: pause, concurrency and rate.</summary>
internal sealed class QueueLimits(ShardState state) : JobStorePart(state)
{
    /// <summary>Returns how many more jobs of the queue may be leased now.</summary>
    public long LeasesLeft(QueueState queue) => queue.Record.Paused ? 0 : Math.Min(SlotsLeft(queue), PermitsLeft(queue));

    /// <summary>Returns how many more jobs the queue's concurrency limit allows to be leased.</summary>
    public static long SlotsLeft(QueueState queue)
    {
        if (queue.Settings.Concurrency is not { } max)
            return long.MaxValue;
        long taken = queue.Count(JobState.Leased);
        return Math.Max(0, max - taken);
    }

    public long PermitsLeft(QueueState queue)
    {
        if (queue.Settings.Rate is not { } rate)
            return long.MaxValue;
        long inSpan = rate.Permits - queue.StartedSince(Math.Max(_entry.Now, _state.Root.LastTimestampMs) - rate.PerMs);
        return Math.Max(0, Math.Min(inSpan, rate.Available(Debt(queue, rate))));
    }

    /// <summary>
    /// Returns how much of the queue's token bucket has been consumed and not yet refilled, as of the current log entry or,
    /// between entries, the last one.
    /// </summary>
    public long Debt(QueueState queue, RateLimit rate) =>
        rate.DebtAfter(queue.Record.Debt, Math.Max(_entry.Now, _state.Root.LastTimestampMs) - queue.Record.DebtAt);

    public void TakePermit(QueueState queue)
    {
        queue.RecordStart(_entry.Now);
        if (queue.Settings.Rate is { } rate)
            SetDebt(queue, Debt(queue, rate) + rate.PerMs);
    }

    /// <summary>
    /// Resets the token bucket if the queue's rate has changed, which allows a new burst. Jobs started in the last interval still
    /// count.
    /// </summary>
    public void ChangeRate(QueueState queue, RateLimit? before)
    {
        if (queue.Settings.Rate != before)
            SetDebt(queue, 0);
    }

    public void SetDebt(QueueState queue, long debt)
    {
        queue.Record.Debt = debt;
        queue.Record.DebtAt = _entry.Now;
        AwaitPermit(queue);
    }

    /// <summary>
    /// Sets a timer for when the queue's rate limit next allows a job to start. If a job may start now, or the queue has no rate
    /// limit, the timer is removed.
    /// </summary>
    public void AwaitPermit(QueueState queue)
    {
        ref long at = ref queue.Record.PermitAt;
        if (at != 0)
            _timers.Remove(TimerKind.Permit, at, 0, queue.Page.Value);
        at = 0;
        if (queue.Settings.Rate is { } rate)
            at = Math.Max(_entry.Now + rate.MsUntilNext(Debt(queue, rate)), queue.FewerStartedFrom(rate.Permits, rate.PerMs));
        if (at <= _entry.Now)
            at = 0;
        if (at != 0)
            _timers.Insert(TimerKind.Permit, at, 0, queue.Page.Value);
        _queues.MarkDirty(queue);
    }
}
