using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Views;

namespace RaftQueue.Jobs;

/// <summary>
/// The ways of a job from one state to the next, as the table in docs/architecture.md shows them. Each method here that ends in a state saves the job:
/// the caller's copy is stale afterwards.
/// </summary>
internal sealed class JobLifecycle(ShardState state, StateChanges states, QueueLimits limits, JobLifecycle.JobEnded ended) : JobStorePart(state)
{
    private readonly StateChanges _states = states;
    private readonly JobGroups _groups = states.Groups;

    private QueueState? _finishedIn; // the queue that got a finished job last: it may keep too many now

    /// <summary>What else is to be done when a job has come to an end and is saved.</summary>
    public delegate void JobEnded(QueueState queue, long slot, ref JobRecord job);

    private static ReadOnlySpan<byte> LeaseExpiredText => "lease expired"u8;

    private static ReadOnlySpan<byte> TimeoutText => "timeout"u8;

    /// <summary>Takes a scheduled or ready job for a worker and saves it.</summary>
    /// <param name="queue">The job's.</param>
    /// <param name="slot">The job's.</param>
    /// <param name="job">The job.</param>
    /// <param name="leaseMs">How long it is the worker's, unless an attempt may not take as long.</param>
    /// <param name="worker">Its name.</param>
    /// <param name="leaseKey">The slot of the idempotency key that the job is asked for under; 0 for none.</param>
    public void Grant(QueueState queue, long slot, ref JobRecord job, long leaseMs, ReadOnlySpan<byte> worker, long leaseKey)
    {
        _states.Limited.Take(job, starts: true); // before it leaves its line, and the next is looked at
        _states.Leave(queue, slot, ref job);
        _states.DisarmExpiry(slot, ref job);
        job.BorrowsPlace = job.Has(JobFlags.Grouped) && !job.Has(JobFlags.HasPlace);
        if (job.BorrowsPlace) JobGroups.TakePlace(queue, _groups.GroupOf(job), slot, ref job);
        job.State = JobState.Leased;
        job.Set(JobFlags.Started);
        if (job.Attempt < uint.MaxValue) job.Attempt++;
        job.Version++;
        job.Fence = ++_state.Root.LastFence;
        job.LastEnd = LeaseEnd.None;
        job.Time = _entry.Now + Math.Min(leaseMs, _jobs.Rare(job).TimeoutMs ?? long.MaxValue);
        _timers.Insert(TimerKind.LeaseEnd, job.Time, job.Sequence, slot);
        if (job.Has(JobFlags.HoldsKey) && job.Has(JobFlags.KeyUntilLeased)) ReleaseKey(slot, ref job);
        _jobs.Run.Load(job.Run);
        _jobs.Run.Begin(job.Attempt, worker, _entry.Now, leaseKey);
        job.Run = _jobs.Run.Save(job.Run);
        _jobs.PushBack(ref queue.Record.Leased, slot, ref job);
        _states.Enter(queue, slot, job);
        limits.TakePermit(queue);
        _entry.Output.Waited.Add((queue.Name, Math.Max(0, _entry.Now - job.RunAt)));
        _jobs.Save(slot, job);
        _entry.Note(job.Fence ^ (ulong)slot);
    }

    /// <summary>
    /// Writes down how the running attempt ended: as cancelled when that was asked for and it did not succeed. The job is still counted as leased.
    /// </summary>
    public void EndAttempt(QueueState queue, ref JobRecord job, LeaseEnd end, AttemptOutcome outcome, ReadOnlySpan<byte> error)
    {
        if (outcome != AttemptOutcome.Succeeded && job.Has(JobFlags.CancelRequested)) outcome = AttemptOutcome.Cancelled;
        job.LastEnd = end;
        job.Version++;
        EndLease(job);
        _jobs.Run.End(outcome, error, _entry.Now);
        if (outcome != AttemptOutcome.Released) _entry.Output.Ran.Add((queue.Name, _entry.Now - _jobs.Run.StartedAt));
    }

    /// <summary>Loads the run data. The idempotency key of the lease request goes with the last of its leases.</summary>
    public void EndLease(in JobRecord job)
    {
        _jobs.Run.Load(job.Run);
        if (_jobs.Run.LeaseKey != 0) _idempotency.LeaseEnded(_jobs.Run.LeaseKey);
    }

    /// <summary>Keeps what <see cref="EndAttempt"/> loaded and changed, in the district that the job goes to.</summary>
    public void SaveRun(ref JobRecord job, int district = 0) => job.Run = _jobs.Run.Save(job.Run, district);

    /// <summary>
    /// Ends the job. <paramref name="runLoaded"/>: its run data are in <see cref="JobTable.Run"/> with changes to keep, and its version
    /// was raised.
    /// </summary>
    public void Finish(QueueState queue, long slot, ref JobRecord job, JobState state, JobReason reason, bool runLoaded)
    {
        _states.Leave(queue, slot, ref job);
        StateChanges.StopAwaiting(ref job);
        _groups.LeaveGroup(queue, slot, ref job);
        _states.DisarmExpiry(slot, ref job);
        if (!runLoaded)
        {
            _jobs.Run.Load(job.Run);
            job.Version++;
        }

        _jobs.Run.FinishedAt = _entry.Now;
        SaveRun(ref job);
        _state.Dependencies.JobFinished(job.Sequence, state, _jobs.Run.Result, _entry.Now);
        if (job.Has(JobFlags.HoldsKey) && !job.Has(JobFlags.KeyUntilWindow)) ReleaseKey(slot, ref job);
        RareFields rare = _jobs.Rare(job);
        job.Time = _entry.Now + (state == JobState.Dead
            ? rare.KeepDeadMs ?? _state.Settings.DefaultKeepDeadMs
            : rare.KeepMs ?? _state.Settings.DefaultKeepMs);
        _timers.Insert(TimerKind.Retention, job.Time, job.Sequence, slot);
        // Those that it stood with are gone soon, and would leave it a page for itself.
        if (state == JobState.Dead) _jobs.Move(slot, ref job, _state.DistrictOf(job.Time), _state.IsLarge);
        job.State = state;
        job.Reason = reason;
        _jobs.PushBack(ref state == JobState.Dead ? ref queue.Record.Dead : ref queue.Record.Finished, slot, ref job);
        _states.Enter(queue, slot, job);
        _jobs.Save(slot, job);
        _entry.Output.Finished.Add(new JobId(job.Sequence, _state.Shard, slot));
        ended(queue, slot, ref job);
        if (_finishedIn is { } other && other != queue) TrimLater(other);
        _finishedIn = queue;
    }

    /// <summary>Ends a job that waits, and asks for the end of one that is leased. False when there is nothing left to do.</summary>
    public bool TryCancel(QueueState queue, long slot, ref JobRecord job)
    {
        if (job.State.IsFinished() || (job.State == JobState.Leased && job.Has(JobFlags.CancelRequested))) return false;
        if (job.State != JobState.Leased)
        {
            Finish(queue, slot, ref job, JobState.Cancelled, JobReason.None, runLoaded: false);
            return true;
        }

        job.Set(JobFlags.CancelRequested);
        job.Version++;
        _jobs.Save(slot, job);
        return true;
    }

    /// <summary>An attempt is over, and with it the job if its end was asked for meanwhile.</summary>
    public bool EndsCancelled(QueueState queue, long slot, ref JobRecord job)
    {
        if (!job.Has(JobFlags.CancelRequested)) return false;
        Finish(queue, slot, ref job, JobState.Cancelled, JobReason.None, runLoaded: true);
        return true;
    }

    /// <summary>A failed attempt is over: cancelled if that was asked for, dead without attempts left, else <c>false</c>: it goes on.</summary>
    public bool EndsWithFailure(QueueState queue, long slot, ref JobRecord job, bool dead)
    {
        if (EndsCancelled(queue, slot, ref job)) return true;
        if (dead) Finish(queue, slot, ref job, JobState.Dead, JobReason.Nacked, runLoaded: true);
        else if (job.Attempt >= job.MaxAttempts) Finish(queue, slot, ref job, JobState.Dead, JobReason.Attempts, runLoaded: true);
        else return false;
        return true;
    }

    /// <summary>After a failed attempt; without a delay of its own the job waits for its back-off.</summary>
    public void WaitForRetry(QueueState queue, long slot, ref JobRecord job, long? delayMs)
    {
        RetryPolicy retry = _jobs.Rare(job).Retry ?? RetryPolicy.Default;
        job.RunAt = _entry.Now + (delayMs ?? retry.DelayMs(job.Sequence, job.Attempt));
        SaveRun(ref job, _state.DistrictOf(job.RunAt));
        _states.Wait(queue, slot, ref job, retry: true);
    }

    /// <summary>When the attempt that began last has taken as long as it may.</summary>
    public long LatestEnd(in JobRecord job)
    {
        if (_jobs.Rare(job).TimeoutMs is not { } timeoutMs) return long.MaxValue;
        _jobs.Run.Load(job.Run);
        return _jobs.Run.StartedAt + timeoutMs;
    }

    /// <summary>
    /// A lease ran out: a failed attempt like any other, but that a late call with its token still counts unless the attempt took too long.
    /// </summary>
    public void ExpireLease(QueueState queue, long slot, ref JobRecord job)
    {
        if (LatestEnd(job) <= job.Time) EndAttempt(queue, ref job, LeaseEnd.Timeout, AttemptOutcome.Failed, TimeoutText);
        else EndAttempt(queue, ref job, LeaseEnd.Expiry, AttemptOutcome.Expired, LeaseExpiredText);
        CountFailure(queue);
        if (EndsWithFailure(queue, slot, ref job, dead: false)) return;
        _states.Leave(queue, slot, ref job);
        job.Time = job.RunAt;
        WaitForRetry(queue, slot, ref job, delayMs: null);
    }

    public void CountFailure(QueueState queue)
    {
        queue.Record.FailedTotal++;
        _state.Recent.Now.Failed++;
    }

    /// <summary>
    /// A call with the token of a lease that ran out came before anything else happened to the job: it is leased as it was, and the call goes on
    /// as in time. What the queue counted stays counted, and a unique key that the job's death freed stays free.
    /// </summary>
    public void UndoExpiry(QueueState queue, long slot, ref JobRecord job)
    {
        long runAt = job.State == JobState.Dead ? job.RunAt : job.Time;
        _states.Limited.Take(job, starts: false);
        _states.Leave(queue, slot, ref job);
        job.State = JobState.Leased;
        job.Reason = JobReason.None;
        job.LastEnd = LeaseEnd.None;
        job.RunAt = runAt;
        job.Time = _entry.Now;
        _timers.Insert(TimerKind.LeaseEnd, job.Time, job.Sequence, slot);
        _jobs.PushBack(ref queue.Record.Leased, slot, ref job);
        _states.Enter(queue, slot, job);
        _jobs.Run.Load(job.Run);
        _jobs.Run.Resume();
        SaveRun(ref job);
        _jobs.Save(slot, job);
    }

    /// <summary>The job is other work now, or begins anew: the token of a lease that ran out is of no use any more.</summary>
    public static void ForgetExpiry(ref JobRecord job)
    {
        if (job.LastEnd == LeaseEnd.Expiry) job.LastEnd = LeaseEnd.None;
    }

    /// <summary>Not leased in time.</summary>
    public void Kill(QueueState queue, long slot, ref JobRecord job) =>
        Finish(queue, slot, ref job, JobState.Dead, JobReason.Expired, runLoaded: false);

    /// <summary>A finished job is gone for readers; the record stays while it holds a key.</summary>
    public void Forget(QueueState queue, long slot, ref JobRecord job)
    {
        if (job.State == JobState.Leased) EndLease(job); // of a deleted queue
        if (!_state.Dependencies.IsEmpty) Unlink(slot, job);
        _states.Leave(queue, slot, ref job);
        _states.Gone(queue, slot, job);
        _groups.LeaveGroup(queue, slot, ref job);
        if (!job.Has(JobFlags.HoldsKey))
        {
            Free(slot, job);
            return;
        }

        job.Set(JobFlags.Ghost);
        queue.Record.HeldKeys++;
        StateChanges.StopAwaiting(ref job);
        if (!job.State.IsFinished()) job.State = JobState.Cancelled; // deleted: the rest of it must not be taken for a job that waits
        _jobs.SetPayload(ref job, PayloadKind.None, default);
        _jobs.FreeBlob(job.Run);
        job.Run = default;
        _jobs.Move(slot, ref job, 0, _state.IsLarge);
        _jobs.Save(slot, job);
    }

    /// <summary>A job that is gone has failed for good unless it succeeded, and no longer keeps the results of its dependencies.</summary>
    private void Unlink(long slot, in JobRecord job)
    {
        _state.Dependencies.JobLost(job.Sequence, _entry.Now);
        var stored = new StoredDependencies(_jobs.Rare(job).DependsOn);
        for (int i = 0; i < stored.Count; i++)
            _state.Dependencies.RemoveDependent(stored[i], DependencyLink.OfJob(stored[i], job.Sequence, slot, stored.RunsAfterFailure));
    }

    /// <summary>A job is gone, whatever its state; a leased one only with its queue.</summary>
    public void Delete(QueueState queue, long slot, ref JobRecord job)
    {
        if (!job.State.IsFinished()) _entry.Output.Finished.Add(new JobId(job.Sequence, _state.Shard, slot));
        _states.DisarmExpiry(slot, ref job);
        if (job.Has(JobFlags.HoldsKey) && !job.Has(JobFlags.KeyUntilWindow)) ReleaseKey(slot, ref job);
        Forget(queue, slot, ref job);
    }

    /// <summary>The job goes on in another queue, and is cancelled here. A dead one is remembered for as long as it would have been.</summary>
    public void Move(QueueState queue, long slot, ref JobRecord job, scoped in JobReference movedTo)
    {
        if (!job.State.IsFinished())
        {
            Finish(queue, slot, ref job, JobState.Cancelled, JobReason.None, runLoaded: false);
            job = _jobs.Load(slot);
        }

        Stay(queue, slot, ref job, JobState.Cancelled, job.Time, movedTo);
        _finishedIn = queue;
    }

    /// <summary>The job holds its key no longer. The caller saves it.</summary>
    public void ReleaseKey(long slot, ref JobRecord job)
    {
        ReadOnlySpan<byte> key = _jobs.Rare(job).UniqueKey;
        _keys.Release(job.Queue, key, slot);
        job.Clear(JobFlags.HoldsKey);
        RememberKey(slot, ref job, key);
    }

    public void RememberKey(long slot, ref JobRecord job, ReadOnlySpan<byte> key)
    {
        _keys.Remember(job.Queue, key, slot);
        job.Set(JobFlags.HadKey);
    }

    public void Free(long slot, in JobRecord job)
    {
        if (job.Has(JobFlags.HadKey)) _keys.Forget(job.Queue, _jobs.Rare(job).UniqueKey, slot);
        _jobs.Free(slot, job);
    }

    /// <summary>The window of a job's key is over; takes its timer back.</summary>
    public void EndWindow(long slot)
    {
        JobRecord job = _jobs.Load(slot);
        long end = _jobs.Rare(job).WindowEndMs ?? 0;
        _timers.Remove(TimerKind.UniqueWindow, end, job.Sequence, slot);
        ReleaseKey(slot, ref job);
        if (!job.Has(JobFlags.Ghost))
        {
            _jobs.Save(slot, job);
            return;
        }

        Free(slot, job);
        QueueState queue = _queues.At(job.Queue);
        queue.Record.HeldKeys--;
        _queues.MarkDirty(queue);
    }

    /// <summary>
    /// Forgets the oldest finished job when the queue that got the last one keeps too many; were it more than one, a timer goes on.
    /// Only after the caller has shown the finished job.
    /// </summary>
    public void TrimAfterFinish()
    {
        if (_finishedIn is not { } queue) return;
        _finishedIn = null;
        TrimAfterFinishIn(queue);
    }

    public void TrimAfterFinishIn(QueueState queue)
    {
        if (queue.KeptFinished > KeepFinished(queue)) ForgetOldest(queue);
        TrimLater(queue);
    }

    public long KeepFinished(QueueState queue) => queue.Settings.KeepFinished ?? _state.Settings.DefaultKeepFinished;

    public void ForgetOldest(QueueState queue)
    {
        long slot = queue.Record.Finished.Head;
        JobRecord job = _jobs.Load(slot);
        Forget(queue, slot, ref job);
    }

    public void TrimLater(QueueState queue)
    {
        if (queue.Record.Trimming || queue.KeptFinished <= KeepFinished(queue)) return;
        queue.Record.Trimming = true;
        _queues.MarkDirty(queue);
        _timers.Insert(TimerKind.Trim, _entry.Now, 0, queue.Page.Value);
    }

    /// <summary>
    /// What a dead job is until it is forgotten: cancelled when it has moved. While it is on its way only the name of the queue is known, which stays
    /// whatever becomes of the setting.
    /// </summary>
    public void Stay(QueueState queue, long slot, ref JobRecord job, JobState state, long forgetAt, scoped in JobReference movedTo)
    {
        _states.Leave(queue, slot, ref job);
        job.Time = forgetAt;
        _timers.Insert(TimerKind.Retention, forgetAt, job.Sequence, slot);
        job.State = state;
        job.Version++;
        _jobs.PushBack(ref state == JobState.Dead ? ref queue.Record.Dead : ref queue.Record.Finished, slot, ref job);
        _states.Enter(queue, slot, job);
        RareFields rare = _jobs.Rare(job);
        rare.MovedTo = movedTo;
        _jobs.SetRare(ref job, rare, _jobs.DistrictOf(slot));
        _jobs.Save(slot, job);
    }
}
