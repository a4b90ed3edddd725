using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Provides jobs in the state that they should have at the current log entry's timestamp. If a timer or a purge is overdue for a
/// job, its effect is applied when a command accesses the job.
/// </summary>
internal sealed class CurrentJobs(ShardState state, StateChanges states, JobLifecycle lifecycle, ReadAhead readAhead)
    : JobStorePart(state)
{
    public TreeCancellations Trees => field ??= new TreeCancellations(_state, lifecycle, this);

    /// <summary>
    /// Whether more timers are due than the current log entry is allowed to fire. Only then can a command encounter a job with an
    /// overdue state change, such as an expired lease. <see cref="Settle"/> then applies that change immediately, so that the
    /// command's result depends only on the entry's timestamp and not on which timers have fired.
    /// </summary>
    public bool IsBehind => _entry.TimersLeft == 0 && _timers.NextMs <= _entry.Now;

    /// <summary>
    /// Applies a job's overdue transitions (lease expiry, job expiry and end of retention) and reloads it. If the job was
    /// removed, <paramref name="job"/> is set to the default value, whose sequence is 0.
    /// </summary>
    private void Settle(QueueState queue, long slot, ref JobRecord job)
    {
        while (true)
        {
            if (job.State == JobState.Leased && job.Time <= _entry.Now)
                lifecycle.ExpireLease(queue, slot, ref job);
            else if (job.Has(JobFlags.Expires) && job.Time <= _entry.Now)
                lifecycle.ExpireJob(queue, slot, ref job);
            else if (job.State.IsFinished() && !job.Has(JobFlags.Ghost) && job.Time <= _entry.Now)
                lifecycle.EndRetention(queue, slot, ref job);
            else
                return;
            lifecycle.TrimAfterFinish();
            if (!_jobs.TryLoad(slot, job.Sequence, out JobRecord now))
            {
                job = default;
                return;
            }

            job = now;
        }
    }

    /// <summary>
    /// Loads a job and brings it up to date by applying pending purges, bulk cancels and overdue transitions. Returns false if
    /// the job does not exist, was purged, or is past its retention.
    /// </summary>
    public bool TryTouch(long slot, ulong sequence, out JobRecord job, out QueueState queue)
    {
        queue = null!;
        if (!_jobs.TryLoad(slot, sequence, out job) || job.Has(JobFlags.Ghost))
            return false;
        queue = _queues.At(job.Queue);
        if (!TrySettleClaims(queue, slot, ref job))
            return false;
        if (!IsBehind)
            return true;
        Settle(queue, slot, ref job);
        return job.Sequence != 0 && !job.Has(JobFlags.Ghost);
    }

    /// <summary>
    /// Returns whether a purge, queue deletion or bulk cancel applies to the job but has not reached it yet. These operations
    /// take effect when they are accepted, so such a job must not be leased.
    /// </summary>
    public bool IsClaimed(QueueState queue, long slot, in JobRecord job) =>
        queue.IsDeleted || (_operations.AnyRunning && _operations.ClaimOn(slot, job) is not null);

    /// <summary>
    /// Applies any accepted purge or bulk cancel to a job before the operation reaches it, and reloads the job. These operations
    /// take effect when they are accepted, so the job must not be leased, dead-lettered or reported as the holder of a unique key
    /// in the meantime.
    /// </summary>
    /// <returns>False if the job was deleted, in which case <paramref name="job"/> is the default value.</returns>
    public bool TrySettleClaims(QueueState queue, long slot, ref JobRecord job)
    {
        if (queue.IsDeleted)
        {
            lifecycle.Delete(queue, slot, ref job);
            job = default;
            return false;
        }

        while (_operations.AnyRunning && _operations.ClaimOn(slot, job) is { } operation)
        {
            _operations.Deselect(operation, slot, job.Sequence);
            bool cancels = operation.Record.Action == BulkAction.Cancel;
            if (!cancels)
                lifecycle.Delete(queue, slot, ref job);
            if (operation.Record.Type == CommandType.CancelTree)
                Trees.Cancel(operation, slot, job);
            else
                _operations.Count(operation, cancels ? Cancel(queue, slot, ref job) : null);
            lifecycle.TrimAfterFinish();
            if (_jobs.TryLoad(slot, job.Sequence, out job) && !job.Has(JobFlags.Ghost))
                continue;
            job = default;
            return false;
        }

        return true;
    }

    /// <summary>Cancels a job for an operation. Returns null, or why there was nothing to do.</summary>
    public SkipReason? Cancel(QueueState queue, long slot, ref JobRecord job) =>
        lifecycle.TryCancel(queue, slot, ref job) ? null
        : job.State == JobState.Leased ? SkipReason.AlreadyCancelling
        : SkipReason.NoLongerMatches;

    /// <summary>
    /// Moves the earliest scheduled job in <paramref name="tree"/> to the ready state. Called when that job is due.
    /// </summary>
    public void Promote(QueueState queue, DueTree tree)
    {
        Invariant.That(tree.Entries.TryFirst(out TreeEntry first), "a tree with a timer is not empty");
        readAhead.Promotions(tree);
        JobRecord job = _jobs.Load(first.Value);
        states.Leave(queue, first.Value, ref job);
        job.Version++;
        states.MakeReady(queue, first.Value, ref job);
    }

    /// <summary>Makes the queue's earliest due job or retry ready. Returns false if none is due.</summary>
    public bool TryPromoteEarliest(QueueState queue)
    {
        bool scheduled = queue.Scheduled.Entries.TryFirst(out TreeEntry first) && first.Major <= _entry.Now;
        bool retry = queue.Retries.Entries.TryFirst(out TreeEntry second) && second.Major <= _entry.Now;
        if (!scheduled && !retry)
            return false;
        bool takeRetry = !scheduled || (retry && (second.Major, second.Minor).CompareTo((first.Major, first.Minor)) < 0);
        Promote(queue, takeRetry ? queue.Retries : queue.Scheduled);
        return true;
    }

    /// <summary>Returns the slot of the job that holds a unique key at the entry's timestamp, or 0 if there is none.</summary>
    public long FindHolder(QueueState queue, scoped in JobKey key)
    {
        long slot = _keys.Find(queue.Page.Value, key);
        // A holder that ends can pass the key to another job.
        for (long settled = 0; slot != 0 && slot != settled && (IsBehind || _operations.AnyRunning); )
            (settled, slot) = (slot, SettleHolder(queue, key, slot));
        return slot;
    }

    /// <summary>Releases one held group, unless the queue has <c>onDead: hold</c>. Returns false if none is left.</summary>
    public bool TryReleaseHeldGroup(QueueState queue)
    {
        if (queue.Record.HeldGroups == 0 || queue.Settings.HoldsGroupsAtDead)
            return false;
        long slot = queue.DeadHolders.First;
        JobRecord job = _jobs.Load(slot);
        if (TrySettleClaims(queue, slot, ref job) && job.HoldsGroup)
            lifecycle.ReleaseHeldGroup(queue, slot, ref job);
        return true;
    }

    /// <summary>Brings the holder of a key up to date, and returns the slot of the job that holds the key afterward.</summary>
    private long SettleHolder(QueueState queue, scoped in JobKey key, long slot)
    {
        JobRecord job = _jobs.Load(slot);
        if (!job.Has(JobFlags.Ghost) && IsClaimed(queue, slot, job))
        {
            TrySettleClaims(queue, slot, ref job);
            // Look up the unique key again. A key that is reserved for a fixed time window stays reserved even if its job has
            // just been deleted.
            slot = _keys.Find(queue.Page.Value, key);
            if (slot != 0)
                job = _jobs.Load(slot);
        }

        if (slot == 0 || !IsBehind)
            return slot;
        Settle(queue, slot, ref job);
        if (job.Sequence != 0 && job.Has(JobFlags.KeyUntilWindow) && _jobs.Rare(job).WindowEndMs <= _entry.Now)
            lifecycle.EndWindow(slot);
        return _keys.Find(queue.Page.Value, key);
    }
}
