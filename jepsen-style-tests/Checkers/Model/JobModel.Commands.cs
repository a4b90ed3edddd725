using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>The reference model's commands that need no lease token: enqueue, lease, cancel and queue settings.</summary>
public sealed partial class JobModel
{
    public string Enqueue(
        string name,
        bool single,
        IReadOnlyList<PlainJob> specs,
        (Int128 Key, Int128 Body)? key,
        bool requiresQueue = false
    )
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string response))
            return response;
        if (specs.Any(HasForbiddenDependency))
            return Forbidden();
        requiresQueue &= Gates.HasPermanentQueues;
        if (requiresQueue && Queue(name) is null)
            return Head(ResultCode.QueueNotFound);
        (ResultCode code, List<string> rows) = Deduplication.Enqueue(name, specs, fresh => EnqueueAll(name, single, fresh));
        Queue(name)?.IsPermanent |= requiresQueue && code == ResultCode.Ok;
        return code == ResultCode.Ok ? Accept(key, Rows(rows)) : Head(code) + Rows(rows);
    }

    private (ResultCode Code, List<string> Rows) EnqueueAll(string name, bool single, IReadOnlyList<PlainJob> specs)
    {
        ModelQueue? queue = Queue(name);
        if (queue is null && _queues.Count >= Settings.MaxQueues)
            return (ResultCode.TooManyQueues, []);
        bool isNewWork =
            RemoteUsage?.AreParentsLeased != true || !specs.All(spec => spec is { IsExternal: true, Parent: not null });
        if (StateIsFull)
            return (ResultCode.StateFull, []);
        List<string> conflicts = UniqueConflicts(queue, specs);
        if (conflicts.Count > 0)
            return (ResultCode.UniqueConflict, conflicts);
        if (queue is not null && isNewWork && CheckCapacity(queue, specs) is not ResultCode.Ok and var full)
            return (full, []);
        List<string> missing = Missing(queue, specs);
        if (missing.Count > 0)
            return (ResultCode.JobNotFound, missing);
        conflicts = _firing is null ? ReplacementConflicts(name, specs) : [];
        if (conflicts.Count > 0)
            return (ResultCode.UniqueConflict, conflicts);
        if (ExceededQuota([name]) is var (exceeded, _))
            return (exceeded, []);
        queue ??= AddQueue(name);
        BeginList(specs.SelectMany(spec => spec.DependsOn));
        Subscribe(specs.SelectMany(spec => spec.DependsOn));
        var rows = new List<string>();
        foreach (PlainJob spec in specs)
        {
            (ModelJob job, bool created, bool? replaced) = EnqueueOne(queue, spec, _firing is null ? _caller?.Owner ?? 0 : 0);
            string row = ResultText.Enqueued(job.Sequence, job.State, created, replaced);
            Last.Enqueued.Add((job, created, replaced));
            if (!single)
                Last.States.Add(job.State);
            rows.Add(single ? $"{row} {job.SnapshotForResponse(withPayload: false)}" : row);
            _earlier.Add(job);
        }

        EndList();
        TrimAfterFinish(); // a new job may have died immediately
        return (ResultCode.Ok, rows);
    }

    private (ModelJob Job, bool Created, bool? Replaced) EnqueueOne(ModelQueue queue, PlainJob spec, ulong owner)
    {
        ModelKey? unique = KeyOf(queue, spec);
        ModelJob? holder = unique is null || spec.StoredAs is not null ? null : Holder(queue, unique);
        if (holder is not null && TrySupersede(holder, spec))
            holder = null;
        if (holder is not null && Lines.Succeeds(spec, holder))
        {
            Coverage.Add($"successors of a {(holder.WaitsToRun ? "waiting" : "leased")} holder");
            holder.HoldsKey = false;
            holder = null;
        }

        bool? replaced =
            holder is not null && spec.OnConflict == ConflictChoice.Replace ? !spec.IsDead && Replace(holder, spec, owner) : null;
        if (replaced == false && holder!.WaitsToRun)
        {
            string error = ProtectsMessages(holder, spec) ? ModelReplacements.MessagesError : ModelReplacements.Error;
            return EnqueueOne(queue, spec.StoreAs(JobState.Dead) with { Error = error }, owner);
        }

        ModelJob job = holder ?? Create(queue, spec, unique?.Text, owner);
        Enqueued?.Invoke(spec, job, holder is null || replaced == true);
        return (job, holder is null, replaced);
    }

    public string Lease(
        string[] names,
        int max,
        long? leaseMs,
        string worker,
        long pullAhead,
        (Int128 Key, Int128 Body)? key,
        int prefetch = 0,
        string[]? orderedBatchTypes = null,
        int orderedBatchSize = 0
    )
    {
        Last = new ModelEffect();
        if (key is { } replay && FindKey(replay.Key) is { Leases: not null } first && first.Body == replay.Body)
        {
            Last.Replayed = true;
            ActiveLeases(first).ForEach(job => job.ReplayedFence = job.Fence);
            return ResultText.Head(ResultCode.Ok, true, first.Index) + Rows([.. ActiveLeases(first).Select(GrantText)]);
        }

        if (TryRespondFromKey(key, out string response))
            return response;
        if (key is not null && WasGranted)
            return Head(ResultCode.DuplicateRequest);
        var request = new ModelLease(max, prefetch, leaseMs, worker)
        {
            OrderedTypes = Gates.HasOrderedBatches ? orderedBatchTypes ?? [] : [],
            BatchSize = Gates.HasOrderedBatchSize ? orderedBatchSize : 0,
        };
        List<ModelJob> granted = request.Granted;
        int overdueBudget = MaxTimersPerEntry;
        _claimBudget = Math.Max(max, 32);
        foreach (string name in names)
        {
            if (request.HasRoom && Queue(name) is { } queue)
                GrantReady(queue, request, ref overdueBudget);
        }

        if (request.BatchSize == 0)
            GrantSuccessors(request);
        bool nothingDue = granted.Count == 0;
        foreach (string name in names)
        {
            if (nothingDue && pullAhead > 0 && request.HasRoom && Queue(name) is { } queue)
                GrantAhead(queue, request, Now + pullAhead, ref overdueBudget);
        }

        if (granted.Count == 0)
            return Head(ResultCode.Empty);
        if (key is { } given)
            StoreKey(given.Key, given.Body, "", granted);
        return Head(ResultCode.Ok) + Rows([.. granted.Select(GrantText)]);
    }

    /// <summary>Grants ready jobs from one queue.</summary>
    /// <param name="overdueBudget">
    /// How many more overdue timers this lease request may fire itself, when more timers are due than the log entry could fire.
    /// </param>
    private void GrantReady(ModelQueue queue, ModelLease request, ref int overdueBudget)
    {
        if (HasTimerBacklog)
            Backlog.Leases++;
        for (bool behind = HasTimerBacklog; behind && overdueBudget > 0 && queue.FirstDue(Now) is { } due; overdueBudget--)
            FireTimer(_jobs[due], BecomesDueAt);
        if (LeasesLeft(queue) > 0)
            Reservations.Nominate(queue);
        for (ModelJob? last = null; request.HasRoom && LeasesLeft(queue) > 0 && NextReady(queue) is { } job; last = job)
        {
            if (Limits.Outranks(last, job))
            {
                Reservations.Nominate(queue);
                continue;
            }

            if (IsExpiredOrClaimed(job, ref overdueBudget, out bool mayContinue))
            {
                if (!mayContinue)
                    return;
                continue;
            }

            if (!request.TryAdd(job))
                continue;
            if (request.Granted.Count > request.MaxJobs)
                Coverage.AddPrefetch(job);
            Grant(job, request.LeaseMs, request.Worker);
            if (request.BatchSize > 0)
                GrantSuccessors(request);
        }
    }

    private void GrantAhead(ModelQueue queue, ModelLease request, long until, ref int overdueBudget)
    {
        // A request does not return to a job that it has skipped, even if it then ends the job that blocked that one.
        (List<string?> skipped, (long, ulong) after) = ([], default);
        while (request.HasRoom && LeasesLeft(queue) > 0 && JobsAhead(queue, until, skipped, after).FirstOrDefault() is { } job)
        {
            after = skipped.Count > 0 ? (job.RunAt, job.Sequence) : default;
            if (IsExpiredOrClaimed(job, ref overdueBudget, out bool mayContinue))
            {
                if (!mayContinue)
                    return;
                continue;
            }

            if (request.TryAdd(job))
                Grant(job, request.LeaseMs, request.Worker);
        }
    }

    /// <summary>
    /// Returns whether the job must not be leased because it has expired or a purge or bulk cancel has selected it. If the
    /// lease request has budget left for such a job (<paramref name="overdueBudget"/> for expired ones), the expiry or operation
    /// is applied now. Otherwise <paramref name="mayContinue"/> is false, and the request must stop searching this queue.
    /// </summary>
    private bool IsExpiredOrClaimed(ModelJob job, ref int overdueBudget, out bool mayContinue)
    {
        mayContinue = true;
        bool isClaimed = IsClaimed(job);
        if (!isClaimed && !(job.DiesAt <= Now))
            return false;
        ref int budget = ref isClaimed ? ref _claimBudget : ref overdueBudget;
        mayContinue = budget > 0;
        if (!mayContinue)
            return true;
        budget--;
        if (isClaimed)
            SettleClaims(job);
        else
            FireTimer(job, Dies);
        return true;
    }

    public string Cancel(ulong sequence, long? ifVersion, (Int128 Key, Int128 Body)? key = null, bool force = false)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        if (IsForbidden(sequence))
            return Forbidden();
        ModelJob? job = Touch(sequence);
        if (job is null)
            return Head(ResultCode.JobNotFound);
        if (ifVersion is { } version && version != job.Version)
            return Head(ResultCode.VersionMismatch);
        if (job is { State: JobState.Succeeded or JobState.Dead, HoldsGroup: false })
            return Head(ResultCode.WrongState);
        if (force && job.State == JobState.Leased)
            ForceCancel(job);
        else
            TryCancel(job);
        string answer = Accept(key, Rows([job.SnapshotForResponse(withPayload: true).ToString()]), isRepeatable: true);
        TrimAfterFinish();
        return answer;
    }

    /// <summary>Updates a queue's settings: a PUT if <paramref name="replaceAll"/> is set, otherwise a PATCH.</summary>
    public string PutQueue(string name, bool replaceAll, ModelMap patch, (Int128 Key, Int128 Body)? key = null)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string response, finishes: true))
            return response;
        bool created = Queue(name) is null;
        if (created && _queues.Count >= Settings.MaxQueues)
            return Head(ResultCode.TooManyQueues);
        if (patch["onDead"] is not null && !Gates.HoldsGroupsAtDeadJobs)
            return Head(ResultCode.InvalidCommand);
        if (AddsForbiddenLimit(Queue(name), patch))
            return Forbidden();
        string? target = patch["deadLetterQueue"] as string;
        bool createsTarget = target is not null && target != name && IsOwn(target) && Queue(target) is null;
        if (createsTarget && _queues.Count + (created ? 2 : 1) > Settings.MaxQueues)
            return Head(ResultCode.TooManyQueues);
        if (ExceededQuota(createsTarget ? [name, target!] : [name]) is var (exceeded, _))
            return Head(exceeded);
        ModelQueue queue = Queue(name) ?? AddQueue(name);
        if (createsTarget)
            AddQueue(target!);
        long previousConcurrency = queue.Settings.GroupConcurrency;
        IReadOnlyList<string> limits = queue.Settings.DefaultLimits;
        string? previousTarget = queue.Settings.DeadLetterQueue;
        ChangeSettings(queue.Settings, replaceAll, patch);
        ChangeDeadLetterQueue(queue, previousTarget);
        queue.FormerGroupConcurrency.Add((previousConcurrency, Now));
        Reservations.ChangeLimits(queue, limits);
        ChangeRate(queue);
        ScheduleAdmission(queue, previousConcurrency);
        TrimLater(queue);
        Configured?.Invoke(queue);
        return Accept(key, Rows([$"{created} {TextOf(queue)}"]));
    }

    private void Grant(ModelJob job, long? leaseMs, string worker)
    {
        Granting?.Invoke(job);
        Groups.MembersAfter(job).ToList().ForEach(InvalidateExpiredToken);
        Limits.Start(job);
        Reservations.RecordOvertaking(job);
        RemoveFromLists(job, usesTurn: true);
        job.BorrowsGroupSlot = job is { Group: not null, HasGroupSlot: false };
        if (job.BorrowsGroupSlot)
            ModelGroups.TakeSlot(job);
        job.State = JobState.Leased;
        job.LeaseTurn = ++_leaseTurn;
        job.DiesAtIfReleased = job.HasBegun ? null : job.DiesAt;
        job.DiesAt = null;
        job.AllowsLateAck = false;
        job.Mailbox.Awaited = null;
        job.StartedThisRun = true;
        job.Attempt++;
        job.HasKeptSlotForWait = job.HasYieldedSlot = false;
        job.Version++;
        job.Fence = ++_fence;
        job.EndedBy = null;
        job.Worker = worker;
        job.Progress = null;
        (job.ResumeSequence, job.Writes) = (0, new(Gates.PatchesAcrossLeases ? job.ResumeState : null));
        job.StartedAt = Now;
        job.LeaseEnd = Math.Min(
            Now + (leaseMs ?? job.Queue.Settings.Default("leaseMs") ?? Settings.DefaultLeaseMs),
            job.LatestEnd
        );
        job.HoldsKey &= !job.HoldsKeyUntilLeased;
        job.KeepsPlace = false;
        if (job.Attempts.Count == JobLimits.RetainedAttempts && !ModelAttempts.IsMergeable(job.Attempts[^1]))
            ModelAttempts.Displace(job);
        job.Attempts.Add(
            new ModelAttempt
            {
                Number = job.Attempt,
                Worker = worker,
                StartedAt = Now,
            }
        );
        job.Queue.Starts.Add(Now, job.Queue.Rate?.PerMs);
        job.Queue.Rate?.Take(Now);
        AwaitPermit(job.Queue);
        OnJobChanged(job);
        Coverage.AddLongJob(job, "lease");
        Last.Granted.Add(job);
        Granted?.Invoke(job);
    }

    private string GrantText(ModelJob job) =>
        $"{job.Fence} {job.LeaseEnd} {job.LeaseEnd - Now} {job.Snapshot(withPayload: true)}";

    private ModelJob Create(ModelQueue queue, PlainJob spec, string? unique, ulong owner)
    {
        ModelSettings settings = queue.Settings;
        bool empty = spec is { Key: not null, Until: UniqueUntil.Window, WindowMs: 0 };
        var job = new ModelJob
        {
            Shard = Shard,
            Sequence = ++_sequence,
            Queue = queue,
            Given = spec,
            Spec = spec with
            {
                ExpireAfterMs = spec.ExpireAfterMs ?? settings.Default("expireAfterMs"),
                KeepDeadMs = spec.KeepDeadMs ?? settings.Default("keepDeadMs"),
                Content = settings.Complete(spec.Content),
                TimeoutMs = spec.TimeoutMs ?? settings.Default("timeoutMs"),
                Retry = spec.Retry ?? settings.Retry,
                IsDead = false, // a copy created by a move must not start out dead
                Error = null,
            },
            ResumeState = spec.ResumeState,
            Payload = spec.Payload,
            PayloadKind = spec.PayloadKind,
            ContentType = ContentTypeOf(queue, spec),
            Priority = (int)(spec.Priority ?? settings.Default("priority") ?? 0),
            MaxAttempts = spec.MaxAttempts ?? settings.Default("maxAttempts") ?? Settings.DefaultMaxAttempts,
            Retry = spec.Retry ?? settings.Retry ?? ModelBackOff.BuiltIn,
            KeepMs = spec.KeepMs ?? settings.Default("keepMs"),
            Key = unique,
            Group = spec.Group ?? settings.DefaultText("group"),
            UnorderedGroup = spec.UnorderedGroup,
            Limits = spec.Limits,
            LimitUsage = Limits,
            WindowEnd = spec is { Key: not null, Until: UniqueUntil.Window } ? Now + spec.WindowMs : null,
            CreatedAt = Now,
            CancelRequested = spec.StoredAs == JobState.Cancelled,
            Owner = owner,
            FiredBy = _firing,
            ScheduledFor =
                _firing is not null ? _firedFor
                : spec.Schedule is null ? null
                : spec.ScheduledForMs,
            HoldsKey = unique is not null && !empty && spec.StoredAs is null,
            IsReplacement = Lines.IsVersion(spec),
        };
        _jobs.Add(job.Sequence, job);
        queue.UpdateKeyed(job);
        Coverage.AddNewJob(job);
        queue.Enqueued++;
        JobState? end = spec.IsDead ? JobState.Dead : Depend(job, Resolve(spec.DependsOn), spec.RunsAfterFailure);
        job.RunAt = job.Debounce(RunAt(spec.DelayMs, spec.RunAtMs, settings.Default("delayMs")), spec.MaxDelayMs, Now);
        if (spec is { StoredAs: null, IsDead: false })
        {
            WaitUntil(job, job.RunAt, retry: false);
            job.DiesAt = job.RunAt + job.Spec.ExpireAfterMs;
            OnJobChanged(job);
        }

        if (spec.Error is { } error)
            ModelAttempts.RecordWithoutLease(job, Now, AttemptOutcome.Failed, error);
        if ((spec.StoredAs ?? end) is not { } state)
            return job;
        if (_referenced.Contains(_earlier.Count))
            Hold(DependencyOn(job.Sequence), 0);
        if (spec.StoredAs is not null)
            Coverage.Add($"jobs stored as {state} without their key");
        Finish(job, state, spec.IsDead || spec.StoredAs is not null ? JobReason.None : JobReason.Dependency);
        return job;
    }

    /// <summary>
    /// Creates the new job that replaces a dead-lettered or moved job in its target queue. Reads show the copy's unique key, but
    /// the copy does not hold the key, so it never makes another job a duplicate.
    /// </summary>
    private ModelJob CreateCopy(ModelQueue queue, PlainJob copy) =>
        Create(queue, copy with { Until = UniqueUntil.Window, WindowMs = 0 }, copy.Key, owner: 0);

    private bool Replace(ModelJob holder, PlainJob spec, ulong owner)
    {
        if (holder.State is not (JobState.Scheduled or JobState.Ready or JobState.Blocked))
            return false;
        if ((spec.IsExternal && !holder.IsExternal) || ProtectsMessages(holder, spec))
            return false;
        if (ModelReplacements.AddedBy(spec, Resolve(spec.DependsOn), holder) is not { } added)
            return false;
        Coverage.AddLongJob(holder, "replacement");
        if (holder.DiffersFrom(spec, holder.Queue.TypeOf(spec)))
            StartOver(holder, MessageChoice.None, "a replacement");
        JobState? end = Depend(holder, added, spec.RunsAfterFailure);
        long runAt = RunAt(spec.DelayMs, spec.RunAtMs, holder.Queue.Settings.Default("delayMs"));
        runAt = holder.Debounce(runAt, spec.MaxDelayMs, Now);
        holder.IsReplacement |= Lines.IsVersion(spec) && holder.IsInLine;
        holder.KeepsPlace &= runAt <= Now;
        bool isNewlyBlocked = added.Count > 0 && holder.AwaitsDependencies;
        bool keepsPosition = runAt <= Now && !isNewlyBlocked && (holder.HasGroupSlot || holder.GroupWaitPosition != 0);
        int priority = (int)(spec.Priority ?? holder.Queue.Settings.Default("priority") ?? 0);
        bool staysReady =
            runAt <= Now && holder is { State: JobState.Ready, AwaitsDependencies: false } && holder.Priority == priority;
        if (!staysReady && (!keepsPosition || holder.HasGroupSlot))
            RemoveFromLists(holder);
        if (holder.Attempt == 0 && !keepsPosition && holder.Waits.Count == 0)
            LeaveGroup(holder);
        if (holder.EndedBy == Expiry)
            Coverage.Add("replaced after its lease expired");
        InvalidateExpiredToken(holder);
        holder.Payload = spec.Payload;
        holder.PayloadKind = spec.PayloadKind;
        holder.ContentType = ContentTypeOf(holder.Queue, spec);
        holder.Spec = holder.Spec with { Content = holder.Queue.Settings.Complete(spec.Content) };
        holder.Priority = priority;
        holder.Given = holder.Given with { Priority = spec.Priority };
        holder.FiredBy = _firing;
        holder.Log = owner != 0 && owner != holder.Owner ? ModelLog.Empty : holder.Log;
        holder.Owner = owner;
        holder.Version++;
        holder.ReplacedAt.Add(Index);
        holder.Retrying = false;
        holder.ScheduledFor = _firing is null ? null : _firedFor;
        if (staysReady)
            Coverage.Add("ready jobs that were replaced in place");
        else if (keepsPosition)
            MakeDueInPlace(holder);
        else
            WaitUntil(holder, runAt, retry: false);
        holder.DiesAt = holder.StartedThisRun ? null : runAt + holder.Spec.ExpireAfterMs;
        OnJobChanged(holder);
        if (end is { } state)
            Finish(holder, state, JobReason.Dependency);
        return true;
    }

    /// <summary>
    /// Only binary payloads inherit the queue's default content type, because the type of a JSON payload is implied.
    /// </summary>
    private static string? ContentTypeOf(ModelQueue queue, PlainJob spec) =>
        spec.ContentType ?? (spec.PayloadKind == PayloadKind.Bytes ? queue.Settings.DefaultText("contentType") : null);

    private List<string> UniqueConflicts(ModelQueue? queue, IReadOnlyList<PlainJob> specs)
    {
        var conflicts = new List<string>();
        for (int i = 0; i < specs.Count; i++)
        {
            if (specs[i].Key is not { } key || specs[i].OnConflict != ConflictChoice.Reject)
                continue;
            ModelJob? holder = queue is null ? null : Holder(queue, new(key));
            if (holder is null && !specs.Take(i).Any(earlier => KeyOf(queue, earlier)?.Text == key))
                continue;
            conflicts.Add($"{i} {ResultCode.UniqueConflict} {holder?.Sequence}");
        }

        return conflicts;
    }

    private List<string> ReplacementConflicts(string name, IReadOnlyList<PlainJob> specs)
    {
        var rows = new SortedDictionary<int, string>();
        List<ModelFollowUp?> list = [.. specs.Select(spec => new ModelFollowUp(name, spec))];
        foreach ((int position, ModelJob? holder) in Replacements(freed: null).Conflicts(list, held: []))
            rows.Add(position, $"{position} {ResultCode.UniqueConflict} {holder?.Sequence}");
        foreach ((int position, PlainJob spec) in specs.Index().Where(one => one.Item.OnConflict == ConflictChoice.Replace))
        {
            if (Queue(name) is not { } queue || !Gates.ProtectsMessagesFromReplacement || !Jobs.Any(job => job.Mailbox.IsInUse))
                break;
            if (Holder(queue, new(spec.Key!)) is { WaitsToRun: true } holder && ProtectsMessages(holder, spec))
                rows.TryAdd(position, $"{position} {ResultCode.HasMessages} {holder.Sequence}");
        }

        return [.. rows.Values];
    }

    /// <summary>Returns the oldest job that holds a key and is still current, or null if there is none.</summary>
    internal ModelJob? Holder(ModelQueue queue, ModelKey key)
    {
        while (Oldest() is { } holder)
        {
            SettleClaims(holder);
            if (holder.HoldsKey && HasTimerBacklog)
            {
                Backlog.Keys++;
                Settle(holder);
                if (holder.HoldsKey && holder.WindowEnd <= Now)
                    FireTimer(holder, WindowEnds);
            }

            if (holder == Oldest())
                return holder;
        }

        return null;

        ModelJob? Oldest() => queue.JobsWith(key.Text).FirstOrDefault(job => job.HoldsKey && key.Meets(job.Key, job.Spec.Type));
    }

    private ModelQueue AddQueue(string name)
    {
        var queue = new ModelQueue { Name = name, Number = _everyQueue.Count };
        _everyQueue.Add(queue);
        _queues.Add(name, queue);
        return queue;
    }

    private void EndLease(ModelJob job, string by)
    {
        LeaseEnded?.Invoke(job, by);
        Limits.Release(job.AllLimits);
        if (job.LeasedUnder is { } key && --_keys[key].ActiveLeaseCount == 0)
            _keys.Remove(key);
        job.LeasedUnder = null;
    }

    private string Head(ResultCode code) => ResultText.Head(code, false, Index);

    private static string Rows(IReadOnlyList<string> rows) => string.Concat(rows.Select(row => "\n  " + row));
}
