using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>Models the queue settings that prevent ready jobs from being leased.</summary>
public sealed partial class JobModel
{
    /// <summary>
    /// Pauses or resumes a queue. A pause stops only leases; enqueues, timers and calls that finish work continue.
    /// </summary>
    public string PauseQueue(string name, bool isPause, (Int128 Key, Int128 Body)? key = null)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        bool created = Queue(name) is null;
        if (created && !isPause)
            return Head(ResultCode.QueueNotFound);
        if (created && _queues.Count >= Settings.MaxQueues)
            return Head(ResultCode.TooManyQueues);
        if (ExceededQuota([name]) is var (exceeded, _))
            return Head(exceeded);
        ModelQueue queue = Queue(name) ?? AddQueue(name);
        queue.IsPaused = isPause;
        if (isPause)
            Reservations.Withdraw(queue);
        return Accept(key, Rows([$"{created} {TextOf(queue)}"]));
    }

    /// <summary>Returns how many more jobs may be leased now.</summary>
    private long LeasesLeft(ModelQueue queue) =>
        queue.IsPaused ? 0 : Math.Min(SlotsLeft(queue), queue.Rate?.Left(Now) ?? long.MaxValue);

    /// <summary>
    /// Checks a batch against <c>maxJobs</c>, which limits unfinished jobs. Duplicates of a held unique key create no job and do
    /// not count.
    /// </summary>
    private ResultCode CheckCapacity(ModelQueue queue, IReadOnlyList<PlainJob> specs)
    {
        if (queue.Settings.MaxJobs is not { } limit || queue.Unfinished + specs.Count <= limit)
            return ResultCode.Ok;
        int created = specs.Count(spec =>
            KeyOf(queue, spec) is not { } key || Holder(queue, key) is not { } holder || Lines.Succeeds(spec, holder)
        );
        if (created == 0 || queue.Unfinished + created <= limit)
            return ResultCode.Ok;
        return created > limit ? ResultCode.BatchTooLarge : ResultCode.QueueFull;
    }

    /// <summary>
    /// Applies a change of the queue's rate limit. Jobs that started before the change still count against the new rate.
    /// </summary>
    private void ChangeRate(ModelQueue queue)
    {
        ModelMap? set = queue.Settings.Rate;
        if (set?.ToString() == queue.Rate?.Text)
            return;
        queue.Rate = set is null ? null : new ModelRate(set, queue.Starts, Now);
        AwaitPermit(queue);
    }

    private void AwaitPermit(ModelQueue queue)
    {
        if (queue.PermitAt is { } old)
            _timers.Remove((old, PermitAvailable, 0, queue.Number));
        queue.PermitAt = queue.Rate?.NextAt(Now);
        if (queue.PermitAt is { } next)
            _timers.Add((next, PermitAvailable, 0, queue.Number));
    }

    /// <summary>Returns how many more jobs the queue's <c>concurrency</c> allows to be leased.</summary>
    private static long SlotsLeft(ModelQueue queue) =>
        queue.Settings.Concurrency is { } limit ? Math.Max(0, limit - queue.Counts[(int)JobState.Leased]) : long.MaxValue;
}
