using RaftQueue.Jobs.Statistics;

namespace RaftQueue.Jobs;

/// <summary>
/// Implements the job state transitions listed in docs/internals/architecture.md. Every method that puts a job into a new state
/// also saves it, so the caller's copy is stale afterwards.
/// </summary>
internal sealed class JobLifecycle(ShardState state, StateChanges states, QueueLimits limits, JobLifecycle.JobEnded ended)
    : JobStorePart(state)
{
    private readonly StateChanges _states = states;
    private readonly JobGroups _groups = states.Groups;

    private QueueState? _finishedIn; // the queue in which a job finished last, which may now exceed its retention limit

    /// <summary>Called after a job has finished and been saved.</summary>
    public delegate void JobEnded(QueueState queue, long slot, ref JobRecord job);

    private static ReadOnlySpan<byte> LeaseExpiredText => "lease expired"u8;

    private static ReadOnlySpan<byte> TimeoutText => "timeout"u8;

    /// <summary>Leases a scheduled or ready job, or the next job of a sequence, to a worker and saves it.</summary>
    /// <param name="leaseMs">The lease duration, which is capped at the job's timeout.</param>
    /// <param name="worker">The worker's name.</param>
    /// <param name="leaseKey">The slot of the lease request's idempotency key, or 0 if there is none.</param>
    public void Grant(QueueState queue, long slot, ref JobRecord job, long leaseMs, ReadOnlySpan<byte> worker, long leaseKey)
    {
        if (job.Fence != 0 && job.Has(JobFlags.HasGroupSlot) && _state.Gates.HasOrderedBatches)
            _states.Sequences.InvalidateSuccessorTokens(queue, job);
        bool mayExpireAgain = job.Has(JobFlags.Expires) && !job.Has(JobFlags.HasBegun);
        long expiresAt = mayExpireAgain ? job.Time : 0L;
        // Acquire the permits first: removing the job from its wait list checks whether permits remain for the next job.
        _states.Limited.AcquirePermits(job, starts: true);
        _states.Leave(queue, slot, ref job, usesTurn: true);
        _states.DisarmExpiry(slot, ref job);
        _state.Mailboxes.StopAwaiting(job);
        job.BorrowsGroupSlot = job.Has(JobFlags.Grouped) && !job.Has(JobFlags.HasGroupSlot);
        if (job.BorrowsGroupSlot)
            JobGroups.AcquireGroupSlot(queue, _groups.GroupOf(job), slot, ref job);
        job.State = JobState.Leased;
        job.Set(JobFlags.Started);
        job.KeepsPlace = false;
        if (job.Attempt < uint.MaxValue)
            job.Attempt++;
        job.Version++;
        job.Fence = ++_state.Root.LastFence;
        job.LastEnd = LeaseEnd.None;
        job.WasLeaseReplayed = false;
        RareFields rare = _jobs.Rare(job);
        _entry.StatisticsFor(queue)?.QueueOf(queue.Name).Leased(worker, _entry.Now);
        TallyOf(queue, rare)?.AddWait(_entry.Now - job.RunAt);
        job.Time = _entry.Now + Math.Min(leaseMs, rare.TimeoutMs ?? long.MaxValue);
        _timers.Insert(TimerKind.LeaseEnd, job.Time, job.Sequence, slot);
        if (job.Has(JobFlags.HoldsKey) && job.Has(JobFlags.KeyUntilLeased))
        {
            _keys.Release(slot, ref job);
            _states.Lines.Join(slot, job);
        }

        _jobs.Run.Load(job.Run);
        _jobs.Run.Begin(job.Attempt, worker, _entry.Now, leaseKey);
        _jobs.Run.IsResumeStateAsLeased = _state.Gates.PatchesAcrossLeases && !_jobs.Run.ResumeState.IsNone;
        _jobs.Run.ExpiresAt = expiresAt;
        _jobs.SaveRun(ref job);
        _jobs.PushBack(ref queue.Record.Leased, slot, ref job);
        _states.Enter(queue, slot, job);
        limits.TakePermit(queue);
        _entry.Output.Waited.Add((queue.Name, Math.Max(0, _entry.Now - job.RunAt)));
        _jobs.Save(slot, job);
        _entry.MixOutcome(job.Fence ^ (ulong)slot);
    }

    /// <summary>
    /// Records the outcome of the running attempt. If cancellation was requested, any outcome but success is recorded as
    /// cancelled. A successful run replaces the previous rescheduled one in the history. The job is still counted as leased
    /// afterwards.
    /// </summary>
    /// <returns>The result of <see cref="TallyOf"/>.</returns>
    public Tally? EndAttempt(QueueState queue, ref JobRecord job, LeaseEnd end, AttemptOutcome outcome, ReadOnlySpan<byte> error)
    {
        if (outcome != AttemptOutcome.Succeeded && job.Has(JobFlags.CancelRequested))
            outcome = AttemptOutcome.Cancelled;
        job.LastEnd = end;
        job.Version++;
        EndLease(job);
        if (outcome is AttemptOutcome.Failed or AttemptOutcome.Expired && _jobs.Run.ExpiresAt != 0)
            job.Set(JobFlags.HasBegun);
        if (outcome is AttemptOutcome.Succeeded or AttemptOutcome.Rescheduled)
            _jobs.Run.RemoveRescheduled();
        long ranMs = _state.Prefetched.End(job.Fence, _entry.Now - _jobs.Run.StartedAt);
        _jobs.Run.End(outcome, error, _entry.Now);
        _jobs.Run.Compact();
        Tally? tally = TallyOf(queue, _jobs.Rare(job));
        tally?.Add(Measure.RunMs, ranMs);
        if (outcome != AttemptOutcome.Released)
        {
            _entry.Output.Ran.Add((queue.Name, _entry.Now - _jobs.Run.StartedAt));
            tally?.AddRun(ranMs);
        }

        return tally;
    }

    /// <summary>Returns the tally of a job's type, which is valid until another job changes, or null if there is none.</summary>
    public Tally? TallyOf(QueueState queue, scoped in RareFields rare) =>
        _entry.StatisticsFor(queue)?.TallyOf(queue.Name, JobContent.FindText(rare.Content, ContentField.Type));

    /// <summary>
    /// Loads the job's attempt history into <c>JobTable.Run</c>. If the lease was requested with an idempotency key, also records
    /// that one of that request's leases has ended. The key is removed when the last one ends.
    /// </summary>
    public void EndLease(in JobRecord job)
    {
        _jobs.Run.Load(job.Run);
        if (_jobs.Run.LeaseKey != 0)
            _idempotency.LeaseEnded(_jobs.Run.LeaseKey);
    }

    /// <summary>
    /// Saves the run data that <see cref="EndAttempt"/> loaded and modified. <paramref name="district"/> selects the group of
    /// pages in which it is stored (see <c>ShardState.DistrictOf</c>).
    /// </summary>
    public void SaveRun(ref JobRecord job, int district = 0) => _jobs.SaveRun(ref job, district);

    /// <summary>
    /// Moves the job to a final state. If <paramref name="runLoaded"/> is true, <see cref="JobTable.Run"/> already holds the
    /// job's modified run data and the job's version has already been incremented.
    /// </summary>
    public void Finish(QueueState queue, long slot, ref JobRecord job, JobState state, JobReason reason, bool runLoaded)
    {
        _states.Leave(queue, slot, ref job);
        StateChanges.StopAwaiting(ref job);
        job.KeepsPlace = false;
        _states.Lines.Leave(slot, ref job);
        if (state != JobState.Dead || !GroupPlaces.TryHold(queue, slot, ref job, reason))
            _groups.LeaveGroup(queue, slot, ref job);
        _states.DisarmExpiry(slot, ref job);
        _state.Mailboxes.StopAwaiting(job);
        if (!runLoaded)
        {
            _jobs.Run.Load(job.Run);
            job.Version++;
        }

        _jobs.Run.FinishedAt = _entry.Now;
        SaveRun(ref job);
        if (state != JobState.Succeeded && _state.Dependencies.TryFindCurrent(job.Sequence, out long record))
            DependencyError.RecordFailure(_state, record, job, reason);
        _state.Dependencies.JobFinished(job.Sequence, state, _jobs.Run.Result, _entry.Now);
        if (job.Has(JobFlags.HoldsKey) && !job.Has(JobFlags.KeyUntilWindow))
            _keys.Release(slot, ref job);
        RareFields rare = _jobs.Rare(job);
        if (state == JobState.Dead)
            TallyOf(queue, rare)?.Add(Measure.Dead);
        bool isKeptAsDead = state == JobState.Dead || job.WasCreatedCancelled;
        job.Time = _entry.Now + _state.Retention.PeriodMs(job, rare, state, isKeptAsDead);
        if (rare is { IsExternal: true, WindowEndMs: { } windowEndMs })
            job.Time = Math.Max(job.Time, windowEndMs);
        // A dead job is retained much longer than the other jobs in its page. Move its data elsewhere, so that it does not keep
        // an otherwise empty page allocated.
        if (isKeptAsDead || job.HasUnreadMessages)
            _jobs.Move(slot, ref job, _state.DistrictOf(job.Time), isPacked: false);
        job.State = state;
        job.Reason = reason;
        if (JobHistory.IsHistory(job))
            _state.History.Add(queue, job);
        _states.EnterFinished(queue, slot, ref job);
        _jobs.Save(slot, job);
        _entry.Output.Finished.Add(new JobId(job.Sequence, _state.Shard, slot));
        ended(queue, slot, ref job);
        if (_finishedIn is { } other && other != queue)
            ScheduleTrim(other);
        _finishedIn = queue;
    }

    /// <summary>
    /// Cancels a waiting job, or requests the cancellation of a leased one. A job that was cancelled because of a dependency
    /// becomes explicitly cancelled, so that retrying the dependency no longer revives it. Returns false if there is nothing to
    /// do.
    /// </summary>
    public bool TryCancel(QueueState queue, long slot, ref JobRecord job)
    {
        if (!job.IsCancellable || (job.State == JobState.Leased && job.Has(JobFlags.CancelRequested)))
            return false;
        if (job.HoldsGroup)
        {
            CancelDead(queue, slot, ref job);
            return true;
        }

        if (job.State is not (JobState.Leased or JobState.Cancelled))
        {
            Finish(queue, slot, ref job, JobState.Cancelled, JobReason.None, runLoaded: false);
            return true;
        }

        if (job.State == JobState.Leased)
            job.Set(JobFlags.CancelRequested);
        else
            job.Reason = JobReason.None;
        job.Version++;
        _jobs.Save(slot, job);
        return true;
    }

    /// <summary>Cancels a leased job without waiting for its worker. Every later call with the lease's token fails.</summary>
    public void ForceCancel(QueueState queue, long slot, ref JobRecord job)
    {
        job.Set(JobFlags.CancelRequested);
        EndAttempt(queue, ref job, LeaseEnd.None, AttemptOutcome.Cancelled, default);
        Finish(queue, slot, ref job, JobState.Cancelled, JobReason.None, runLoaded: true);
    }

    /// <summary>
    /// Finishes the job as cancelled if that was requested during the attempt that has just ended. Returns whether it did.
    /// </summary>
    public bool TryFinishCancelled(QueueState queue, long slot, ref JobRecord job)
    {
        if (!job.Has(JobFlags.CancelRequested))
            return false;
        Finish(queue, slot, ref job, JobState.Cancelled, JobReason.None, runLoaded: true);
        return true;
    }

    /// <summary>
    /// Finishes the job after a failed attempt: as cancelled if that was requested, or as dead if <paramref name="dead"/> is set
    /// or no attempts remain. Returns false if the job should be retried.
    /// </summary>
    public bool TryFinishFailed(QueueState queue, long slot, ref JobRecord job, bool dead)
    {
        if (TryFinishCancelled(queue, slot, ref job))
            return true;
        if (dead)
            Finish(queue, slot, ref job, JobState.Dead, JobReason.Nacked, runLoaded: true);
        else if (_jobs.Run.CountedAttempts(job) >= job.MaxAttempts)
            Finish(queue, slot, ref job, JobState.Dead, JobReason.Attempts, runLoaded: true);
        else
            return false;
        return true;
    }

    /// <summary>
    /// Schedules the retry after a failed attempt, no earlier than <paramref name="notBeforeMs"/>. Without an explicit delay, the
    /// job's backoff applies. A job that waits for an earlier member of its ordered batch has neither.
    /// </summary>
    public void WaitForRetry(QueueState queue, long slot, ref JobRecord job, long? delayMs, long notBeforeMs = 0)
    {
        if (_state.Gates.BacksOffOnlyFirstOfSequence && _states.Sequences.HasEarlierMember(queue, slot, job))
            delayMs = 0;
        RetryPolicy retry = _jobs.Rare(job).Retry ?? RetryPolicy.Default;
        job.RunAt = Math.Max(notBeforeMs, _entry.Now + (delayMs ?? retry.DelayMs(job.Sequence, _jobs.Run.CountedAttempts(job))));
        SaveRun(ref job, _state.DistrictOf(job.RunAt));
        // A postponed job waits for a time of its own, which "Retry now" must not shorten. Like a retry, it is not pulled ahead.
        bool isPostponed = notBeforeMs > _entry.Now;
        if (isPostponed)
            job.Set(JobFlags.Returned);
        _states.Wait(queue, slot, ref job, retry: !isPostponed);
    }

    /// <summary>Makes a retrying job due. It keeps its failures and its group slot, and an expired token stays valid.</summary>
    public void EndBackoff(QueueState queue, long slot, ref JobRecord job)
    {
        _states.Leave(queue, slot, ref job);
        job.RunAt = Math.Min(job.RunAt, _entry.Now);
        job.Version++;
        _states.Wait(queue, slot, ref job, retry: false);
    }

    /// <summary>Makes a job due if it awaits a message, and reloads it.</summary>
    public void EndMessageWait(QueueState queue, long slot, ref JobRecord job)
    {
        if (!_state.Mailboxes.StopAwaiting(job))
            return;
        if (job.State == JobState.Scheduled)
        {
            EndBackoff(queue, slot, ref job);
        }
        else if (job.State == JobState.Blocked)
        {
            // Its group or a dependency still blocks the job, which must not continue its sleep afterward.
            job.RunAt = Math.Min(job.RunAt, _entry.Now);
            job.Version++;
            _jobs.Save(slot, job);
        }

        job = _jobs.Load(slot);
    }

    /// <summary>Returns the time at which the most recent attempt reaches the job's timeout.</summary>
    public long AttemptDeadline(in JobRecord job)
    {
        if (_jobs.Rare(job).TimeoutMs is not { } timeoutMs)
            return long.MaxValue;
        _jobs.Run.Load(job.Run);
        return _jobs.Run.StartedAt + timeoutMs;
    }

    /// <summary>
    /// Handles an expired lease as a failed attempt. Unlike after other failures, a late call with the lease's token is still
    /// accepted, unless the attempt exceeded the job's timeout.
    /// </summary>
    public void ExpireLease(QueueState queue, long slot, ref JobRecord job)
    {
        bool isTimeout = AttemptDeadline(job) <= job.Time;
        if (isTimeout)
            EndAttempt(queue, ref job, LeaseEnd.Timeout, AttemptOutcome.Failed, TimeoutText);
        else
            EndAttempt(queue, ref job, LeaseEnd.Expiry, AttemptOutcome.Expired, LeaseExpiredText);
        CountFailure(queue, slot, job);
        _entry.StatisticsFor(queue)?.QueueOf(queue.Name).Lost(_jobs.Run.LastWorker, _jobs.Run.StartedAt, isTimeout, _entry.Now);
        if (TryFinishFailed(queue, slot, ref job, dead: false))
            return;
        _states.Leave(queue, slot, ref job);
        job.Time = job.RunAt;
        WaitForRetry(queue, slot, ref job, delayMs: null);
    }

    public void CountSuccess(QueueState queue, Tally? tally)
    {
        tally?.Add(Measure.Succeeded);
        queue.Record.SucceededTotal++;
        _state.Recent.Now.Succeeded++;
    }

    public void CountFailure(QueueState queue, long slot, in JobRecord job)
    {
        ReadOnlySpan<byte> type = JobContent.FindText(_jobs.Rare(job).Content, ContentField.Type);
        _entry.StatisticsFor(queue)?.CountFailure(queue.Name, type, new JobId(job.Sequence, _state.Shard, slot));
        queue.Record.FailedTotal++;
        _state.Recent.Now.Failed++;
    }

    /// <summary>
    /// Restores an expired lease when its worker makes a late call, such as an ack, before anything else has happened to the job.
    /// The call then proceeds as if it had been on time. The queue's counters are not rolled back, and if the expiry made the job
    /// dead and released its unique key, the key stays released.
    /// </summary>
    public void UndoExpiry(QueueState queue, long slot, ref JobRecord job)
    {
        long runAt = job.State == JobState.Dead ? job.RunAt : job.Time;
        _states.Limited.AcquirePermits(job, starts: false);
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
        if (_jobs.Run.ExpiresAt != 0)
            job.Clear(JobFlags.HasBegun); // The failure that is being undone was the job's first.
        SaveRun(ref job);
        _jobs.Save(slot, job);
    }

    /// <summary>
    /// Stops accepting the token of the job's expired lease. A worker may normally still use such a token late, but not after the
    /// job has been changed or restarted.
    /// </summary>
    public static void InvalidateExpiredToken(ref JobRecord job)
    {
        if (job.LastEnd == LeaseEnd.Expiry)
            job.LastEnd = LeaseEnd.None;
        else if (job.LastEnd == LeaseEnd.NackAllowingAck)
            job.LastEnd = LeaseEnd.Nack;
    }

    /// <summary>Marks the job as dead because it was not leased in time.</summary>
    public void ExpireJob(QueueState queue, long slot, ref JobRecord job) =>
        Finish(queue, slot, ref job, JobState.Dead, JobReason.Expired, runLoaded: false);

    /// <summary>Removes a finished job whose retention period has ended, unless it must stay.</summary>
    public void EndRetention(QueueState queue, long slot, ref JobRecord job)
    {
        if (!_state.Retention.TryKeep(slot, ref job))
            Evict(queue, slot, ref job);
    }

    /// <summary>
    /// Removes a finished job, so that readers no longer see it. If the job still holds a unique key, its record is kept until
    /// the key is released.
    /// </summary>
    public void Evict(QueueState queue, long slot, ref JobRecord job)
    {
        if (job.State == JobState.Leased)
            EndLease(job); // A leased job is evicted only if its queue has been deleted.
        _state.Successors.Remove(slot, job);
        if (!_state.Dependencies.IsEmpty)
        {
            _entry.Work.AddCopied(_state.Dependencies.CopyResult(job));
            _state.Dependencies.JobLost(job.Sequence, _entry.Now);
            _state.Unlink(slot, job);
        }

        _states.Leave(queue, slot, ref job, isRemoved: true);
        _states.PublishRemoval(queue, slot, job);
        _state.Mailboxes.Delete(job);
        if (!job.State.IsFinished())
            _states.Lines.Leave(slot, ref job);
        _groups.LeaveGroup(queue, slot, ref job);
        if (!job.Has(JobFlags.HoldsKey))
        {
            Free(slot, ref job);
            return;
        }

        job.Set(JobFlags.Ghost);
        queue.Record.HeldKeys++;
        StateChanges.StopAwaiting(ref job);
        // The job is removed, and its record remains only to hold its unique key. Give the record a finished state, so that it is
        // not mistaken for a waiting job.
        if (!job.State.IsFinished())
            job.State = JobState.Cancelled;
        _jobs.SetPayload(ref job, PayloadKind.None, default);
        _jobs.FreeRun(job);
        job.Run = default;
        _jobs.Move(slot, ref job, district: 0, isPacked: false);
        _jobs.Save(slot, job);
    }

    /// <summary>Deletes a job in any state. A leased job is deleted only together with its queue.</summary>
    public void Delete(QueueState queue, long slot, ref JobRecord job)
    {
        if (!job.State.IsFinished())
            _entry.Output.Finished.Add(new JobId(job.Sequence, _state.Shard, slot));
        _states.DisarmExpiry(slot, ref job);
        if (job.Has(JobFlags.HoldsKey) && !job.Has(JobFlags.KeyUntilWindow))
            _keys.Release(slot, ref job);
        Evict(queue, slot, ref job);
    }

    /// <summary>
    /// Deletes the job with the oldest lease in a queue that has been deleted, which frees its permits and ends its dependents'
    /// wait. Returns the job's sequence number, or 0 if the queue has no such job.
    /// </summary>
    public ulong DeleteOldestLeased(QueueState queue)
    {
        long slot = queue.Record.Leased.Head;
        if (slot == 0)
            return 0;
        JobRecord job = _jobs.Load(slot);
        Delete(queue, slot, ref job);
        return job.Sequence;
    }

    /// <summary>
    /// Marks a job as cancelled because it has been moved to another queue, and records the job that replaces it. A job that was
    /// dead is still removed at its original time.
    /// </summary>
    public void Move(QueueState queue, long slot, ref JobRecord job, scoped in JobReference movedTo)
    {
        if (!job.State.IsFinished())
        {
            Finish(queue, slot, ref job, JobState.Cancelled, JobReason.None, runLoaded: false);
            job = _jobs.Load(slot);
        }

        Retain(queue, slot, ref job, JobState.Cancelled, job.Time, movedTo);
        _finishedIn = queue;
    }

    private void Free(long slot, ref JobRecord job)
    {
        if (job.Has(JobFlags.HadKey))
            _keys.Forget(slot, ref job, _jobs.Rare(job).UniqueKey);
        _jobs.Free(slot, job);
    }

    /// <summary>
    /// Releases a job's unique key at the end of its deduplication window, and removes the window's timer. Frees the job's record
    /// if it remained only to hold the key.
    /// </summary>
    public void EndWindow(long slot)
    {
        JobRecord job = _jobs.Load(slot);
        long end = _jobs.Rare(job).WindowEndMs ?? 0;
        _timers.Remove(TimerKind.UniqueWindow, end, job.Sequence, slot);
        _keys.Release(slot, ref job);
        if (!job.Has(JobFlags.Ghost))
        {
            _jobs.Save(slot, job);
            return;
        }

        Free(slot, ref job);
        QueueState queue = _queues.At(job.Queue);
        queue.Record.HeldKeys--;
        _queues.MarkDirty(queue);
    }

    /// <summary>
    /// If a job has just finished and its queue now retains too many finished jobs, evicts the oldest one. A timer evicts any
    /// further excess. Call this only after the job that just finished has been written to the command's result.
    /// </summary>
    public void TrimAfterFinish()
    {
        if (_finishedIn is not { } queue)
            return;
        _finishedIn = null;
        TrimAfterFinishIn(queue);
    }

    public void TrimAfterFinishIn(QueueState queue)
    {
        if (queue.KeptFinished > KeepFinished(queue))
            EvictOldest(queue);
        ScheduleTrim(queue);
    }

    public long KeepFinished(QueueState queue) => queue.Settings.KeepFinished ?? _state.Settings.DefaultKeepFinished;

    public void EvictOldest(QueueState queue)
    {
        long slot = queue.Record.Finished.Head;
        JobRecord job = _jobs.Load(slot);
        Evict(queue, slot, ref job);
    }

    public void ScheduleTrim(QueueState queue)
    {
        if (queue.Record.Trimming || queue.KeptFinished <= KeepFinished(queue))
            return;
        queue.Record.Trimming = true;
        _queues.MarkDirty(queue);
        _timers.Insert(TimerKind.Trim, _entry.Now, 0, queue.Page.Value);
    }

    /// <summary>
    /// Sets the state in which a finished job is retained until <paramref name="retainUntil"/>: cancelled if the job has moved to
    /// another queue, otherwise dead. While a move is in flight, <paramref name="movedTo"/> holds only the target queue's name,
    /// so that later changes to the queue's settings do not change the target.
    /// </summary>
    public void Retain(
        QueueState queue,
        long slot,
        ref JobRecord job,
        JobState state,
        long retainUntil,
        scoped in JobReference movedTo
    )
    {
        _states.Leave(queue, slot, ref job);
        if (job.HoldsGroup)
            _groups.LeaveGroup(queue, slot, ref job);
        job.Time = retainUntil == JobRecord.Indefinitely ? _entry.Now + _state.Settings.DefaultKeepDeadMs : retainUntil;
        job.State = state;
        job.Version++;
        _states.EnterFinished(queue, slot, ref job);
        RareFields rare = _jobs.Rare(job);
        rare.MovedTo = movedTo;
        _jobs.SetRare(ref job, rare, _jobs.DistrictOf(slot));
        _jobs.Save(slot, job);
    }

    /// <summary>Lets a group continue past a dead job, which is then treated as if it had just died.</summary>
    public void ReleaseHeldGroup(QueueState queue, long slot, ref JobRecord job)
    {
        Retain(queue, slot, ref job, JobState.Dead, job.Time == JobRecord.Indefinitely ? _entry.Now : job.Time, movedTo: default);
        ended(queue, slot, ref job);
        _finishedIn = queue;
    }

    /// <summary>Cancels a dead job, so that neither a redrive, a dependency nor a late ack revives it.</summary>
    public void CancelDead(QueueState queue, long slot, ref JobRecord job)
    {
        InvalidateExpiredToken(ref job);
        Retain(queue, slot, ref job, JobState.Cancelled, job.Time, movedTo: default);
        job.Reason = JobReason.None;
        _jobs.Save(slot, job);
        _finishedIn = queue;
    }
}
