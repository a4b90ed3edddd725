using RaftQueue.Jobs.Statistics;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Applies the operations that take a lease token, such as ack, nack and extend. After a lease has ended, repeating the operation
/// that ended it succeeds, and any other operation reports a lost lease.
/// </summary>
internal sealed class LeaseVerbs(
    ShardState state,
    StateChanges states,
    JobLifecycle lifecycle,
    CurrentJobs current,
    FollowUps followUps,
    Dependents dependents,
    WaitRules waitRules
) : JobStorePart(state)
{
    private readonly JobLogs _logs = new(state);
    private readonly ResumeStates _resumeStates = new(state);
    private readonly UnreadMessages _unread = new(state);
    private readonly DeferredSequences _deferred = new(states.Groups);

    private bool _wasLate; // Whether the lease of the current item had expired.
    private bool _willRetry; // Whether the current nack has follow-ups and leaves its job another attempt.

    // The due time that a change gave the current item's job after its lease had expired, or 0. A late call never shortens it.
    private long _postponedUntilMs;

    /// <summary>Applies one item and writes its result row.</summary>
    private delegate void ItemHandler<TItem>(scoped in TItem item, in MessagePackWriter writer)
        where TItem : ILeaseVerbItem<TItem>, allows ref struct;

    /// <summary>
    /// Applies an ack, nack, extend, release, revoke or reschedule to every item of the <see cref="LeaseVerbCommand"/> in
    /// <paramref name="body"/>.
    /// </summary>
    public ResultCode Apply(CommandType type, ReadOnlySpan<byte> body) =>
        type switch
        {
            CommandType.Ack => ApplyToAll<AckItem>(type, body, Ack),
            CommandType.Nack => ApplyToAll<NackItem>(type, body, Nack),
            CommandType.Extend => ApplyToAll<ExtendItem>(type, body, Extend),
            CommandType.Release => ApplyToAll<ReleaseItem>(type, body, Release),
            CommandType.Revoke => ApplyToAll<ReleaseItem>(type, body, Revoke),
            _ => ApplyToAll<RescheduleItem>(type, body, Reschedule),
        };

    private ResultCode ApplyToAll<TItem>(CommandType type, ReadOnlySpan<byte> body, ItemHandler<TItem> verb)
        where TItem : ILeaseVerbItem<TItem>, allows ref struct
    {
        if (!LeaseVerbCommand.TryReadStart(body, out LeaseVerbCommand command))
            return ResultCode.InvalidCommand;
        MessagePackReader items = command.Items;
        bool isForbidden = false;
        for (int i = 0; i < command.Count; i++)
        {
            if (!TItem.TryRead(ref items, out TItem item) || !item.HasValidOptionalFields)
                return ResultCode.InvalidCommand;
            isForbidden |= _state.Caller.IsForbiddenJob(item.Lease.Slot, item.Lease.Sequence);
        }

        if (!items.TryEndRecord(command.Rest))
            return ResultCode.InvalidCommand;
        if (isForbidden)
            return ResultCode.Forbidden;
        var writer = new MessagePackWriter(_entry.Reply);
        if (_entry.NeedsResult)
            writer.WriteRowsStart(command.Count);
        items = command.Items;
        _deferred.Clear();
        for (int i = 0; i < command.Count; i++)
        {
            // No client would repeat a revocation, whose work is bounded by that of its lease request.
            if (_entry.Work.IsCommandSpent && type != CommandType.Revoke)
            {
                Defer(type, writer);
                continue;
            }

            Invariant.That(TItem.TryRead(ref items, out TItem item), "the items were already validated");
            verb(item, writer);
            lifecycle.TrimAfterFinish();
        }

        return ResultCode.Ok;
    }

    /// <summary>Leaves an item for the worker to repeat, so that other commands can be applied first.</summary>
    private void Defer(CommandType type, in MessagePackWriter writer)
    {
        _state.Admission.HasDeferredItem = true;
        _entry.MixOutcome((ulong)LeaseVerbStatus.Deferred);
        if (!_entry.NeedsResult)
            return;
        writer.WriteRecordHeader(type == CommandType.Extend ? ExtendRow.RequiredFields : LeaseVerbRow.RequiredFields);
        writer.WriteInt64((byte)LeaseVerbStatus.Deferred);
        if (type != CommandType.Extend)
            return;
        writer.WriteInt64(0);
        writer.WriteInt64(0);
        writer.WriteBool(false);
    }

    private void Ack(scoped in AckItem item, in MessagePackWriter writer)
    {
        if (!TryEnd(item.Lease, LeaseEnd.Ack, item.FollowUps, writer, out JobRecord job, out QueueState queue))
            return;
        if (item.UnlessCancelled && job.Has(JobFlags.CancelRequested) && _state.Gates.HasYieldingAcks)
        {
            lifecycle.EndAttempt(queue, ref job, LeaseEnd.Ack, AttemptOutcome.Cancelled, default);
            _logs.Append(job, item.Logs, endsLease: true);
            lifecycle.TryFinishCancelled(queue, item.Lease.Slot, ref job);
        }
        else
        {
            Succeed(queue, ref job, LeaseEnd.Ack, item);
        }

        followUps.Enqueue(item.FollowUps, item.Lease, writer);
    }

    private void Succeed(QueueState queue, ref JobRecord job, LeaseEnd end, scoped in AckItem item)
    {
        Tally? tally = lifecycle.EndAttempt(queue, ref job, end, AttemptOutcome.Succeeded, default);
        _logs.Append(job, item.Logs, endsLease: true);
        if (_state.Gates.WarnsOfUnreadMessages)
            _unread.Record(ref job);
        _resumeStates.EndRun();
        _jobs.Run.SetResult(item.Result);
        lifecycle.CountSuccess(queue, tally);
        lifecycle.Finish(queue, item.Lease.Slot, ref job, JobState.Succeeded, JobReason.None, runLoaded: true);
    }

    private void Nack(scoped in NackItem item, in MessagePackWriter writer)
    {
        if (!item.Patch.IsEmpty)
        {
            using var patched = new PooledBuffer();
            if (TryResolve(item.Lease, LeaseEnd.Nack, item.Patch, patched, writer, out ResumeWrite write))
                Nack(item with { Patch = default, Resume = write }, writer);
            return;
        }

        LeaseEnd end = item.AllowsAck ? LeaseEnd.NackAllowingAck : LeaseEnd.Nack;
        ReadOnlySpan<byte> next = !item.ThenOnlyIfDead || IsFatal(item) ? item.FollowUps : default;
        _willRetry = !next.IsEmpty && !IsFatal(item);
        if (!TryEnd(item.Lease, LeaseEnd.Nack, next, writer, out JobRecord job, out QueueState queue))
            return;
        long slot = item.Lease.Slot;
        lifecycle.EndAttempt(queue, ref job, end, AttemptOutcome.Failed, item.Error);
        _logs.Append(job, item.Logs, endsLease: true);
        _resumeStates.Apply(ref job, item.Resume);
        if (!_wasLate)
            lifecycle.CountFailure(queue, slot, job);
        if (!lifecycle.TryFinishFailed(queue, slot, ref job, item.Dead))
        {
            states.Leave(queue, slot, ref job);
            if (end == LeaseEnd.NackAllowingAck)
                job.Time = job.RunAt;
            lifecycle.WaitForRetry(queue, slot, ref job, item.DelayMs, _postponedUntilMs);
        }

        followUps.Enqueue(next, item.Lease, writer);
    }

    /// <summary>
    /// Turns the patch of a nack or release into a whole write, which is empty if the token is no longer valid. If the patch does
    /// not apply, this rejects the item and returns false, because the worker needs its lease to send the whole state.
    /// </summary>
    private bool TryResolve(
        LeaseReference lease,
        LeaseEnd end,
        scoped in ResumePatch patch,
        PooledBuffer patched,
        scoped in MessagePackWriter writer,
        out ResumeWrite write
    )
    {
        write = default;
        if (!_state.Gates.PatchesAcrossLeases || !IsValidCall(lease, end, out JobRecord job, out _, out _))
            return true;
        _jobs.Run.Load(job.Run);
        write = _resumeStates.Resolve(patch, patched);
        if (write.IsEmpty)
            Reject(ResultCode.WrongState, LeaseVerbRow.Patch, writer);
        return !write.IsEmpty;
    }

    /// <summary>Returns whether the nack will make its job dead.</summary>
    private bool IsFatal(scoped in NackItem item)
    {
        if (!IsValidCall(item.Lease, LeaseEnd.Nack, out JobRecord job, out _, out _) || job.Has(JobFlags.CancelRequested))
            return false;
        _jobs.Run.Load(job.Run);
        uint failures = _resumeStates.ResetsFailures(job, item.Resume) ? 1 : _jobs.Run.CountedAttempts(job);
        return item.Dead || failures >= job.MaxAttempts;
    }

    private void Extend(scoped in ExtendItem item, in MessagePackWriter writer)
    {
        bool live = TryReinstate(item.Lease, LeaseEnd.None, out JobRecord job, out _);
        _entry.MixOutcome(live ? 1UL : 0);
        bool hasPatch = live && !item.Patch.IsEmpty && _state.Gates.HasResumePatches;
        long resumeSequence = 0;
        if (live)
        {
            long slot = item.Lease.Slot;
            _timers.Remove(TimerKind.LeaseEnd, job.Time, job.Sequence, slot);
            job.Time = Math.Min(_entry.Now + item.LeaseMs, lifecycle.AttemptDeadline(job));
            _timers.Insert(TimerKind.LeaseEnd, job.Time, job.Sequence, slot);
            job.Version++;
            if (!item.Progress.IsEmpty || !item.Logs.IsEmpty || !item.Resume.IsEmpty || hasPatch)
            {
                _jobs.Run.Load(job.Run);
                if (!item.Progress.IsEmpty)
                    _jobs.Run.ReportProgress(item.Progress, _state.Gates.OrdersProgress ? item.ProgressSequence : null);
                _logs.Append(job, item.Logs, endsLease: false);
                _resumeStates.Apply(ref job, item.Resume);
                if (hasPatch)
                    _resumeStates.Apply(ref job, item.Patch);
                resumeSequence = _jobs.Run.ResumeSequence;
                lifecycle.SaveRun(ref job);
            }

            _jobs.Save(slot, job);
        }

        if (!_entry.NeedsResult)
            return;
        RecordWriter row = writer.WriteRecordHeader(ExtendRow.RequiredFields);
        writer.WriteInt64((byte)(live ? LeaseVerbStatus.Ok : LeaseVerbStatus.LeaseLost));
        writer.WriteInt64(live ? job.Time : 0);
        writer.WriteInt64(live ? job.Time - _entry.Now : 0);
        writer.WriteBool(live && job.Has(JobFlags.CancelRequested));
        if (row.BeginOptional(hasPatch))
            writer.WriteInt64(resumeSequence);
    }

    private void Release(scoped in ReleaseItem item, in MessagePackWriter writer) => ReleaseLease(item, LeaseEnd.Release, writer);

    private void Revoke(scoped in ReleaseItem item, in MessagePackWriter writer) => ReleaseLease(item, LeaseEnd.Revoke, writer);

    private void ReleaseLease(scoped in ReleaseItem item, LeaseEnd end, in MessagePackWriter writer)
    {
        // A job that is being cancelled begins no wait. The release's resume state is dropped too, because it records the wait,
        // which the handler would take for finished after a retry.
        if (!item.DependsOn.IsEmpty && TryLoadActive(item.Lease, out JobRecord held, out _) && held.Has(JobFlags.CancelRequested))
        {
            ReleaseLease(item with { FollowUps = default, DependsOn = default, Resume = default, Patch = default }, end, writer);
            return;
        }

        if (!item.Patch.IsEmpty)
        {
            using var patched = new PooledBuffer();
            if (TryResolve(item.Lease, end, item.Patch, patched, writer, out ResumeWrite write))
                ReleaseLease(item with { Patch = default, Resume = write }, end, writer);
            return;
        }

        ReadOnlySpan<byte> next = item.FollowUps;
        ReadOnlySpan<byte> awaited = item.DependsOn;
        if (!TryEnd(item.Lease, end, next, writer, out JobRecord job, out QueueState queue, awaited))
            return;
        if (awaited.IsEmpty)
        {
            // The message may have arrived since the worker looked for it. No later command would then end the delay.
            bool hasMessage =
                item.AwaitMessage is { } message && _state.Gates.HasMessages && !_state.Mailboxes.TryAwait(job, message);
            GiveBack(queue, ref job, hasMessage ? item with { DelayMs = null } : item, end, isWait: false, failure: null);
            followUps.Enqueue(next, item.Lease, writer);
            return;
        }

        // The jobs to wait for must exist first. Creating them can change the links in the released job's record.
        List<JobId> ids = followUps.Enqueue(next, item.Lease, writer, awaited)!;
        job = _jobs.Load(item.Lease.Slot);
        JobState? failure = dependents.BeginWait(item.Lease.Slot, ref job, ids, new DependencyList(awaited).RunsAfterFailure);
        GiveBack(queue, ref job, item, end, isWait: true, failure);
    }

    /// <summary>Ends a lease without counting its attempt.</summary>
    /// <param name="isWait">Whether the release has added dependencies to the job.</param>
    /// <param name="failure">The state in which the job must end because one of those has already failed, if any.</param>
    private void GiveBack(
        QueueState queue,
        ref JobRecord job,
        scoped in ReleaseItem item,
        LeaseEnd end,
        bool isWait,
        JobState? failure
    )
    {
        long slot = item.Lease.Slot;
        bool keepsReason = !job.Has(JobFlags.CancelRequested);
        lifecycle.EndAttempt(queue, ref job, end, AttemptOutcome.Released, keepsReason ? item.Reason : default);
        _resumeStates.Apply(ref job, item.Resume);
        job.Attempt--;
        if (lifecycle.TryFinishCancelled(queue, slot, ref job))
            return;
        bool isDelayed = item.DelayMs > 0 || job.RunAt > _entry.Now;
        if (item.DelayMs > 0)
            job.RunAt = Math.Max(_postponedUntilMs, _entry.Now + item.DelayMs.Value);
        // A wait gives up the job's position and a dead letter's reason even if it is already over, which is not known if it
        // involves another shard.
        if (isWait)
            (job.RunAt, job.Reason) = (Math.Max(job.RunAt, _entry.Now), JobReason.None);
        bool hasBegun = item.Started || isWait;
        if (hasBegun && _jobs.Run.ExpiresAt != 0)
            job.Set(JobFlags.HasBegun);
        if (failure is { } state)
        {
            lifecycle.Finish(queue, slot, ref job, state, JobReason.Dependency, runLoaded: true);
            return;
        }

        states.Leave(queue, slot, ref job);
        if (!hasBegun && _jobs.Run.ExpiresAt != 0)
        {
            job.Clear(JobFlags.Started);
            states.ArmExpiryAt(slot, ref job, _jobs.Run.ExpiresAt);
        }

        lifecycle.SaveRun(ref job, isDelayed ? _state.DistrictOf(job.RunAt) : 0);
        if (isWait)
            states.Groups.BeginWait(queue, slot, ref job);
        // A job that was leased before its due time gives up its place in its group when it is released, so that it does not
        // block jobs of the group that are already due.
        if (!isWait && isDelayed && item.DelayMs is null or 0 && job.BorrowsGroupSlot)
            states.Groups.LeaveGroup(queue, slot, ref job);
        if (!isWait && item is { Started: true, DelayMs: > 0 })
            job.Set(JobFlags.Returned);
        if (isWait && _state.Dependencies.Unmet.Worst(job.Sequence, out _) != UnmetDependency.None)
            states.Await(queue, slot, ref job);
        else if (isDelayed || isWait)
            states.Wait(queue, slot, ref job, retry: false);
        else
            states.Return(queue, slot, ref job);
    }

    private void Reschedule(scoped in RescheduleItem item, in MessagePackWriter writer)
    {
        if (!TryEnd(item.Lease, LeaseEnd.Reschedule, item.FollowUps, writer, out JobRecord job, out QueueState queue))
            return;
        // The successor takes the place of the next run, as it would have a moment later. It could otherwise wait forever.
        // A job with dependents is meant to finish, and they must not start before its work is done.
        if (
            !job.Has(JobFlags.CancelRequested)
            && states.Lines.SuccessorOf(job) is not null
            && !_state.Dependencies.HasDependents(job.Sequence)
        )
        {
            Succeed(queue, ref job, LeaseEnd.Reschedule, new AckItem { Lease = item.Lease, Logs = item.Logs });
            followUps.Enqueue(item.FollowUps, item.Lease, writer);
            return;
        }

        lifecycle.EndAttempt(queue, ref job, LeaseEnd.Reschedule, AttemptOutcome.Rescheduled, default);
        _logs.Append(job, item.Logs, endsLease: true);
        _resumeStates.EndRun();
        if (item.FirstUnread is { } firstUnread)
            _state.Mailboxes.DropRead(job, firstUnread);
        bool hasWaited = _jobs.HasWaits(job);
        dependents.DropWaits(item.Lease.Slot, ref job);
        // The new payload is all that remains of the dropped messages, so a retry of the cancelled job needs it.
        if (item.FirstUnread is not null && job.Has(JobFlags.CancelRequested))
            SetNextPayload(item, ref job, hasWaited, district: 0);
        if (!lifecycle.TryFinishCancelled(queue, item.Lease.Slot, ref job))
            RunAgain(queue, item, ref job, hasWaited);
        followUps.Enqueue(item.FollowUps, item.Lease, writer);
    }

    private void SetNextPayload(scoped in RescheduleItem item, ref JobRecord job, bool hasWaited, int district)
    {
        if (item.PayloadKind is not { } kind)
            return;
        RareFields rare = _jobs.Rare(job);
        rare.ContentType = item.ContentType;
        if (hasWaited)
            rare.Revision++; // The events of this run do not apply to the next payload.
        _jobs.SetRare(ref job, rare, district);
        _jobs.SetPayload(ref job, kind, item.Payload, district);
    }

    private void RunAgain(QueueState queue, scoped in RescheduleItem item, ref JobRecord job, bool hasWaited)
    {
        long slot = item.Lease.Slot;
        lifecycle.CountSuccess(queue, lifecycle.TallyOf(queue, _jobs.Rare(job)));
        job.Runs++;
        job.Attempt = 0;
        _jobs.Run.ClearFailureResets();
        job.Clear(JobFlags.Started);
        job.Priority = (byte)(item.Priority ?? job.Priority);
        if (item.Priority is not null)
            job.ProducerSettings |= ProducerSettings.Priority;
        job.RunAt = Math.Max(_postponedUntilMs, _entry.DueTime(item.DelayMs, item.RunAtMs));
        int district = _state.DistrictOf(job.RunAt);
        long? expireAfterMs = _jobs.Rare(job).ExpireAfterMs;
        if (expireAfterMs is not null)
            job.Set(JobFlags.HasBegun);
        SetNextPayload(item, ref job, hasWaited, district);
        _jobs.Run.SetProgress(default);
        states.Leave(queue, slot, ref job);
        job.Time = 0L; // The end of the lease is no longer needed, and a zero takes no space in a packed record.
        lifecycle.SaveRun(ref job, district);
        states.Groups.LeaveGroup(queue, slot, ref job);
        // The job is waiting again, so the next version must replace it instead of waiting for its next run.
        if (job.IsReplacement && job.Has(JobFlags.KeyUntilLeased))
            states.Lines.TryRetakeKey(slot, ref job);
        states.ArmExpiry(slot, ref job, expireAfterMs);
        states.Wait(queue, slot, ref job, retry: false);
    }

    /// <summary>
    /// Returns true if the operation <paramref name="end"/> may end the lease, which must be active or, if expired, still
    /// accepted by <see cref="IsValidCall"/>. Writes the item's result row in either case. If it returns true and there are
    /// follow-ups, the caller must append their results.
    /// </summary>
    /// <param name="awaited">The dependencies that a release adds to its job.</param>
    private bool TryEnd(
        LeaseReference lease,
        LeaseEnd end,
        ReadOnlySpan<byte> next,
        in MessagePackWriter writer,
        out JobRecord job,
        out QueueState queue,
        ReadOnlySpan<byte> awaited = default
    )
    {
        bool hasLinks = !next.IsEmpty || !awaited.IsEmpty;
        if (FollowsDeferred(lease, end, writer) || (hasLinks && IsRejected(lease, end, next, awaited, writer)))
        {
            (job, queue) = (default, null!);
            return false;
        }

        bool live = TryReinstate(lease, end, out job, out queue);
        LeaseEnd lastEnd = job.LastEnd switch
        {
            LeaseEnd.NackAllowingAck => LeaseEnd.Nack,
            LeaseEnd.WaitHoldingGroup => LeaseEnd.Release,
            _ => job.LastEnd,
        };
        bool repeat = !live && job.Sequence != 0 && lease.Fence != 0 && job.Fence == lease.Fence && lastEnd == end;
        _entry.MixOutcome(
            live ? 1UL
            : repeat ? 2UL
            : 0
        );
        if (live && hasLinks)
            followUps.Prepare(job, next, awaited);
        if (!_entry.NeedsResult)
            return live;
        RecordWriter row = writer.WriteRecordHeader(LeaseVerbRow.RequiredFields);
        writer.WriteInt64((byte)(live || repeat ? LeaseVerbStatus.Ok : LeaseVerbStatus.LeaseLost));
        row.BeginOptional(live && !next.IsEmpty); // FollowUps.Enqueue writes the ids.
        return live;
    }

    /// <summary>
    /// Returns whether an otherwise valid operation is rejected because of a follow-up job or a dependency. The lease is then
    /// left unchanged.
    /// </summary>
    private bool IsRejected(
        LeaseReference lease,
        LeaseEnd end,
        ReadOnlySpan<byte> jobs,
        ReadOnlySpan<byte> awaited,
        in MessagePackWriter writer
    )
    {
        if (!IsValidCall(lease, end, out JobRecord job, out QueueState queue, out _))
            return false;
        bool freesItsKey = end == LeaseEnd.Ack && !job.Has(JobFlags.KeyUntilWindow);
        bool runsAgain = end == LeaseEnd.Nack ? _willRetry : end != LeaseEnd.Ack && awaited.IsEmpty;
        followUps.BeginItem(jobs);
        int rejectedIndex = 0;
        ResultCode code = awaited.IsEmpty ? ResultCode.Ok : waitRules.Check(queue, job, jobs, awaited, out rejectedIndex);
        if (code == ResultCode.Ok)
            code = followUps.Check(jobs, job, succeeding: freesItsKey ? lease.Slot : 0, runsAgain, out rejectedIndex);
        if (code == ResultCode.Ok)
            return false;
        if (code.DefersItem() && _state.Gates.DefersRestOfSequence)
            _deferred.Add(queue, lease.Slot, job, code);
        Reject(code, rejectedIndex, writer);
        return true;
    }

    /// <summary>Returns whether a valid operation is deferred with that of an earlier job of its ordered batch.</summary>
    private bool FollowsDeferred(LeaseReference lease, LeaseEnd end, in MessagePackWriter writer)
    {
        if (
            _deferred.IsEmpty
            || !IsValidCall(lease, end, out JobRecord job, out QueueState queue, out _)
            || _deferred.Find(queue, lease.Slot, job) is not { } code
        )
            return false;
        Reject(code, LeaseVerbRow.EarlierJob, writer);
        return true;
    }

    private void Reject(ResultCode code, int rejectedIndex, in MessagePackWriter writer)
    {
        _entry.MixOutcome((ulong)code << 8);
        if (!_entry.NeedsResult)
            return;
        RecordWriter row = writer.WriteRecordHeader(LeaseVerbRow.RequiredFields);
        writer.WriteInt64((byte)(code.DefersItem() ? LeaseVerbStatus.Deferred : LeaseVerbStatus.Rejected));
        row.BeginOptional(isPresent: false); // No follow-up job has an id.
        row.BeginOptional(isPresent: true);
        writer.WriteInt64((byte)code);
        row.BeginOptional(isPresent: true);
        writer.WriteInt64(rejectedIndex);
    }

    /// <summary>
    /// Returns whether the lease is active. An expired lease is restored first if its token is still valid for this operation
    /// (see <c>IsValidCall</c>).
    /// </summary>
    private bool TryReinstate(LeaseReference lease, LeaseEnd end, out JobRecord job, out QueueState queue)
    {
        bool isValid = IsValidCall(lease, end, out job, out queue, out _wasLate);
        _postponedUntilMs = _wasLate && job.State == JobState.Scheduled && !job.Has(JobFlags.Retrying) ? job.RunAt : 0L;
        if (_wasLate)
            lifecycle.UndoExpiry(queue, lease.Slot, ref job);
        return isValid;
    }

    /// <summary>
    /// Returns whether the token may be used for this operation. The token of an expired lease remains valid until the job is
    /// leased again, retried or given a new payload. If the job has died in the meantime, only an ack is valid. A late extend
    /// also needs a free slot in the queue's <c>concurrency</c>, permits from the job's limits, and time left for the attempt.
    /// </summary>
    private bool IsValidCall(LeaseReference lease, LeaseEnd end, out JobRecord job, out QueueState queue, out bool isLate)
    {
        isLate = false;
        bool isActive = TryLoadActive(lease, out job, out queue);
        if (end == LeaseEnd.Revoke && job.WasLeaseReplayed)
            return false;
        if (isActive)
            return true;
        bool acceptsLateCall = job.LastEnd == LeaseEnd.Expiry || (job.LastEnd == LeaseEnd.NackAllowingAck && end == LeaseEnd.Ack);
        bool expired = lease.Fence != 0 && job.Fence == lease.Fence && acceptsLateCall;
        bool mayBeUndone =
            job.State is JobState.Scheduled or JobState.Ready
            || (job.State == JobState.Dead && end == LeaseEnd.Ack && !job.IsMoveInFlight)
            || (expired && end == LeaseEnd.Ack && GroupSequences.IsMember(queue, lease.Slot, job));
        bool isExtend = end == LeaseEnd.None;
        isLate =
            expired
            && mayBeUndone
            && !(
                isExtend
                && (
                    QueueLimits.SlotsLeft(queue) == 0
                    || !states.Limited.HasCapacity(job, starts: false)
                    || lifecycle.AttemptDeadline(job) <= _entry.Now
                )
            );
        return isLate;
    }

    /// <summary>
    /// Returns whether the lease is active. If not, <paramref name="job"/> is still loaded, or has sequence 0 if it does not
    /// exist.
    /// </summary>
    private bool TryLoadActive(LeaseReference lease, out JobRecord job, out QueueState queue)
    {
        if (current.TryTouch(lease.Slot, lease.Sequence, out job, out queue))
            return job.State == JobState.Leased && job.Fence == lease.Fence;
        job = default;
        return false;
    }
}
