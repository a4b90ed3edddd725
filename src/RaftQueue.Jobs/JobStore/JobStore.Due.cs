using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

public sealed partial class JobStore
{
    /// <summary>
    /// Fires the timers that are due at the entry's timestamp, ordered by (time, kind, sequence), until the entry's budget is
    /// spent.
    /// </summary>
    private void FireDue()
    {
        while (_entry.TimersLeft > 0 && _timers.TryDue(_entry.Now, out TimerKind kind, out TreeEntry timer))
        {
            _readAhead.DueTimers();
            _entry.TimersLeft--;
            Fire(kind, timer, isRecent: false);
        }

        if (_entry.TimersLeft == 0)
            FireRecent();
    }

    /// <summary>
    /// During a timer backlog, fires the timers that became due last, newest first. Otherwise, everything that follows from a
    /// request or is due in another queue, such as unblocking a dependent, would wait until the whole backlog is processed.
    /// </summary>
    private void FireRecent()
    {
        while (_entry.RecentTimersLeft > 0 && _timers.TryRecent(_entry.Now, out TreeEntry timer))
        {
            _entry.RecentTimersLeft--;
            Fire(Timers.KindOf(timer), timer, isRecent: true);
        }
    }

    /// <summary>
    /// Handles a due timer. Each handler removes the timer itself, using the same code as when a command makes the timer
    /// obsolete.
    /// </summary>
    private void Fire(TimerKind kind, in TreeEntry timer, bool isRecent)
    {
        long workBefore = _entry.Work.Total;
        switch (kind)
        {
            // The scheduled jobs and the retries of a queue have separate timers, but must become ready in one order.
            case TimerKind.Due when isRecent:
                _current.TryPromoteEarliest(_queues.At((uint)(timer.Value >> 1)));
                break;
            case TimerKind.Due:
                QueueState waiting = _queues.At((uint)(timer.Value >> 1));
                _current.Promote(waiting, (timer.Value & 1) != 0 ? waiting.Retries : waiting.Scheduled);
                break;
            case TimerKind.UniqueWindow:
                _lifecycle.EndWindow(timer.Value);
                break;
            case TimerKind.Idempotency:
                _idempotency.Remove(timer.Value);
                break;
            case TimerKind.Deduplication:
                _state.Deduplication.Remove(timer.Value);
                break;
            case TimerKind.Trim:
                Trim(_queues.At((uint)timer.Value), timer);
                break;
            case TimerKind.Operation:
                _operations.Remove(timer.Value);
                break;
            case TimerKind.Permit:
                QueueState limited = _queues.At((uint)timer.Value);
                _limits.AwaitPermit(limited);
                _entry.Wake(limited);
                break;
            case TimerKind.Groups:
                QueueState grouped = _queues.At((uint)timer.Value);
                if (!_current.TryReleaseHeldGroup(grouped))
                    _states.Groups.AdmitNext(grouped, timer);
                break;
            case TimerKind.Dependents:
                _dependencyChanges.NotifyNext(timer);
                break;
            case TimerKind.Limit:
                _states.Limited.Reevaluate(timer);
                break;
            case TimerKind.Schedule:
                _recurring.Fire(timer.Value);
                break;
            default:
                FireForJob(kind, timer.Value);
                break;
        }

        _lifecycle.TrimAfterFinish();
        _entry.EndTimer(workBefore);
    }

    private void FireForJob(TimerKind kind, long slot)
    {
        JobRecord job = _jobs.Load(slot);
        QueueState queue = _queues.At(job.Queue);
        switch (kind)
        {
            case TimerKind.LeaseEnd:
                if (_current.TrySettleClaims(queue, slot, ref job))
                    _lifecycle.ExpireLease(queue, slot, ref job);
                break;
            case TimerKind.Expiry:
                if (_current.TrySettleClaims(queue, slot, ref job) && job.Has(JobFlags.Expires))
                    _lifecycle.ExpireJob(queue, slot, ref job);
                break;
            case TimerKind.Retention:
                _lifecycle.EndRetention(queue, slot, ref job);
                break;
            default:
                Invariant.Broken("every timer has a known kind");
                break;
        }
    }

    /// <summary>
    /// Evicts the oldest finished job if the queue retains more than <c>keepFinished</c> allows. The timer stays set, and fires
    /// again, until the queue is within that limit.
    /// </summary>
    private void Trim(QueueState queue, in TreeEntry timer)
    {
        if (queue.KeptFinished > _lifecycle.KeepFinished(queue))
            _lifecycle.EvictOldest(queue);
        if (queue.KeptFinished > _lifecycle.KeepFinished(queue))
            return;
        _timers.Remove(timer);
        queue.Record.Trimming = false;
        _queues.MarkDirty(queue);
    }
}
