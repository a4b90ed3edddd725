using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>The commands on a single job: cancel, retry, and update of a job that is not leased.</summary>
internal sealed class JobCommands(
    ShardState state,
    StateChanges states,
    JobLifecycle lifecycle,
    CurrentJobs current,
    Dependents dependents,
    ViewWriter views
) : JobStorePart(state)
{
    private readonly Revisions _revisions = new(state, states, lifecycle, dependents);
    private readonly RetriedKeys _retriedKeys = new(state, states.Lines, current);

    public ResultCode ApplyCancelOrRetry(CommandType type, ReadOnlySpan<byte> body)
    {
        if (!CancelOrRetryCommand.TryRead(body, out CancelOrRetryCommand command))
            return ResultCode.InvalidCommand;
        if (type == CommandType.Cancel && !command.ResumeState.IsEmpty)
            return ResultCode.InvalidCommand;
        if (_state.Caller.IsForbiddenJob(command.Slot, command.Sequence))
            return ResultCode.Forbidden;
        if (!current.TryTouch(command.Slot, command.Sequence, out JobRecord job, out QueueState queue))
            return ResultCode.JobNotFound;
        if (command.IfVersion is { } version && version != _state.VersionOf(job))
            return ResultCode.VersionMismatch;
        if (job.State != JobState.Succeeded && MustDeleteMessages(job, command.Messages))
            return ResultCode.HasMessages;
        if (type == CommandType.Cancel)
        {
            if (job.State is JobState.Succeeded or JobState.Dead && !job.HoldsGroup)
                return ResultCode.WrongState;
            if (command.Force && job.State == JobState.Leased)
                lifecycle.ForceCancel(queue, command.Slot, ref job);
            else
                lifecycle.TryCancel(queue, command.Slot, ref job);
        }
        // Retrying the job's dependency may already have returned this job to the blocked state, in which case it needs no retry
        // of its own. Only a finished job can get another state.
        else if (job.State != JobState.Blocked || !command.ResumeState.IsEmpty)
        {
            if (!job.State.IsFinished())
                return ResultCode.WrongState;
            ResultCode code = command.ResumeState.IsEmpty
                ? TryRetry(queue, command.Slot, command.Sequence, command.Force, command.Messages)
                : TryRetryWithState(queue, job, command);
            if (code != ResultCode.Ok)
                return code;
        }
        else if (command.Force && job.AwaitsDependencies)
        {
            dependents.Refresh(command.Slot, job, force: true);
            if (_state.Dependencies.Unmet.Worst(job.Sequence, out _) == UnmetDependency.None)
                states.Unblock(queue, command.Slot, ref job);
        }

        _entry.MixOutcome(command.Sequence);
        if (_entry.NeedsResult)
            views.WriteJobResult(command.Slot);
        lifecycle.TrimAfterFinish();
        return ResultCode.Ok;
    }

    /// <summary>Retries a finished job with another resume state. It keeps its waits, to which the state may refer.</summary>
    private ResultCode TryRetryWithState(QueueState queue, JobRecord job, scoped in CancelOrRetryCommand command)
    {
        long growth = command.ResumeState.Length - _jobs.Run.BlobsOf(job.Run).ResumeState.Length;
        ResultCode code = growth > 0 && _state.IsFull ? ResultCode.StateFull : _state.Admission.Check(queue.Name, growth);
        if (code == ResultCode.Ok)
            code = TryRetry(queue, command.Slot, command.Sequence, command.Force, command.Messages);
        if (code != ResultCode.Ok)
            return code;
        job = _jobs.Load(command.Slot);
        new ResumeStates(_state).Replace(ref job, command.ResumeState, _jobs.DistrictOf(command.Slot));
        _jobs.Save(command.Slot, job);
        return ResultCode.Ok;
    }

    /// <summary>
    /// Restarts a finished job with its attempt count reset. The retry is rejected if its unique key forbids it (see
    /// <see cref="RetriedKeys"/>), if the job has moved or is moving to another queue, which would run its work twice, or if a
    /// dependency can never be met. The job is blocked while a dependency is unmet.
    /// </summary>
    /// <param name="force">See <see cref="CancelOrRetryCommand.Force"/>.</param>
    public ResultCode TryRetry(QueueState queue, long slot, ulong sequence, bool force = false, MessageChoice messages = default)
    {
        JobRecord job = _jobs.Load(slot);
        if (LastingObstacle(job, force) is not null)
            return ResultCode.WrongState;
        if (job.State == JobState.Succeeded && _state.Mailboxes.LacksChoice(job, messages))
            return ResultCode.HasMessages;
        if (_retriedKeys.TryRestore(queue, slot, ref job, out JobId? successor) is not ResultCode.Ok and var conflict)
            return conflict;
        _entry.Work.AddCopied(_state.Dependencies.CopyResult(job));
        bool wasDead = job.State == JobState.Dead;
        states.Leave(queue, slot, ref job);
        JobLifecycle.InvalidateExpiredToken(ref job);
        if (job.State == JobState.Succeeded)
        {
            job.Runs++;
            _state.Mailboxes.StartOver(job, messages);
        }

        job.Attempt = 0;
        job.IsOutdated = false;
        job.Version++;
        // A retried job is due immediately. The exception is a job that ended only because of a dependency: it keeps its original
        // due time if that is still in the future.
        job.RunAt = job.EndedByDependency ? Math.Max(job.RunAt, _entry.Now) : _entry.Now;
        job.Reason = JobReason.None;
        // A job that has waited continues its run, and must not expire while its retried children are running.
        bool continues = _jobs.HasWaits(job);
        job.Clear(continues ? JobFlags.CancelRequested : JobFlags.Started | JobFlags.CancelRequested);
        _jobs.Run.Load(job.Run);
        _jobs.Run.FinishedAt = 0;
        _jobs.Run.ClearFailureResets();
        _jobs.Run.SetResult(default);
        _jobs.Run.SetProgress(default);
        lifecycle.SaveRun(ref job);
        RareFields rare = _jobs.Rare(job);
        bool isExternal = rare.IsExternal;
        if (!rare.CompletedBy.IsEmpty)
            _jobs.SetRare(ref job, rare with { CompletedBy = default }, _jobs.DistrictOf(slot));
        states.ArmExpiry(slot, ref job, continues ? null : rare.ExpireAfterMs);
        _state.Dependencies.JobRetried(sequence, _entry.Now);
        dependents.Refresh(slot, job, force);
        bool isBlocked = isExternal || _state.Dependencies.Unmet.Worst(sequence, out _) != UnmetDependency.None;
        if (wasDead)
            states.Places.Return(queue, slot, ref job, isBlocked);
        if (isBlocked)
            states.Await(queue, slot, ref job, isExternal);
        else
            states.Wait(queue, slot, ref job, retry: false);
        if (successor is { } later)
            states.AwaitPredecessorAgain(later.Slot);
        return ResultCode.Ok;
    }

    /// <summary>Returns the cause for which <see cref="TryRetry"/> returned a code, or null if it no longer applies.</summary>
    public SkipReason? ObstacleToRetry(in JobRecord job, ResultCode code, bool force = false) =>
        !job.State.IsFinished() ? null
        : code != ResultCode.UniqueConflict ? LastingObstacle(job, force)
        : _retriedKeys.HasStartedSuccessor(job) ? SkipReason.Superseded
        : null;

    private SkipReason? LastingObstacle(in JobRecord job, bool force)
    {
        RareFields rare = _jobs.Rare(job);
        if (!rare.MovedTo.IsNone)
            return SkipReason.Moved;
        bool acceptsLoss = force && new StoredDependencies(rare.DependsOn).ToleratesFailure;
        bool isLost = !acceptsLoss && _state.Dependencies.Unmet.Worst(job.Sequence, out _) == UnmetDependency.Lost;
        return isLost ? SkipReason.DependencyLost : null;
    }

    public ResultCode ApplyChange(ReadOnlySpan<byte> body)
    {
        if (!ChangeCommand.TryRead(body, out ChangeCommand command))
            return ResultCode.InvalidCommand;
        if (_state.Caller.IsForbiddenJob(command.Slot, command.Sequence))
            return ResultCode.Forbidden;
        if (!current.TryTouch(command.Slot, command.Sequence, out JobRecord job, out QueueState queue))
            return ResultCode.JobNotFound;
        if (command.IfVersion is { } version && version != _state.VersionOf(job))
            return ResultCode.VersionMismatch;
        bool isTimed = command.Fields.HasFlag(ChangedFields.Schedule);
        if (job.State == JobState.Leased || job.IsMoveInFlight || (isTimed && job.State.IsFinished()))
            return ResultCode.WrongState;
        if (command.Fields.HasFlag(ChangedFields.Payload) && _state.IsFull)
            return ResultCode.StateFull;
        if (_state.Admission.Check(queue.Name, GrowthOf(job, command)) is not ResultCode.Ok and var exceeded)
            return exceeded;

        long historyBytes = _state.History.BytesOf(job);
        JobSpec spec = command.Job;
        using var content = new PooledBuffer();
        queue.Settings.Defaults.ApplyTo(ref spec, content);
        if (TryDiscardProgress(queue, ref job, command) is not ResultCode.Ok and var rejection)
            return rejection;
        // A handler that starts over reads from the first message, which may already exist.
        if (command.Fields.HasFlag(ChangedFields.ResumeState))
            lifecycle.EndMessageWait(queue, command.Slot, ref job);
        ChangeContent(command.Slot, ref job, command.Fields, spec);
        if (command.Fields.HasFlag(ChangedFields.ResumeState))
            new ResumeStates(_state).Replace(ref job, default, _jobs.DistrictOf(command.Slot));
        // Otherwise a job could never start again once a child that failed has been removed.
        if (command.Fields.HasFlag(ChangedFields.ResumeState) && job.State.IsFinished())
            dependents.DropWaits(command.Slot, ref job);
        _state.History.Resize(queue, job, historyBytes);
        if (job.HasUnreadMessages && !_state.Mailboxes.HasMessages(job))
            ReturnToHistory(queue, command.Slot, ref job);
        job.Version++;
        if (command.Fields.HasFlag(ChangedFields.Priority))
            job.SetPrioritySource(spec.ProducerSettings);
        int priority = command.Fields.HasFlag(ChangedFields.Priority) ? spec.Priority ?? 0 : job.Priority;
        if (isTimed)
            ChangeSchedule(queue, command.Slot, ref job, priority, _entry.DueTime(spec.DelayMs, spec.RunAtMs));
        else
            ChangePriority(queue, command.Slot, ref job, priority);
        _entry.MixOutcome(command.Sequence);
        if (_entry.NeedsResult)
            views.WriteJobResult(command.Slot);
        return ResultCode.Ok;
    }

    /// <summary>Clears what a different payload outdates, and deletes messages, as far as the change agrees to that.</summary>
    private ResultCode TryDiscardProgress(QueueState queue, ref JobRecord job, scoped in ChangeCommand command)
    {
        bool isProtected = _state.Gates.ProtectsResumeStates;
        bool startsOver =
            command.Fields.HasFlag(ChangedFields.Payload)
            && _revisions.MustStartOver(job, command.Job, comparesType: false)
            && !(isProtected && IsOnlyReformatted(job, command.Job));
        if (startsOver)
        {
            if (isProtected && _jobs.HasResumeState(job) && !command.Fields.HasFlag(ChangedFields.ResumeState))
                return ResultCode.HasResumeState;
            if (_state.Mailboxes.LacksChoice(job, command.Messages))
                return ResultCode.HasMessages;
            _revisions.StartOver(queue, command.Slot, ref job, command.Messages);
        }
        else if (MustDeleteMessages(job, command.Messages))
        {
            if (job.State != JobState.Succeeded)
                return ResultCode.HasMessages;
            _state.Mailboxes.Delete(job);
        }

        return ResultCode.Ok;
    }

    private bool IsOnlyReformatted(in JobRecord job, scoped in JobSpec spec)
    {
        if (job.PayloadKind != PayloadKind.Json || spec.PayloadKind != PayloadKind.Json)
            return false;
        _entry.Work.AddParsed(job.Payload.Length + spec.Payload.Length);
        return CanonicalJson.AreEqual(_jobs.ReadBlob(job.Payload), spec.Payload);
    }

    /// <summary>Retains a job whose unread messages were deleted like one that has just succeeded.</summary>
    private void ReturnToHistory(QueueState queue, long slot, ref JobRecord job)
    {
        states.Leave(queue, slot, ref job);
        job.Time = _entry.Now + _state.Retention.PeriodMs(job, _jobs.Rare(job), job.State, isKeptAsDead: false);
        _state.History.Resize(queue, job, previousBytes: 0);
        states.EnterFinished(queue, slot, ref job);
        lifecycle.ScheduleTrim(queue);
    }

    /// <summary>Only a job that starts over can comply, because the state of any other may refer to its messages.</summary>
    private bool MustDeleteMessages(in JobRecord job, MessageChoice choice) =>
        choice == MessageChoice.Delete && _state.Gates.RequiresMessageChoice && _state.Mailboxes.HasMessages(job);

    private long GrowthOf(in JobRecord job, scoped in ChangeCommand command)
    {
        long bytes = command.Fields.HasFlag(ChangedFields.Payload) ? command.Job.Payload.Length - job.Payload.Length : 0;
        if (!command.Fields.HasFlag(ChangedFields.Tags))
            return bytes;
        int before = JobContent.Find(_jobs.Rare(job).Content, ContentField.Tags).Length;
        return bytes + JobContent.Find(command.Job.Content, ContentField.Tags).Length - before;
    }

    private void ChangeContent(long slot, ref JobRecord job, ChangedFields fields, scoped in JobSpec spec)
    {
        if (!fields.HasFlag(ChangedFields.Payload) && !fields.HasFlag(ChangedFields.Tags))
            return;
        int district = _jobs.DistrictOf(slot);
        RareFields rare = _jobs.Rare(job);
        using var changed = new PooledBuffer();
        if (fields.HasFlag(ChangedFields.Tags))
            rare.Content = JobContent.With(
                rare.Content,
                ContentField.Tags,
                JobContent.Find(spec.Content, ContentField.Tags),
                changed
            );
        if (fields.HasFlag(ChangedFields.Payload))
        {
            rare.ContentType = spec.ContentType;
            _jobs.SetPayload(ref job, spec.PayloadKind, spec.Payload, district);
            JobLifecycle.InvalidateExpiredToken(ref job);
        }

        _jobs.SetRare(ref job, rare, district);
    }

    /// <summary>
    /// Gives the job a new priority and due time, which replaces any retry backoff, and makes it wait for that time like a new
    /// job. Saves the job.
    /// </summary>
    private void ChangeSchedule(QueueState queue, long slot, ref JobRecord job, int priority, long runAt)
    {
        states.Leave(queue, slot, ref job);
        if (job.Attempt == 0 && !_jobs.HasWaits(job))
            states.Groups.LeaveGroup(queue, slot, ref job);
        states.DisarmExpiry(slot, ref job);
        job.Priority = (byte)priority;
        job.RunAt = runAt;
        // A job that was only displaced, and so has neither been leased nor died, joins the end of its group.
        job.KeepsPlace &= runAt <= _entry.Now && !job.Run.IsNone;
        if (job.LastEnd is LeaseEnd.Expiry or LeaseEnd.NackAllowingAck)
            // After a lease has expired, `Time` holds the due time that is restored if the worker still releases the job. Update
            // it too, so that a late release does not undo the new due time.
            job.Time = runAt;
        if (!job.Has(JobFlags.Started))
            states.ArmExpiry(slot, ref job, _jobs.Rare(job).ExpireAfterMs);
        states.Wait(queue, slot, ref job, retry: false);
    }

    /// <summary>
    /// Sets the priority and saves the job. A ready job moves behind the ready jobs of its new priority; any other job keeps its
    /// position.
    /// </summary>
    private void ChangePriority(QueueState queue, long slot, ref JobRecord job, int priority)
    {
        if (job.State == JobState.Ready && job.Priority != priority)
        {
            states.Leave(queue, slot, ref job);
            job.Priority = (byte)priority;
            states.MakeReady(queue, slot, ref job);
            return;
        }

        job.Priority = (byte)priority;
        _jobs.Save(slot, job);
    }
}
