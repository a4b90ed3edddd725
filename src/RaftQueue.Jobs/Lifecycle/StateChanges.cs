namespace RaftQueue.Jobs;

/// <summary>
/// Maintains the lists, trees, timers and counters that track a job in each state. Every method that puts a job into a new state
/// also saves it, so the caller's copy is stale afterwards.
/// </summary>
internal sealed class StateChanges : JobStorePart
{
    private JobState? _previousState; // The previous state of the job being changed, or null for a new job.

    public StateChanges(ShardState state)
        : base(state)
    {
        Groups = new JobGroups(state, this);
        Sequences = new GroupSequences(state, Groups);
        Places = new GroupPlaces(state, this);
        Lines = new KeyLines(state, this);
        Limited = new LimitedJobs(state);
        Turns = new GroupTurns(state, Limited);
    }

    public JobGroups Groups { get; }

    public GroupSequences Sequences { get; }

    public GroupPlaces Places { get; }

    public KeyLines Lines { get; }

    public LimitedJobs Limited { get; }

    public GroupTurns Turns { get; }

    /// <summary>Removes the job from the list or tree, timer and counter of its current state.</summary>
    /// <param name="usesTurn">Whether the job is being leased, which uses its group's turn.</param>
    /// <param name="isRemoved">Whether the job enters no other state.</param>
    public void Leave(QueueState queue, long slot, ref JobRecord job, bool usesTurn = false, bool isRemoved = false)
    {
        _operations.BeforeChange(slot, job);
        if (job.HasLinks && (job.Previous != 0 || !(usesTurn || isRemoved)))
            _state
                .UnlinksOf(job.State)
                .Add(slot, job, new ListMark(_entry.Index.Value, _state.Root.LastSequence, _state.Root.LastFence));
        if (job.State == JobState.Ready)
            Limited.Reservations.Leave(queue, slot, job);
        switch (job.State)
        {
            case JobState.Scheduled:
                DueTree tree = job.Has(JobFlags.Retrying) ? queue.Retries : queue.Scheduled;
                tree.Remove(_timers, job.RunAt, job.Sequence, slot);
                job.Clear(JobFlags.Retrying | JobFlags.Returned);
                break;
            case JobState.Ready when queue.Record.JobsInSubqueues > 0 && Turns.TryLeave(queue, slot, ref job, usesTurn):
                break;
            case JobState.Ready when job.IsLimited:
                Limited.Leave(queue, slot, ref job);
                break;
            case JobState.Ready when job.Has(JobFlags.Returned):
                queue.Returned.Remove(job, slot);
                job.Clear(JobFlags.Returned);
                break;
            case JobState.Ready:
                LeaveList(ref queue.Ready(job.Priority), slot, ref job);
                break;
            case JobState.Leased:
                _timers.Remove(TimerKind.LeaseEnd, job.Time, job.Sequence, slot);
                LeaveList(ref queue.Record.Leased, slot, ref job);
                Limited.ReleasePermits(job);
                if (queue.Settings.Concurrency is not null)
                    _entry.Wake(queue);
                break;
            case JobState.Dead or JobState.Succeeded or JobState.Cancelled:
                LeaveFinished(queue, slot, ref job);
                break;
            case JobState.Blocked when job.IsAwaiting:
                LeaveList(ref queue.Record.Dependent, slot, ref job);
                job.AwaitsPredecessor = false;
                break;
            default:
                Groups.StopWaiting(queue, slot, ref job);
                break;
        }

        queue.Count(job.State)--;
        _state.Root.CountJobs(job.State, -1);
        _previousState = job.State;
        _queues.MarkDirty(queue);
    }

    /// <summary>Adds a job that has its final state and the end of its retention to its list, and counts it.</summary>
    public void EnterFinished(QueueState queue, long slot, ref JobRecord job)
    {
        _state.Retention.Begin(slot, job);
        _state.DeadDependents.Enter(queue, slot, job);
        Lines.AddFinished(slot, job);
        if (job.HoldsGroup)
            Places.AddDeadHolder(queue, slot, job);
        _jobs.PushBack(ref CountFinished(queue, job, 1), slot, ref job);
        Enter(queue, slot, job);
    }

    private void LeaveFinished(QueueState queue, long slot, ref JobRecord job)
    {
        _state.Retention.End(slot, job);
        _state.DeadDependents.Leave(queue, slot, job);
        Lines.RemoveFinished(slot, job);
        if (job.HoldsGroup)
            Places.RemoveDeadHolder(queue, slot, job);
        if (job.State != JobState.Dead)
            _state.History.Remove(queue, slot, job);
        LeaveList(ref CountFinished(queue, job, -1), slot, ref job);
        job.HasUnreadMessages = false;
    }

    /// <summary>Changes the counters of a finished job's kind, and returns the list to which it belongs.</summary>
    private ref JobList CountFinished(QueueState queue, in JobRecord job, int change)
    {
        if (job.State == JobState.Dead)
            return ref queue.Record.Dead;
        if (job.HasUnreadMessages)
            queue.Record.JobsWithUnreadMessages += change;
        else if (!job.WasCreatedCancelled && !_jobs.IsExternalWithWindow(job))
            return ref queue.Record.Finished;
        queue.Record.KeptEventCount += change;
        return ref queue.Record.KeptEvents;
    }

    /// <summary>Counts the job in its new state and publishes the transition.</summary>
    public void Enter(QueueState queue, long slot, in JobRecord job)
    {
        queue.Count(job.State)++;
        _state.Root.CountJobs(job.State, 1);
        _operations.CountArrival(job.Queue);
        if (_previousState == job.State)
            _state.Reentries[(int)job.State]++;
        if (job.Has(JobFlags.HadKey) && _previousState?.IsFinished() == true && job.IsCancellable)
            _keys.IndexRetried(slot, job);
        PublishTransition(queue, slot, job, job.State);
    }

    /// <summary>
    /// Publishes the event for a job's removal. The job must already have been taken out of its previous state with
    /// <see cref="Leave"/>.
    /// </summary>
    public void PublishRemoval(QueueState queue, long slot, in JobRecord job)
    {
        if (job.State.IsFinished())
            _previousState = null;
        PublishTransition(queue, slot, job, null);
    }

    private void PublishTransition(QueueState queue, long slot, in JobRecord job, JobState? state)
    {
        CountForSchedule(job, IsUnfinished(state) - IsUnfinished(_previousState));
        if (_previousState != state && !queue.IsDeleted)
            _state.Events.Add(
                _entry.Index,
                new JobId(job.Sequence, _state.Shard, slot),
                queue.Name,
                _previousState,
                state,
                _entry.Now
            );
        _previousState = null;
    }

    /// <summary>
    /// Schedules the job for <see cref="JobRecord.RunAt"/>. A job that is already due becomes ready immediately, unless it is a
    /// retry or would overtake due jobs that have not been made ready yet. A job that awaits dependencies, an event or a
    /// predecessor is blocked.
    /// </summary>
    public void Wait(QueueState queue, long slot, ref JobRecord job, bool retry)
    {
        if (job.IsAwaiting)
        {
            Await(queue, slot, ref job, job.AwaitsEvent);
            return;
        }

        if (Lines.MustWait(job))
        {
            Groups.LeaveGroup(queue, slot, ref job);
            job.Clear(JobFlags.Returned);
            job.AwaitsPredecessor = true;
            Block(queue, slot, ref job);
            return;
        }

        if (Sequences.TryReturn(queue, slot, ref job))
            return;
        bool overtakes = queue.Scheduled.HasDue(_entry.Now) || queue.Retries.HasDue(_entry.Now);
        // A retry is always added to the queue's tree of pending retries first, even if it is due immediately, so that retries
        // with the same due time run in enqueue order.
        if (job.RunAt <= _entry.Now && !overtakes && !retry)
        {
            MakeReady(queue, slot, ref job);
            return;
        }

        job.State = JobState.Scheduled;
        // A job that is already due is about to become ready, so packing its record would only cause another move.
        _jobs.Move(slot, ref job, _state.DistrictOf(job.RunAt), isPacked: job.RunAt > _entry.Now);
        if (retry)
            job.Set(JobFlags.Retrying);
        (retry ? queue.Retries : queue.Scheduled).Insert(_timers, job.RunAt, job.Sequence, slot, _state.IsLarge);
        Enter(queue, slot, job);
        _jobs.Save(slot, job);
        _queues.MarkDirty(queue);
        if (!retry)
            _entry.Wake(queue);
    }

    /// <summary>Blocks the job until its dependencies are met or, if it is external, until it is completed.</summary>
    public void Await(QueueState queue, long slot, ref JobRecord job, bool isExternal = false)
    {
        if (!job.Has(JobFlags.HasGroupSlot))
            Groups.LeaveGroup(queue, slot, ref job); // Only a slot lets the member of a sequence keep its position meanwhile.
        job.Reason = isExternal ? JobReason.External : JobReason.AwaitsDependencies;
        Block(queue, slot, ref job);
    }

    private void Block(QueueState queue, long slot, ref JobRecord job)
    {
        job.State = JobState.Blocked;
        _jobs.PushBack(ref queue.Record.Dependent, slot, ref job);
        Enter(queue, slot, job);
        _jobs.Save(slot, job);
        _queues.MarkDirty(queue);
    }

    /// <summary>
    /// Blocks a waiting job because a dependency is unmet again. The job leaves its group, because the dependency may be waiting
    /// in the same group. That is impossible if the job has held the group since its wait began.
    /// </summary>
    public void AwaitAgain(QueueState queue, long slot, ref JobRecord job)
    {
        Leave(queue, slot, ref job);
        if (!JobGroups.IsHeldForWait(_state, job))
            Groups.LeaveGroup(queue, slot, ref job);
        job.Version++;
        Await(queue, slot, ref job);
    }

    /// <summary>Blocks a replacement that has not started, because an earlier job with its key has been retried.</summary>
    public void AwaitPredecessorAgain(long slot)
    {
        JobRecord job = _jobs.Load(slot);
        if (job.IsAwaiting)
            return;
        QueueState queue = _queues.At(job.Queue);
        Leave(queue, slot, ref job);
        job.Version++;
        Wait(queue, slot, ref job, retry: false);
    }

    /// <summary>Unblocks a job whose dependencies are met or whose predecessor ends, perhaps during that job's change.</summary>
    public void Unblock(QueueState queue, long slot, ref JobRecord job)
    {
        JobState? left = _previousState;
        Leave(queue, slot, ref job);
        StopAwaiting(ref job);
        // Move a past due time up to now, so that the time the job spent waiting for its dependencies does not count as time
        // spent waiting for a worker.
        job.RunAt = Math.Max(job.RunAt, _entry.Now);
        job.Version++;
        Wait(queue, slot, ref job, retry: false);
        _previousState = left;
    }

    public static void StopAwaiting(ref JobRecord job)
    {
        if (job.IsAwaiting)
            job.Reason = JobReason.None;
    }

    /// <summary>Appends the job to the ready jobs of its priority, or blocks it if its group is busy.</summary>
    public void MakeReady(QueueState queue, long slot, ref JobRecord job)
    {
        if (!Groups.TryEnterGroup(queue, slot, ref job))
            return;
        if (!Turns.TryEnter(queue, slot, ref job))
        {
            if (job.IsLimited)
                Limited.Enter(queue, slot, ref job);
            else
                _jobs.PushBack(ref queue.Ready(job.Priority), slot, ref job);
        }

        CountReady(queue, slot, ref job);
    }

    /// <summary>
    /// Gives a scheduled job its place in its group now instead of at its due time. The job either takes a slot and stays
    /// scheduled, or is blocked until a slot is free.
    /// </summary>
    public void JoinGroupBeforeDue(QueueState queue, long slot, ref JobRecord job)
    {
        Leave(queue, slot, ref job);
        if (Groups.TryEnterGroup(queue, slot, ref job))
            Wait(queue, slot, ref job, retry: false);
    }

    /// <summary>
    /// Gives a slot to a job that was blocked by its group's concurrency limit. The job becomes ready, or scheduled if it is not
    /// due yet (see <see cref="JoinGroupBeforeDue"/>). This can happen in the middle of another job's state change, so that other
    /// job's recorded previous state is preserved.
    /// </summary>
    public void AdmitToGroup(QueueState queue, long group, long slot, ref JobRecord job)
    {
        JobState? left = _previousState;
        Leave(queue, slot, ref job);
        JobGroups.AcquireGroupSlot(queue, group, slot, ref job);
        job.Version++;
        // The member of a sequence continues the backoff of its failure, or the delay of its release.
        bool isDelayedMember = queue.Groups.RemovePosition(slot) && job.RunAt > _entry.Now;
        if (isDelayedMember && job.Attempt == 0)
            job.Set(JobFlags.Returned);
        if (job.RunAt > _entry.Now)
            Wait(queue, slot, ref job, retry: isDelayedMember && job.Attempt > 0);
        else
            MakeReady(queue, slot, ref job);
        _previousState = left;
    }

    /// <summary>Takes the slot from a job that has not started, during the change of the earlier job that needs it.</summary>
    public void Displace(QueueState queue, long group, long slot)
    {
        JobState? left = _previousState;
        JobRecord job = _jobs.Load(slot);
        Leave(queue, slot, ref job);
        JobGroups.ReleaseGroupSlot(queue, group, slot, ref job);
        job.Clear(JobFlags.Returned);
        job.KeepsPlace = true;
        job.Version++;
        Groups.WaitForTurn(queue, slot, ref job, State.Groups.FirstTurn, _entry.Now);
        _previousState = left;
    }

    /// <summary>
    /// Makes a job ready again after its worker released the lease. The job regains its former position, ahead of ready jobs that
    /// were not leased.
    /// </summary>
    public void Return(QueueState queue, long slot, ref JobRecord job)
    {
        if (Sequences.TryReturn(queue, slot, ref job))
            return;
        job.Set(JobFlags.Returned);
        if (job.IsLimited)
            Limited.Enter(queue, slot, ref job);
        else
            queue.Returned.Add(job, slot);
        CountReady(queue, slot, ref job);
    }

    private void CountReady(QueueState queue, long slot, ref JobRecord job)
    {
        job.State = JobState.Ready;
        Enter(queue, slot, job);
        _jobs.Save(slot, job);
        _queues.MarkDirty(queue);
        _entry.Wake(queue);
    }

    /// <summary>
    /// Sets the timer that marks the job as dead if it has not been leased within <c>expireAfterMs</c> of its due time. Does
    /// nothing if that value is null.
    /// </summary>
    public void ArmExpiry(long slot, ref JobRecord job, long? expireAfterMs)
    {
        if (expireAfterMs is { } after)
            ArmExpiryAt(slot, ref job, job.RunAt + after);
    }

    public void ArmExpiryAt(long slot, ref JobRecord job, long deadlineMs)
    {
        job.Set(JobFlags.Expires);
        job.Time = deadlineMs;
        _timers.Insert(TimerKind.Expiry, job.Time, job.Sequence, slot);
    }

    public void DisarmExpiry(long slot, ref JobRecord job)
    {
        if (!job.Has(JobFlags.Expires))
            return;
        job.Clear(JobFlags.Expires);
        _timers.Remove(TimerKind.Expiry, job.Time, job.Sequence, slot);
    }

    /// <summary>
    /// Unlinks a job from a list. If a purge, redrive or bulk change was about to examine this job in its scan of the list, it
    /// continues with the next job.
    /// </summary>
    private void LeaveList(ref JobList list, long slot, ref JobRecord job)
    {
        _operations.BeforeUnlink(slot, job.Next);
        _jobs.Unlink(ref list, ref job);
    }

    /// <summary>Adjusts the number of unfinished jobs of the job's schedule, if it has one.</summary>
    public void CountForSchedule(in JobRecord job, int delta)
    {
        if (delta == 0 || !job.Has(JobFlags.FromSchedule))
            return;
        RareFields rare = _jobs.Rare(job);
        _schedules.CountUnfinished(rare.Schedule, rare.FiredAtSequence, delta);
    }

    private static int IsUnfinished(JobState? state) => state is { } known && !known.IsFinished() ? 1 : 0;
}
