using RaftQueue.Jobs.Statistics;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Creates jobs, which includes applying defaults, enforcing unique keys and replacing the holder of a key.</summary>
internal sealed partial class Enqueues(
    ShardState state,
    StateChanges states,
    JobLifecycle lifecycle,
    CurrentJobs current,
    Dependents dependents,
    ViewWriter views
) : JobStorePart(state), IDisposable
{
    private readonly PooledBuffer _content = new();
    private readonly ResumeStates _resumeStates = new(state);
    private readonly Revisions _revisions = new(state, states, lifecycle, dependents);
    private readonly Replacements _replacements = new(state, states, lifecycle, dependents);

    // The ids of the current command's jobs so far, which later jobs in the command can depend on by index. For a duplicate
    // unique key, this is the id of the existing job.
    private readonly List<JobId> _earlier = [];
    private readonly HashSet<int> _referenced = []; // The indexes of the command's jobs that later jobs depend on.

    public NewJobKeys Keys { get; } = new(state, states.Lines, current);

    /// <summary>
    /// The slot of the most recently enqueued job or, if its unique key was already taken, of the existing job with that key.
    /// </summary>
    public long LastSlot { get; private set; }

    /// <summary>Whether the most recently enqueued job was a duplicate that replaced nothing.</summary>
    public bool WasLastDropped { get; private set; }

    /// <summary>The ids that <see cref="Add"/> and <see cref="Skip"/> have recorded since <see cref="EndList"/>.</summary>
    public List<JobId> Earlier => _earlier;

    /// <summary>Applies an enqueue command.</summary>
    /// <param name="body">An encoded <see cref="EnqueueCommand"/>.</param>
    /// <param name="occurrence">The run of a schedule that enqueues the job, if any.</param>
    public ResultCode Apply(ReadOnlySpan<byte> body, Occurrence? occurrence = null)
    {
        if (!EnqueueCommand.TryRead(body, out EnqueueCommand command))
            return ResultCode.InvalidCommand;
        var batch = DeduplicatedBatch.Of(_state, ref command);
        if (batch is { IsAllRepeated: true })
            return batch.Finish(queue: null);
        if (command.HasDependencies && IsAnyForbidden(command))
            return ResultCode.Forbidden;
        QueueState? queue = _queues.Find(command.Queue);
        bool requiresQueue = command.RequiresQueue && _state.Gates.HasPermanentQueues;
        if (queue is null && (requiresQueue || _queues.Count >= _state.Settings.MaxQueues))
            return requiresQueue ? ResultCode.QueueNotFound : ResultCode.TooManyQueues;
        Keys.BeginList();
        command.HasNewWork |= !_state.Admission.AreParentsLeased;
        if (command.HasNewWork ? _state.IsFull : _state.Size.IsOverfull)
            return ResultCode.StateFull;
        if (command.HasReject && HasUniqueConflict(queue, command))
            return ResultCode.UniqueConflict;
        if (queue is not null && command.HasNewWork && CheckCapacity(queue, command) is not ResultCode.Ok and var full)
            return full;
        if (command.HasDependencies && IsAnyMissing(command))
            return ResultCode.JobNotFound;
        if (command.HasReplacement && occurrence is null && HasReplacementConflict(command))
            return ResultCode.UniqueConflict;
        if (CheckQuotas(queue, command, batch?.NewBytes ?? 0) is not ResultCode.Ok and var exceeded)
            return exceeded;

        queue ??= _queues.Create(command.Queue);
        queue.Record.IsPermanent |= requiresQueue;
        _queues.MarkDirty(queue);
        if (_entry.NeedsResult && !command.Single && batch is null)
            new MessagePackWriter(_entry.Reply).WriteRowsStart(command.Count);
        if (command.HasDependencies)
            PrepareDependencies(command);
        ulong owner = occurrence is null ? _state.Caller.Owner : 0;
        for (var jobs = command.ReadJobs(); jobs.MoveNext(); )
        {
            if (occurrence is { } run && _state.Gates.AlignsScheduleWindows)
                jobs.Current.UniqueWindowMs = run.RemainingWindowMs(jobs.Current.UniqueWindowMs, _entry.Now);
            Enqueue(
                queue,
                ref jobs.Current,
                occurrence?.Schedule,
                occurrence?.TimeMs ?? 0,
                owner,
                out bool isNew,
                out bool? replaced
            );
            if (_entry.NeedsResult || batch is not null)
                WriteResult(command.Single, batch, jobs.Index, isNew, replaced);
            if (command.HasDependencies)
                _earlier.Add(new JobId(_jobs.Load(LastSlot).Sequence, _state.Shard, LastSlot));
        }

        EndList();
        return batch?.Finish(queue) ?? ResultCode.Ok;
    }

    /// <summary>
    /// Enqueues the next job of a list without checking whether the queue or shard is full. Returns the new job's id or, if its
    /// unique key is already taken, the id of the existing job with that key. Call <see cref="EndList"/> after the last job.
    /// </summary>
    public JobId Add(QueueState queue, scoped ref JobSpec spec, ulong owner)
    {
        Enqueue(queue, ref spec, schedule: null, scheduledForMs: 0, owner, out _, out _);
        _earlier.Add(new JobId(_jobs.Load(LastSlot).Sequence, _state.Shard, LastSlot));
        return _earlier[^1];
    }

    /// <summary>Passes over the next job of a list, which belongs to another shard.</summary>
    public void Skip() => _earlier.Add(default);

    /// <summary>Notes which jobs of a list a <see cref="DependencyList"/> refers to, before any of them is enqueued.</summary>
    public void NoteReferences(ReadOnlySpan<byte> dependsOn)
    {
        for (var each = new DependencyList(dependsOn); each.MoveNext(); )
        {
            if (each.Current.Slot == 0)
                _referenced.Add(each.Current.EarlierJob);
        }
    }

    public void EndList()
    {
        _earlier.Clear();
        _referenced.Clear();
    }

    private void Enqueue(
        QueueState queue,
        scoped ref JobSpec spec,
        byte[]? schedule,
        long scheduledForMs,
        ulong owner,
        out bool isNew,
        out bool? replaced
    )
    {
        queue.Settings.Defaults.ApplyTo(ref spec, _content);
        JobKey key = Keys.Of(queue, spec);
        long holder = key.IsEmpty || spec.IsCancelled ? 0 : Keys.FindHolder(queue, spec);
        if (holder != 0 && _revisions.IsOutdated(holder, spec))
        {
            _revisions.Supersede(queue, holder);
            holder = 0;
        }

        if (holder != 0 && Keys.Succeeds(spec, holder))
        {
            states.Lines.TakeKeyFrom(holder);
            holder = 0;
        }

        isNew = holder == 0;
        replaced = null;
        if (!isNew && spec.OnConflict == ConflictChoice.Replace)
            replaced = _replacements.TryReplace(queue, holder, spec, _earlier, schedule, scheduledForMs, owner);
        // It is too late for a rejection, but the replacement of a waiting job must not be dropped.
        if (replaced == false && _jobs.Load(holder).WaitsToRun)
        {
            (isNew, replaced, spec.IsDead, spec.IsConflicting) = (true, null, true, true);
            bool hasMessages = _revisions.ProtectsMessages(_jobs.Load(holder), spec);
            spec.Error = hasMessages ? Replacements.MessagesError : Replacements.ConflictError;
        }

        Keys.ReportMissingFields(queue, spec, isDuplicate: !isNew);
        WasLastDropped = !isNew && replaced != true;
        LastSlot = isNew ? Create(queue, spec, key.Text, schedule, scheduledForMs, owner) : holder;
        _entry.MixOutcome((ulong)LastSlot);
    }

    /// <summary>Writes the enqueue result for the job in <see cref="LastSlot"/>, or passes it to the batch.</summary>
    private void WriteResult(bool single, DeduplicatedBatch? batch, int index, bool isNew, bool? replaced)
    {
        var writer = new MessagePackWriter(_entry.Reply);
        JobRecord job = _jobs.Load(LastSlot);
        var row = new EnqueueRow(job.Sequence, LastSlot, job.State, isNew, !isNew, replaced);
        if (batch is not null)
            batch.SetResult(index, row);
        else if (!single)
            row.Write(writer);
        else
        {
            writer.WriteRecordHeader(SingleEnqueueView.RequiredFields);
            row.WriteOutcome(writer);
            views.WriteJob(writer, LastSlot, job, JobParts.Run, JobLimits.MaxInlineBytes);
        }
    }

    /// <summary>
    /// Returns whether any job with <c>onConflict: reject</c> has a unique key that is already held, by an existing job or an
    /// earlier one in the batch. If so, writes the conflicts as the command's result.
    /// </summary>
    private bool HasUniqueConflict(QueueState? queue, scoped in EnqueueCommand command)
    {
        var writer = new MessagePackWriter(_entry.Reply);
        for (int pass = 0, rejections = 0; pass < 2; pass++)
        {
            if (pass == 1)
            {
                if (rejections == 0)
                    return false;
                if (_entry.NeedsResult)
                    writer.WriteRowsStart(rejections);
            }

            HashSet<byte[]>? earlier = command.Count > 1 ? new(new NameComparer()) : null;
            for (var jobs = command.ReadJobs(); jobs.MoveNext(); )
            {
                JobKey key = Keys.Of(queue, jobs.Current);
                bool isRepeated = !key.IsEmpty && earlier?.Add(key.Text.ToArray()) == false;
                if (jobs.Current.OnConflict != ConflictChoice.Reject || jobs.Current.UniqueKey.IsEmpty)
                    continue;
                long holder = queue is null ? 0 : current.FindHolder(queue, key);
                if (holder == 0 && !isRepeated)
                    continue;
                if (pass == 0)
                    rejections++;
                else if (_entry.NeedsResult)
                    WriteRejection(writer, jobs.Index, holder, ResultCode.UniqueConflict);
            }
        }

        return true;
    }

    /// <summary>
    /// Returns whether any job in the command depends on a job that does not exist. If so, writes the missing dependencies as the
    /// command's result.
    /// </summary>
    private bool IsAnyMissing(scoped in EnqueueCommand command)
    {
        var rows = new List<(int Index, Dependency Missing)>();
        for (var jobs = command.ReadJobs(); jobs.MoveNext(); )
        {
            if (jobs.Current.DependsOn.IsEmpty)
                continue;
            // A duplicate creates no job, so its dependencies do not matter.
            if (
                jobs.Current.OnConflict != ConflictChoice.Replace
                && Keys.FindHolder(_queues.Find(command.Queue), jobs.Current) != 0
            )
                continue;
            if (dependents.IsAnyMissing(jobs.Current.DependsOn, jobs.Index, out Dependency missing))
                rows.Add((jobs.Index, missing));
        }

        if (rows.Count == 0)
            return false;
        if (!_entry.NeedsResult)
            return true;
        var writer = new MessagePackWriter(_entry.Reply);
        writer.WriteRowsStart(rows.Count);
        foreach ((int index, Dependency missing) in rows)
        {
            writer.WriteRecordHeader(RejectionRow.RequiredFields);
            writer.WriteInt64(index);
            writer.WriteInt64((byte)ResultCode.JobNotFound);
            writer.WriteUInt64(missing.Sequence);
            writer.WriteInt64(missing.Slot);
        }

        return true;
    }

    /// <summary>
    /// Returns whether any job cannot replace the waiting holder of its key. If so, writes the conflicts as the command's result.
    /// </summary>
    private bool HasReplacementConflict(scoped in EnqueueCommand command)
    {
        bool checksMessages = _state.Gates.ProtectsMessagesFromReplacement && !_state.Mailboxes.IsEmpty;
        if (!command.HasRejectableReplacement && !checksMessages)
            return false;
        var check = new ReplacementCheck(_state, Keys, dependents);
        var rows = new List<(int Index, long Holder, ResultCode Code)>();
        for (var jobs = command.ReadJobs(); jobs.MoveNext(); )
        {
            if (command.HasRejectableReplacement && !check.TryAdd(command.Queue, jobs.Current, freed: 0, out long holder))
                rows.Add((jobs.Index, holder, ResultCode.UniqueConflict));
            else if (
                checksMessages && FindHolderWithMessages(_queues.Find(command.Queue), jobs.Current) is not 0 and long recipient
            )
                rows.Add((jobs.Index, recipient, ResultCode.HasMessages));
        }

        if (rows.Count > 0 && _entry.NeedsResult)
        {
            var writer = new MessagePackWriter(_entry.Reply);
            writer.WriteRowsStart(rows.Count);
            foreach ((int index, long holder, ResultCode code) in rows)
                WriteRejection(writer, index, holder, code);
        }

        return rows.Count > 0;
    }

    /// <summary>Returns the slot of the waiting job whose messages keep this job from replacing it, or 0.</summary>
    private long FindHolderWithMessages(QueueState? queue, scoped JobSpec spec)
    {
        if (queue is null || spec.OnConflict != ConflictChoice.Replace)
            return 0;
        long holder = Keys.FindHolder(queue, spec);
        queue.Settings.Defaults.ApplyTo(ref spec, _content);
        return holder != 0 && _jobs.Load(holder) is { WaitsToRun: true } job && _revisions.ProtectsMessages(job, spec)
            ? holder
            : 0;
    }

    private bool IsAnyForbidden(scoped in EnqueueCommand command)
    {
        if (!_state.Caller.IsRestricted)
            return false;
        for (var jobs = command.ReadJobs(); jobs.MoveNext(); )
        {
            if (_state.Caller.IsAnyForbidden(jobs.Current.DependsOn))
                return true;
        }

        return false;
    }

    /// <summary>
    /// Subscribes to the dependencies in other shards, and finds the jobs that later jobs of the command depend on.
    /// </summary>
    private void PrepareDependencies(scoped in EnqueueCommand command)
    {
        for (var jobs = command.ReadJobs(); jobs.MoveNext(); )
        {
            dependents.Subscriptions.Want(jobs.Current.DependsOn);
            NoteReferences(jobs.Current.DependsOn);
        }

        dependents.Subscriptions.Begin(holdsJobs: static _ => true);
    }

    private void WriteRejection(in MessagePackWriter writer, int index, long holder, ResultCode code)
    {
        writer.WriteRecordHeader(RejectionRow.RequiredFields);
        writer.WriteInt64(index);
        writer.WriteInt64((byte)code);
        if (holder == 0)
        {
            writer.WriteNil();
            writer.WriteNil();
            return;
        }

        writer.WriteUInt64(_jobs.Load(holder).Sequence);
        writer.WriteInt64(holder);
    }

    /// <summary>
    /// Creates the copy of a dead-lettered or moved job in its target queue, and returns the copy's storage slot. Reads show the
    /// original's unique key on the copy, but the copy never makes another job a duplicate, even after a retry.
    /// </summary>
    public long CreateCopy(QueueState queue, scoped JobSpec spec)
    {
        (spec.UniqueUntil, spec.UniqueWindowMs) = (UniqueUntil.Window, 0);
        return Create(queue, spec, spec.UniqueKey, schedule: null, scheduledForMs: 0, owner: 0);
    }

    private long Create(
        QueueState queue,
        scoped in JobSpec spec,
        ReadOnlySpan<byte> key,
        byte[]? schedule,
        long scheduledForMs,
        ulong owner
    )
    {
        long runAt = Math.Min(_entry.DueTime(spec.DelayMs, spec.RunAtMs), (_entry.Now + spec.UniqueMaxDelayMs) ?? long.MaxValue);
        int district = _state.DistrictOf(runAt);
        long slot = _jobs.Allocate(_state.Root.SlotTag, district, isPacked: runAt > _entry.Now);
        var job = new JobRecord
        {
            Sequence = ++_state.Root.LastSequence,
            Queue = queue.Page.Value,
            Priority = (byte)(spec.Priority ?? 0),
            Flags = spec.IsCancelled ? JobFlags.CancelRequested : JobFlags.None,
            Version = 1,
            MaxAttempts = (uint)(spec.MaxAttempts ?? _state.Settings.DefaultMaxAttempts),
            CreatedAt = _entry.Now,
            RunAt = runAt,
            ProducerSettings = spec.ProducerSettings,
        };
        var id = new JobId(job.Sequence, _state.Shard, slot);
        _state.Ages.Add(slot, job);
        _state.Bytes.Add(job, QueueBytes.PerJob);
        _jobs.SetPayload(ref job, spec.PayloadKind, spec.Payload, district);
        RareFields rare = RareFields.Of(spec, key) with
        {
            Schedule = schedule is null ? spec.Schedule : schedule,
            ScheduledForMs = schedule is null ? spec.ScheduledForMs : scheduledForMs,
            FiredAtSequence = job.Sequence,
            Owner = owner,
            Parent = spec.Parent,
            IsExternal = spec.IsExternal,
        };
        if (rare.Parent is { } parent)
            _state.Successors.Add(parent, id);
        job.IsLimited = !spec.Limits.IsEmpty;
        JobState? end = spec.InitialEnd;
        if (!spec.DependsOn.IsEmpty)
        {
            bool runsAfterFailure = new DependencyList(spec.DependsOn).RunsAfterFailure;
            List<JobId> dependencies = dependents.Resolve(spec.DependsOn, _earlier);
            List<long> records = dependents.Link(slot, job, dependencies, runsAfterFailure, out JobState? failure);
            end ??= failure;
            rare.DependsOn = default(StoredDependencies).Append(records, runsAfterFailure);
        }

        states.Groups.Assign(queue, spec, ref job, ref rare);
        if (schedule is not null)
            job.Set(JobFlags.FromSchedule);
        if (!key.IsEmpty)
            Keys.Take(slot, ref job, spec, ref rare);
        _jobs.SetRare(ref job, rare, district);
        states.ArmExpiry(slot, ref job, rare.ExpireAfterMs);
        queue.Record.EnqueuedTotal++;
        _state.Recent.Now.Enqueued++;
        _entry.StatisticsFor(queue)?.TallyOf(queue.Name).Add(Measure.Enqueued);
        if (!spec.ResumeState.IsEmpty)
            _resumeStates.Replace(ref job, spec.ResumeState, district);
        if (rare.IsExternal || end is not null || (!spec.DependsOn.IsEmpty && HasUnmetDependencies(job)))
            states.Await(queue, slot, ref job, rare.IsExternal);
        else
            states.Wait(queue, slot, ref job, retry: false);
        _entry.Output.Created?.Add(id);
        if (end is { } state)
            FinishNew(queue, id, ref job, spec, state, district);
        return slot;
    }

    /// <summary>Finishes a job that is created as dead or cancelled, or whose dependency has already failed.</summary>
    private void FinishNew(QueueState queue, in JobId id, ref JobRecord job, scoped in JobSpec spec, JobState state, int district)
    {
        if (!spec.Error.IsEmpty)
        {
            _jobs.Run.Load(job.Run);
            _jobs.Run.RecordWithoutLease(AttemptOutcome.Failed, spec.Error, _entry.Now);
            _jobs.SaveRun(ref job, district);
        }

        // If a later job in this command depends on this one, keep it out of the dead-letter queue, so that the dependency can
        // still be resolved.
        if (_referenced.Contains(_earlier.Count))
            dependents.Hold(id);
        JobReason reason = spec.InitialEnd is null ? JobReason.Dependency : JobReason.None;
        lifecycle.Finish(queue, id.Slot, ref job, state, reason, runLoaded: false);
    }

    private bool HasUnmetDependencies(in JobRecord job) =>
        _state.Dependencies.Unmet.Worst(job.Sequence, out _) != UnmetDependency.None;

    /// <summary>
    /// Returns how many jobs the queue must have room for before this enqueue can proceed (<c>onFull: wait</c>). Returns 0 if the
    /// enqueue should not wait, because it creates no jobs, the queue does not allow waiting, or the queue can never hold that
    /// many. This method does not modify the state, so a unique key that has just expired may still count as taken.
    /// </summary>
    public int RequiredCapacity(scoped EnqueueCommand command)
    {
        if (_queues.Find(command.Queue) is not { Settings.WaitsWhenFull: true } queue)
            return 0;
        Keys.BeginList();
        _ = DeduplicatedBatch.Of(_state, ref command);
        int created = CountNew(queue, command, isReadOnly: true);
        return created <= queue.Settings.MaxJobs ? created : 0;
    }

    private ResultCode CheckCapacity(QueueState queue, scoped in EnqueueCommand command)
    {
        if (queue.Settings.MaxJobs is not { } maxJobs || queue.Unfinished + command.Count <= maxJobs)
            return ResultCode.Ok;
        int created = CountNew(queue, command, isReadOnly: false);
        if (created == 0 || queue.Unfinished + created <= maxJobs)
            return ResultCode.Ok;
        return created > maxJobs ? ResultCode.BatchTooLarge : ResultCode.QueueFull;
    }

    /// <summary>Counts the jobs that the command would create, which excludes those whose unique key is already held.</summary>
    private int CountNew(QueueState queue, scoped in EnqueueCommand command, bool isReadOnly)
    {
        int created = 0;
        for (var jobs = command.ReadJobs(); jobs.MoveNext(); )
        {
            JobKey key = Keys.Of(queue, jobs.Current);
            long holder = isReadOnly && !key.IsEmpty ? _keys.Find(queue.Page.Value, key) : Keys.FindHolder(queue, jobs.Current);
            if (holder == 0 || Keys.Succeeds(jobs.Current, holder))
                created++;
        }

        return created;
    }

    public void TrimBuffers()
    {
        _content.Clear(ApplyOutput.MaxRetainedBytes);
        Keys.TrimBuffers();
    }

    public void Dispose()
    {
        _content.Dispose();
        Keys.Dispose();
    }
}
