namespace RaftQueue.Jobs;

/// <summary>Gives the job that holds a unique key the work of a newer job with that key.</summary>
internal sealed class Replacements(ShardState state, StateChanges states, JobLifecycle lifecycle, Dependents dependents)
    : JobStorePart(state)
{
    private readonly Revisions _revisions = new(state, states, lifecycle, dependents);

    /// <summary>The error of a replacement that is stored as a dead job, because no rejection could be returned.</summary>
    public static ReadOnlySpan<byte> ConflictError => "unique_conflict: this job cannot replace the job that holds its key"u8;

    public static ReadOnlySpan<byte> MessagesError => "unique_conflict: the job that holds this job's key has messages"u8;

    /// <summary>
    /// Implements <c>onConflict: replace</c>: replaces the payload, content, priority and due time of the job that holds the
    /// unique key with those of the new job. The existing job also gets the new job's dependencies, because the new payload must
    /// not run before them. Returns false if the existing job is leased, has finished, has messages, or cannot accept those
    /// dependencies. The job keeps its position in its group if it is due now and gains no unmet dependency.
    /// </summary>
    public bool TryReplace(
        QueueState queue,
        long slot,
        scoped in JobSpec spec,
        List<JobId> earlier,
        byte[]? schedule,
        long scheduledForMs,
        ulong owner
    )
    {
        JobRecord job = _jobs.Load(slot);
        if (spec.IsDead || job.State is not (JobState.Scheduled or JobState.Ready or JobState.Blocked))
            return false;
        // A worker would receive the payload of the external job, which must never be leased.
        if (spec.IsExternal && !job.AwaitsEvent)
            return false;
        if (_revisions.ProtectsMessages(job, spec))
            return false;
        List<JobId>? added = spec.DependsOn.IsEmpty ? null : dependents.Resolve(spec.DependsOn, earlier);
        bool runsAfterFailure = new DependencyList(spec.DependsOn).RunsAfterFailure;
        if (added is not null && !dependents.CanAdd(job, added, runsAfterFailure))
            return false;
        if (_revisions.MustStartOver(job, spec, comparesType: true))
            _revisions.StartOver(queue, slot, ref job, MessageChoice.None);
        JobState? end = null;
        byte[]? dependsOn = null;
        if (added is { Count: > 0 })
        {
            var stored = new StoredDependencies(_jobs.Rare(job).DependsOn.ToArray());
            dependsOn = stored.Append(dependents.Link(slot, job, added, runsAfterFailure, out end), runsAfterFailure);
        }

        long runAt = DueTime(job, spec);
        bool isBlocked = dependsOn is not null && _state.Dependencies.Unmet.Worst(job.Sequence, out _) != UnmetDependency.None;
        job.IsReplacement |= spec.IsVersion && _state.Gates.RunsLatestVersionLast && KeyLines.MayHaveLine(job);
        bool keepsPosition = runAt <= _entry.Now && !isBlocked;
        bool hasTurn =
            job is { State: JobState.Blocked, IsAwaiting: false } && (job.Previous != Groups.FirstTurn || job.KeepsPlace);
        long? turn = keepsPosition && hasTurn ? job.Previous : null;
        long blockedSinceMs = job.Next;
        // If each replacement sent the job to the back, it would never start while they arrive faster than the queue advances.
        bool staysReady = keepsPosition && job.State == JobState.Ready && job.Priority == (spec.Priority ?? 0);
        if (staysReady)
            _operations.BeforeChange(slot, job);
        else
            states.Leave(queue, slot, ref job);
        job.KeepsPlace &= runAt <= _entry.Now;
        if (job.Attempt == 0 && !keepsPosition && !_jobs.HasWaits(job))
            states.Groups.LeaveGroup(queue, slot, ref job);
        states.DisarmExpiry(slot, ref job);
        if (!staysReady)
            job.RunAt = runAt;
        ReplaceContent(slot, ref job, spec, schedule, scheduledForMs, owner, dependsOn);
        if (!job.Has(JobFlags.Started) && _jobs.Rare(job).ExpireAfterMs is { } expireAfterMs)
            states.ArmExpiryAt(slot, ref job, runAt + expireAfterMs);
        if (staysReady)
            _jobs.Save(slot, job);
        else if (isBlocked)
            states.Await(queue, slot, ref job);
        else if (turn is { } kept)
            states.Groups.WaitForTurn(queue, slot, ref job, kept, blockedSinceMs);
        else
            states.Wait(queue, slot, ref job, retry: false);
        if (end is { } state)
            lifecycle.Finish(queue, slot, ref job, state, JobReason.Dependency, runLoaded: false);
        return true;
    }

    private long DueTime(in JobRecord holder, scoped in JobSpec spec)
    {
        long runAt = _entry.DueTime(spec.DelayMs, spec.RunAtMs);
        if (spec.UniqueMaxDelayMs is not { } maxDelayMs)
            return runAt;
        // Each run begins a new debounce. A release does not, because its job may never have reached a handler.
        long since = holder.CreatedAt;
        _jobs.Run.Load(holder.Run);
        for (int i = 0; i < _jobs.Run.AttemptCount; i++)
        {
            if (_jobs.Run.Attempt(i).Outcome != AttemptOutcome.Released)
                since = _jobs.Run.Attempt(i).EndedAt;
        }

        return Math.Min(runAt, Math.Max(since + maxDelayMs, _entry.Now));
    }

    /// <summary>Gives a job the payload, content, priority and origin of the job that replaces it. Does not save it.</summary>
    /// <param name="dependsOn">The job's new stored dependencies, or null to keep them.</param>
    private void ReplaceContent(
        long slot,
        ref JobRecord job,
        scoped in JobSpec spec,
        byte[]? schedule,
        long scheduledForMs,
        ulong owner,
        byte[]? dependsOn
    )
    {
        job.SetPrioritySource(spec.ProducerSettings);
        int district = _state.DistrictOf(job.RunAt);
        _jobs.SetPayload(ref job, spec.PayloadKind, spec.Payload, district);
        states.CountForSchedule(job, -1);
        RareFields rare = _jobs.Rare(job);
        rare.ContentType = spec.ContentType;
        rare.Content = spec.Content;
        rare.Schedule = schedule;
        rare.ScheduledForMs = scheduledForMs;
        rare.FiredAtSequence = _state.Root.LastSequence;
        if (owner != 0 && owner != rare.Owner)
            new JobLogs(_state).Delete(ref job, district); // the log may quote the former payload
        rare.Owner = owner; // the former owner must not read the new payload
        if (dependsOn is not null)
            rare.DependsOn = dependsOn;
        _jobs.SetRare(ref job, rare, district);
        job.Clear(JobFlags.FromSchedule);
        if (schedule is not null)
            job.Set(JobFlags.FromSchedule);
        states.CountForSchedule(job, 1);
        job.Priority = (byte)(spec.Priority ?? 0);
        JobLifecycle.InvalidateExpiredToken(ref job);
        job.Version++;
    }
}
