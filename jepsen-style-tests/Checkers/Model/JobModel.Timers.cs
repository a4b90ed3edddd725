using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;

namespace RaftQueue.Checkers.Model;

/// <summary>The part of the model that decides how many timers each log entry fires.</summary>
public sealed partial class JobModel
{
    private int _timersAllowed; // The total for the current entry so far.
    private int _claimBudget; // The number of purged or cancelled jobs that the current lease request may still end.
    private int _timerBudget; // The part of that total that has not been used.
    private int _recentTimerBudget; // The number of timers that may still overtake a backlog in the current entry.

    /// <summary>
    /// Whether timers are still due after this log entry has fired as many as it may. During
    /// such a backlog, a job's overdue timers fire when a command accesses the job. Other jobs stay unchanged, also for readers,
    /// until a later entry.
    /// </summary>
    private bool HasTimerBacklog => _timerBudget == 0 && NextTimerAt <= Now;

    /// <summary>
    /// Starts an entry: advances time and fires due timers in order of time, kind and job sequence, up to the limit per entry.
    /// If the previous entry left a backlog, timers fire only as the commands allow (see <see cref="EndCommand"/>).
    /// </summary>
    public void Begin(long now)
    {
        bool continuesBacklog = HasTimerBacklog;
        Limits.Now = Now = Math.Max(Now, now);
        _timerBudget = _timersAllowed = continuesBacklog ? 0 : MaxTimersPerEntry;
        _recentTimerBudget = JobLimits.MinRecentTimersPerEntry + _timerBudget;
        _finishedSnapshots.Clear();
        FireDueTimers();
        if (HasTimerBacklog && !continuesBacklog)
            Backlog.Entries++;
    }

    /// <summary>
    /// Fires due timers after a command. During a backlog, a tick allows ten timers per percent of its size, and any other
    /// command allows one, plus one for every 32 bytes of its body.
    /// </summary>
    public void EndCommand(CommandType type, ReadOnlySpan<byte> body)
    {
        _caller = null;
        EndQuotaCommand();
        int wanted = 1 + (body.Length / 32);
        if (type == CommandType.Tick)
        {
            Require.Readable(TickCommand.TryRead(body, out int percent, out int commitMs));
            Reservations.CommitMs = commitMs;
            wanted = 10 * percent;
            _running.FindAll(operation => operation.DoneAt is null).ForEach(operation => operation.Ticks++);
        }

        int more = Math.Min(wanted, MaxTimersPerEntry - _timersAllowed);
        _timersAllowed += more;
        _timerBudget += more;
        _recentTimerBudget += more;
        FireDueTimers();
        if (type == CommandType.Tick && more > 0 && HasTimerBacklog)
            Backlog.Entries++;
    }

    /// <summary>Fires the timers that are due, until the entry may fire no more.</summary>
    private void FireDueTimers()
    {
        while (_timerBudget > 0 && NextTimerAt <= Now)
        {
            _timerBudget--;
            Fire(_timers.Min);
        }

        while (_recentTimerBudget > 0 && HasTimerBacklog && RecentTimer() is { } recent)
        {
            _recentTimerBudget--;
            Coverage.Add("timers that overtook a backlog");
            if (recent.Kind == BecomesDueAt)
                FireTimer(_jobs[_jobs[recent.Sequence].Queue.FirstDue(Now)!.Value], BecomesDueAt);
            else
                Fire(recent);
        }
    }

    /// <summary>
    /// Returns the timer that became due last, unless it is too old to overtake a backlog or has the same time and kind as the
    /// earliest timer. Of a queue's scheduled jobs, of its retries, and of the idempotency keys, only the first counts.
    /// </summary>
    private (long Time, int Kind, ulong Sequence, Int128 Key)? RecentTimer()
    {
        var recent = _timers.GetViewBetween((Now - JobLimits.RecentTimerMs + 1, 0, 0, 0), (Now, int.MaxValue, 0, 0));
        foreach ((long Time, int Kind, ulong Sequence, Int128 Key) timer in recent.Reverse())
        {
            if ((timer.Time, timer.Kind) == (_timers.Min.Time, _timers.Min.Kind))
                break;
            if (timer.Kind == KeyEnds && timer != _timers.First(static each => each.Kind == KeyEnds))
                continue;
            if (timer.Kind != BecomesDueAt || IsFirstScheduled(_jobs[timer.Sequence]))
                return timer;
        }

        return null;
    }

    private static bool IsFirstScheduled(ModelJob job) => job.Queue.Waiting(job.Retrying).Min.Sequence == job.Sequence;

    private void Fire((long Time, int Kind, ulong Sequence, Int128 Key) due)
    {
        switch (due.Kind)
        {
            case KeyEnds:
                _timers.Remove(due);
                _keys.Remove(due.Key);
                break;
            case ModelDeduplication.KeyEnds:
                Deduplication.End(due);
                break;
            case Trims:
                ContinueTrimming(_everyQueue[(int)due.Key], due);
                break;
            case PermitAvailable:
                AwaitPermit(_everyQueue[(int)due.Key]);
                break;
            case AdmitsToGroups when Places.TryReleaseNext(_everyQueue[(int)due.Key]):
                _finishedIn = _everyQueue[(int)due.Key];
                TrimAfterFinish();
                break;
            case AdmitsToGroups:
                AdmitNext(_everyQueue[(int)due.Key], due);
                break;
            case NotifyDependents:
                NotifyNext(due);
                TrimAfterFinish();
                break;
            case OperationExpires:
                _timers.Remove(due);
                _operations.Remove(due.Sequence);
                break;
            case ScheduleIsDue:
                Fire(_schedules.Values.First(schedule => schedule.Number == due.Sequence));
                break;
            default:
                FireTimer(_jobs[due.Sequence], due.Kind);
                break;
        }
    }
}
