using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Links jobs to their dependencies, within the shard and across shards. <see cref="DependencyChanges"/> acts on the links when
/// the status of a dependency changes.
/// </summary>
internal sealed partial class Dependents(ShardState state, CurrentJobs current) : JobStorePart(state)
{
    private readonly Dependencies _dependencies = state.Dependencies;

    public Subscriptions Subscriptions { get; } = new(state);

    /// <summary>Finds the first dependency that does not exist or has moved. Other shards are not checked.</summary>
    /// <param name="dependsOn">See <see cref="DependencyList"/>.</param>
    /// <param name="earlierJobs">How many jobs precede the dependent in its command.</param>
    /// <param name="missing">The missing dependency, if the result is true.</param>
    public bool IsAnyMissing(ReadOnlySpan<byte> dependsOn, int earlierJobs, out Dependency missing)
    {
        missing = default;
        for (var each = new DependencyList(dependsOn); each.MoveNext(); )
        {
            missing = each.Current;
            bool isMissing =
                missing.Slot == 0
                    ? missing.EarlierJob >= earlierJobs
                    : IdOf(missing).Shard == _state.Shard && !IsAvailable(IdOf(missing));
            if (isMissing)
                return true;
        }

        return false;
    }

    /// <summary>
    /// Returns the job ids in a <see cref="DependencyList"/>. A dependency on an earlier job of the same enqueue command is
    /// looked up in <c>earlier</c>, the ids of the jobs that the command has processed so far.
    /// </summary>
    public List<JobId> Resolve(ReadOnlySpan<byte> dependsOn, List<JobId> earlier)
    {
        var ids = new List<JobId>();
        for (var each = new DependencyList(dependsOn); each.MoveNext(); )
            ids.Add(each.Current.Slot == 0 ? earlier[each.Current.EarlierJob] : IdOf(each.Current));
        return ids;
    }

    /// <summary>Returns the jobs that a <see cref="DependencyList"/> names by id.</summary>
    public List<JobId> IdsIn(ReadOnlySpan<byte> dependsOn)
    {
        var ids = new List<JobId>();
        for (var each = new DependencyList(dependsOn); each.MoveNext(); )
        {
            if (each.Current.Slot != 0)
                ids.Add(IdOf(each.Current));
        }

        return ids;
    }

    /// <summary>
    /// Reduces <paramref name="ids"/> to the dependencies that an existing job does not have yet. Returns false if they cannot be
    /// added: the job is external, has been attempted or released with dependencies, has a different <c>onDependencyFailure</c>
    /// policy, would have too many dependencies, or could become part of a cycle.
    /// </summary>
    public bool CanAdd(in JobRecord job, List<JobId> ids, bool runsAfterFailure)
    {
        var all = new StoredDependencies(_jobs.Rare(job).DependsOn);
        var stored = new StoredDependencies(all.WithoutWaits());
        if (job.AwaitsEvent || (stored.Count > 0 && stored.RunsAfterFailure != runsAfterFailure))
            return false;
        RemoveKnown(job, ids);
        if (ids.Count == 0)
            return true;
        ulong sequence = job.Sequence;
        bool mayFormCycle =
            _dependencies.HasDependents(sequence) || ids.Exists(id => id.Shard == _state.Shard && id.Sequence == sequence);
        return job.Attempt == 0 && !all.HasWaits && !mayFormCycle && stored.Count + ids.Count <= JobLimits.MaxDependencies;
    }

    /// <summary>Removes the ids that are among the dependencies with which a job was enqueued or replaced.</summary>
    private void RemoveKnown(in JobRecord job, List<JobId> ids)
    {
        RareFields rare = _jobs.Rare(job);
        var all = new StoredDependencies(rare.DependsOn);
        ulong sequence = job.Sequence;
        // The index avoids reading every dependency, but cannot distinguish them from the job's waits and its parent.
        if (!all.HasWaits && !(rare.Parent is { } parent && ids.Exists(id => id with { Slot = parent.Slot } == parent)))
        {
            ids.RemoveAll(id => _state.Successors.Contains(id, sequence));
            return;
        }

        var stored = new StoredDependencies(all.WithoutWaits());
        _entry.Work.AddParsed(rare.DependsOn.Length);
        HashSet<JobId> unknown = [.. ids];
        for (int i = 0; i < stored.Count && unknown.Count > 0; i++)
            unknown.Remove(_dependencies[stored[i]].Job);
        ids.RemoveAll(id => !unknown.Contains(id));
    }

    /// <summary>Links a job to more dependencies, and returns their records for its <see cref="StoredDependencies"/>.</summary>
    /// <param name="jobSlot">The job's slot.</param>
    /// <param name="job">The job.</param>
    /// <param name="ids">The dependencies to add. <see cref="Subscriptions"/> must have begun for those in other shards.</param>
    /// <param name="runsAfterFailure">The job has <c>onDependencyFailure: run</c>.</param>
    /// <param name="end">The state in which the job must end because a new dependency has already failed, if any.</param>
    public List<long> Link(long jobSlot, in JobRecord job, List<JobId> ids, bool runsAfterFailure, out JobState? end)
    {
        end = null;
        var dependent = new JobId(job.Sequence, _state.Shard, jobSlot);
        var records = new List<long>(ids.Count);
        foreach (JobId id in ids)
        {
            long slot = id.Shard == _state.Shard ? FindOrAdd(id) : Subscriptions.SlotOf(id);
            JobState? failure = Attach(dependent, job, slot, runsAfterFailure);
            end ??= failure;
            records.Add(slot);
        }

        return records;
    }

    /// <summary>Links a job to the record of one dependency, and returns the result of <see cref="Track"/>.</summary>
    private JobState? Attach(in JobId dependent, in JobRecord job, long slot, bool runsAfterFailure)
    {
        var link = DependencyLink.OfJob(slot, dependent.Sequence, dependent.Slot, runsAfterFailure);
        _dependencies.AddDependent(slot, link);
        DependencyRecord record = _dependencies[slot];
        _state.Bytes.Add(job, QueueBytes.PerDependency);
        _state.Bytes.KeepResult(job, record);
        _state.Successors.Add(record.Job, dependent);
        return Track(job, link, slot, out _);
    }

    /// <summary>
    /// Updates whether one dependency of a job is met. If the dependency has failed, returns the state in which the job must end
    /// if it is still blocked. Returns null if the job may run or must keep waiting.
    /// </summary>
    public JobState? Track(in JobRecord job, in DependencyLink link, long slot, out UnmetDependency previous)
    {
        _entry.Work.AddSteps(1);
        DependencyRecord record = _dependencies[slot];
        _state.DeadDependents.DependencyChanged(link.DependentSlot, job);
        previous = _dependencies.Unmet.Remove(link.Dependent, slot, record.Number);
        // A job that is cancelled together with its dependencies must not run without them when it is retried first. The mark
        // outlasts the retry, because a bulk cancel, or its report from another shard, can reach a dependency after that.
        bool mustRun =
            link.RunsAfterFailure
            && (previous != UnmetDependency.None || job.WasCreatedCancelled)
            && (previous != UnmetDependency.Pending || job.State == JobState.Cancelled);
        UnmetDependency unmet = record.Status switch
        {
            DependencyStatus.Pending => mustRun ? UnmetDependency.MustRun : UnmetDependency.Pending,
            DependencyStatus.Succeeded => UnmetDependency.None,
            _ when link.RunsAfterFailure && !(mustRun && record.WasCancelled) => UnmetDependency.None,
            DependencyStatus.Failed => UnmetDependency.Failed,
            _ => UnmetDependency.Lost,
        };
        if (unmet == UnmetDependency.None)
            return null;
        _dependencies.Unmet.Add(link.Dependent, slot, record.Number, unmet);
        if (record.IsRejected)
            _dependencies.Unmet.Add(link.Dependent, slot, record.Number, UnmetDependency.Rejected);
        if (link.RunsAfterFailure || unmet == UnmetDependency.Pending)
            return unmet == UnmetDependency.Lost ? JobState.Dead : null;

        // If the dependency was cancelled, the dependent job is cancelled too, even if the dependency was removed before the job
        // was notified. However, if the job was already notified of the cancellation and then retried, removing the dependency
        // makes the job dead instead.
        bool isCancelled = record.WasCancelled && (unmet == UnmetDependency.Failed || previous != UnmetDependency.Failed);
        return isCancelled ? JobState.Cancelled : JobState.Dead;
    }

    /// <summary>
    /// Updates the unmet dependencies of a job with <c>onDependencyFailure: run</c> without waiting for pending notifications.
    /// Only such a job can count a dependency as met that has been retried since.
    /// </summary>
    /// <param name="force">Whether to forget that the job was cancelled while it waited for them.</param>
    public void Refresh(long slot, in JobRecord job, bool force)
    {
        var stored = new StoredDependencies(_jobs.Rare(job).DependsOn);
        for (int i = stored.FindFirstUnsettled(); i < stored.Count && stored.RunsAfterFailureOf(i); i++)
        {
            if (force)
                _dependencies.Unmet.Remove(job.Sequence, stored[i], _dependencies[stored[i]].Number);
            Track(job, DependencyLink.OfJob(stored[i], job.Sequence, slot, runsAfterFailure: true), stored[i], out _);
        }
    }

    /// <summary>
    /// Retains the outcome of a job of this shard until the current command ends, as if it had dependents, because the command is
    /// about to enqueue one.
    /// </summary>
    public void Hold(in JobId id) => _dependencies.Hold(FindOrAdd(id), _entry.Now);

    /// <summary>Like <see cref="Hold"/>, until the subscription of a dependent in another shard arrives.</summary>
    public void HoldForOtherShard(in JobId id) => _dependencies.BeginHold(FindOrAdd(id), _entry.Now);

    public ResultCode ApplyHold(ReadOnlySpan<byte> body)
    {
        if (!HoldDependenciesCommand.TryRead(body, out HoldDependenciesCommand command))
            return ResultCode.InvalidCommand;
        if (_state.Caller.IsAnyForbidden(command.Jobs))
            return ResultCode.Forbidden;
        var missing = new List<int>();
        var each = new DependencyList(command.Jobs);
        for (int i = 0; each.MoveNext(); i++)
        {
            JobId id = IdOf(each.Current) with { Shard = _state.Shard };
            if (command.Ends)
                EndHold(id);
            else if (IsAvailable(id))
                HoldForOtherShard(id);
            else
                missing.Add(i);
        }

        if (!_entry.NeedsResult)
            return ResultCode.Ok;
        var writer = new MessagePackWriter(_entry.Reply);
        writer.WriteRowsStart(missing.Count);
        foreach (int position in missing)
            writer.WriteInt64(position);
        return ResultCode.Ok;
    }

    /// <summary>
    /// Subscribes another shard to the status of jobs in this shard that its own jobs depend on. A job whose outcome is no longer
    /// known is reported as <c>Lost</c>. The command can also end subscriptions, see <see cref="AwaitMode"/>.
    /// </summary>
    public ResultCode ApplyAwait(ReadOnlySpan<byte> body)
    {
        if (!AwaitCommand.TryRead(body, out AwaitCommand command))
            return ResultCode.InvalidCommand;
        AwaitMode mode = command.Mode;
        while (command.TryNext(out Dependency one))
        {
            var id = new JobId(one.Sequence, _state.Shard, one.Slot);
            if (mode == AwaitMode.End)
            {
                _dependencies.RemoveShard(id, command.Shard, one.Number);
                continue;
            }

            current.TryTouch(id.Slot, id.Sequence, out _, out _);
            // Only a hold keeps the result of a removed job. A job that waits for that result must not continue without it.
            long slot = FindOrAdd(id, acceptsGhost: false);
            var link = DependencyLink.OfShard(slot, command.Shard, one.Number);
            DependencyRecord record = _dependencies[slot];
            // Each report copies a result, so timers send those that exceed the command's budget.
            bool reportsLater = record.HasSucceeded && _entry.Work.IsCommandSpent && _state.Gates.SharesStoredResults;
            if (record.IsFinal && !reportsLater)
                // The dependency's outcome is final, so the other shard needs no subscription. Let the record's retention end
                // now, so that a timer frees the record if nothing else references it.
                _dependencies.Hold(slot, _entry.Now);
            else
                _dependencies.AddShard(slot, link);
            if (record.Indexing == DependencyIndexing.Current)
                _dependencies.MarkAwaited(id, command.Shard, one.Number);
            if (mode == AwaitMode.LastingAfterHold)
                _dependencies.EndHold(slot, _entry.Now);
            if (reportsLater)
                _dependencies.Notify(slot, _entry.Now);
            else if (record.Status != DependencyStatus.Pending)
                Report(command.Shard, [one.Number], record);
        }

        return ResultCode.Ok;
    }

    public ResultCode ApplyChanged(ReadOnlySpan<byte> body)
    {
        if (!DependencyChangedCommand.TryRead(body, out DependencyChangedCommand changed))
            return ResultCode.InvalidCommand;
        _dependencies.Report([changed.Number, .. changed.OtherNumbers], changed, _entry.Now);
        return ResultCode.Ok;
    }

    /// <summary>Sends the status of a job of this shard to the subscriptions of one other shard.</summary>
    public void Report(ShardId shard, ReadOnlySpan<ulong> numbers, in DependencyRecord record)
    {
        using var body = new PooledBuffer();
        new DependencyChangedCommand
        {
            Number = numbers[0],
            OtherNumbers = numbers[1..],
            Version = _state.Root.LastSequence, // Increases with every message, so the receiver can ignore stale reports.
            Status = record.Status,
            WasCancelled = record.WasCancelled,
            Result = record.HasSucceeded ? _dependencies.ReadOutcome(record) : default,
            Reason = record.Reason,
            DependsOnRejection = record.DependsOnRejection,
            Error = record.HasSucceeded ? default : _dependencies.ReadOutcome(record),
        }.WriteContent(new MessagePackWriter(body));
        _state.Send(shard, CommandType.DependencyChanged, body.WrittenSpan);
    }

    private void EndHold(in JobId id)
    {
        if (_dependencies.TryFindCurrent(id.Sequence, out long slot) && _dependencies[slot].Job == id)
            _dependencies.EndHold(slot, _entry.Now);
    }

    /// <summary>
    /// Returns whether a job of this shard can become a dependency. A moved job cannot, because its work runs under another id.
    /// The exception is an external job that had died, whose outcome must reach a job that begins to wait for it late.
    /// </summary>
    private bool IsAvailable(in JobId id) =>
        current.TryTouch(id.Slot, id.Sequence, out JobRecord job, out _)
        && (_jobs.Rare(job).MovedTo.IsNone || IsFailedEvent(job));

    /// <summary>
    /// Returns whether the job is external and has died. A move changes its state to cancelled, but not its reason.
    /// </summary>
    private bool IsFailedEvent(in JobRecord job) =>
        job.State.IsFinished() && job.Reason != JobReason.None && _jobs.Rare(job).IsExternal;

    /// <summary>Returns whether the job succeeded and its record remains only to hold its unique key.</summary>
    private bool IsSucceededGhost(in JobId id) =>
        _jobs.TryLoad(id.Slot, id.Sequence, out JobRecord job)
        && job.Has(JobFlags.Ghost)
        && job.State == JobState.Succeeded
        && !_queues.At(job.Queue).IsDeleted;

    private JobId IdOf(in Dependency one) =>
        new(one.Sequence, one.Shard < 0 ? _state.Shard : new ShardId((ushort)one.Shard), one.Slot);

    /// <summary>
    /// Returns the slot of the <c>DependencyRecord</c> that tracks the outcome of a job of this shard, creating the record if
    /// necessary. If the outcome of a removed job is unknown, the new record marks it as permanently failed.
    /// </summary>
    private long FindOrAdd(in JobId id, bool acceptsGhost = true)
    {
        if (_dependencies.TryFindCurrent(id.Sequence, out long slot) && _dependencies[slot].Job == id)
            return slot;
        if (acceptsGhost && IsSucceededGhost(id))
            return Add(id, DependencyIndexing.Current, DependencyStatus.Succeeded);
        if (!_state.TryFind(id, out JobRecord job))
            return Add(id, DependencyIndexing.ByNumber, DependencyStatus.Lost);
        if (job.State == JobState.Succeeded && _state.Gates.SharesStoredResults)
            return Add(id, DependencyIndexing.Current, DependencyStatus.Succeeded, sharedResultLength: _jobs.ResultLengthOf(job));
        DependencyStatus status =
            !job.State.IsFinished() ? DependencyStatus.Pending
            : job.State == JobState.Succeeded ? DependencyStatus.Succeeded
            : job.State == JobState.Cancelled && !_jobs.Rare(job).MovedTo.IsNone ? DependencyStatus.Lost
            : DependencyStatus.Failed;
        _jobs.Run.Load(job.State.IsFinished() ? job.Run : default);
        bool wasCancelled = job.State == JobState.Cancelled && !IsFailedEvent(job);
        bool hasFailed = job.State is JobState.Dead or JobState.Cancelled;
        slot = Add(id, DependencyIndexing.Current, status, wasCancelled, hasFailed ? default : _jobs.Run.Result);
        if (hasFailed)
            DependencyError.RecordFailure(_state, slot, job, job.Reason);
        return slot;
    }

    private long Add(
        in JobId id,
        DependencyIndexing indexing,
        DependencyStatus status,
        bool wasCancelled = false,
        ReadOnlySpan<byte> result = default,
        int sharedResultLength = 0
    )
    {
        _entry.Work.AddCopied(result.Length);
        ulong number = ++_state.Root.LastSequence;
        return _dependencies.Add(
            new DependencyRecord
            {
                Number = number,
                Job = id,
                Indexing = indexing,
                Status = status,
                WasCancelled = wasCancelled,
                SharedResultLength = sharedResultLength,
            },
            result
        );
    }
}
