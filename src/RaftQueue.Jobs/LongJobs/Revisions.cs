namespace RaftQueue.Jobs;

/// <summary>
/// Separates a job that gets a different payload from everything that its handler did for the earlier one. The handler will
/// create its external jobs again, under the same unique keys, so each of them records the revision of the job that created it.
/// </summary>
/// <remarks>A different job can still adopt an open event by using its unique key.</remarks>
internal sealed class Revisions(ShardState state, StateChanges states, JobLifecycle lifecycle, Dependents dependents)
    : JobStorePart(state)
{
    private readonly ResumeStates _resumeStates = new(state);

    /// <summary>Returns whether the job has run or has messages, and has another payload than <paramref name="spec"/>.</summary>
    /// <param name="comparesType">Whether a different type also counts, because it selects another handler.</param>
    public bool MustStartOver(in JobRecord job, scoped in JobSpec spec, bool comparesType)
    {
        if (job.Run.IsNone && !_state.Mailboxes.Exists(job))
            return false;
        ReadOnlySpan<byte> type = JobContent.FindText(_jobs.Rare(job).Content, ContentField.Type);
        return (comparesType && !type.SequenceEqual(JobContent.FindText(spec.Content, ContentField.Type)))
            || job.PayloadKind != spec.PayloadKind
            || job.Payload.Length != spec.Payload.Length
            || !spec.Payload.SequenceEqual(_jobs.ReadBlob(job.Payload));
    }

    /// <summary>Returns whether the job must not be replaced, because its messages concern its present payload.</summary>
    public bool ProtectsMessages(in JobRecord job, scoped in JobSpec spec) =>
        _state.Gates.ProtectsMessagesFromReplacement
        && _state.Mailboxes.HasMessages(job)
        && MustStartOver(job, spec, comparesType: true);

    /// <summary>Clears the state, waits and failures of a job that is not leased. The caller must save it.</summary>
    public void StartOver(QueueState queue, long slot, ref JobRecord job, MessageChoice messages)
    {
        // The job's original dependencies were met before its first lease.
        if (job.AwaitsDependencies && _jobs.HasWaits(job))
        {
            states.Unblock(queue, slot, ref job);
            job = _jobs.Load(slot);
        }

        lifecycle.EndMessageWait(queue, slot, ref job);
        _state.Mailboxes.StartOver(job, messages);
        dependents.DropWaits(slot, ref job);
        _resumeStates.Replace(ref job, default, _jobs.DistrictOf(slot));
        if (job.Fence == 0)
            return;
        // A finished job reports its failures until it is retried.
        if (job.Attempt > 0 && !job.State.IsFinished())
        {
            _jobs.Run.Load(job.Run);
            (_jobs.Run.ForgivenAttempts, _jobs.Run.FailureResets) = (job.Attempt, 0);
            _jobs.SaveRun(ref job, _jobs.DistrictOf(slot));
        }

        RareFields rare = _jobs.Rare(job);
        rare.Revision++;
        _jobs.SetRare(ref job, rare, _jobs.DistrictOf(slot));
    }

    /// <summary>Returns whether the holder of a new event's key is an event for an earlier payload of its parent.</summary>
    public bool IsOutdated(long holder, scoped in JobSpec spec) =>
        spec is { IsExternal: true, ParentRevision: > 0, Parent: { } parent }
        && _jobs.Rare(_jobs.Load(holder)) is { IsExternal: true } held
        && held.Parent == parent
        && held.ParentRevision < spec.ParentRevision;

    /// <summary>Frees the unique key of an outdated event, and cancels the event unless it has finished.</summary>
    public void Supersede(QueueState queue, long holder)
    {
        JobRecord job = _jobs.Load(holder);
        if (job.AwaitsEvent)
            lifecycle.Finish(queue, holder, ref job, JobState.Cancelled, JobReason.External, runLoaded: false);
        if (job.Has(JobFlags.KeyUntilWindow))
            lifecycle.EndWindow(holder);
    }
}
