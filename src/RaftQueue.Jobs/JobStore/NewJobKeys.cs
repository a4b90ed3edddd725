namespace RaftQueue.Jobs;

/// <summary>Determines the unique keys of the jobs in one list, finds their holders, and gives a new job its key.</summary>
internal sealed class NewJobKeys(ShardState state, KeyLines lines, CurrentJobs current) : JobStorePart(state), IDisposable
{
    private readonly DerivedKey _derived = new();

    /// <summary>Must precede the first call of <see cref="Of"/> for the jobs of a list.</summary>
    public void BeginList() => _derived.BeginList();

    /// <summary>
    /// Returns the job's unique key: the explicit one, or else the one that the queue's <c>uniqueBy</c> setting derives from the
    /// payload. It is empty if there is neither. The queue's defaults need not have been applied.
    /// </summary>
    public JobKey Of(QueueState? queue, scoped in JobSpec spec)
    {
        if (!spec.UniqueKey.IsEmpty || queue?.Settings.UniquePointers is not { } pointers)
            return new JobKey(spec.UniqueKey);
        bool comparesType = _state.Gates.DerivesKeysByType;
        byte[] key = _derived.Of(pointers, spec, needsAllFields: comparesType, _entry.Work);
        if (!comparesType)
            return new JobKey(key);
        ReadOnlySpan<byte> type = JobContent.FindText(spec.Content, ContentField.Type);
        return new JobKey(key, type.IsEmpty ? JobContent.FindText(queue.Settings.Defaults.Content, ContentField.Type) : type);
    }

    /// <summary>Returns the slot of the job that holds a job's key, or 0 if it has no key or the key is free.</summary>
    public long FindHolder(QueueState? queue, scoped in JobSpec spec)
    {
        if (queue is null || Of(queue, spec) is not { IsEmpty: false } key)
            return 0;
        long holder = current.FindHolder(queue, key);
        if (IsVersion(spec) && (holder == 0 || !_jobs.Load(holder).IsReplacement))
            lines.AdoptUnlisted(queue, key.Text);
        return holder;
    }

    /// <summary>Returns whether the job becomes the successor of its key's holder. Changes nothing.</summary>
    public bool Succeeds(scoped in JobSpec spec, long holder) =>
        IsVersion(spec)
        && _jobs.Load(holder) is var job
        && KeyLines.MayHaveLine(job)
        && (job.State == JobState.Leased || !lines.RunsLast(job));

    /// <inheritdoc cref="JobSpec.IsVersion"/>
    public bool IsVersion(scoped in JobSpec spec) => spec.IsVersion && _state.Gates.RunsLatestVersionLast;

    /// <summary>Reports a job for which <see cref="Of"/> has not found the fields of its queue's <c>uniqueBy</c>.</summary>
    public void ReportMissingFields(QueueState queue, scoped in JobSpec spec, bool isDuplicate)
    {
        bool isDerived = spec.UniqueKey.IsEmpty && queue.Settings.UniquePointers is not null;
        if (isDerived && (isDuplicate || _state.Gates.DerivesKeysByType) && _derived.LacksFields(spec))
            _entry.Output.MissingUniqueFields.Add((queue.Name, queue.Settings.UniquePointers!));
    }

    /// <summary>Gives a new job the key in its rare fields.</summary>
    public void Take(long slot, ref JobRecord job, scoped in JobSpec spec, scoped ref RareFields rare)
    {
        UniqueUntil until = spec.UniqueKey.IsEmpty ? UniqueUntil.Finished : spec.UniqueUntil;
        if (until == UniqueUntil.Leased)
            job.Set(JobFlags.KeyUntilLeased);
        if (spec.IsCancelled || spec.IsConflicting)
        {
            // Only a retry takes the key. A retry opens no window, so the job then holds such a key until it finishes.
            _keys.Remember(slot, ref job, rare.UniqueKey);
            return;
        }

        if (until == UniqueUntil.Window)
        {
            job.Set(JobFlags.KeyUntilWindow);
            if (spec.UniqueWindowMs == 0)
            {
                _keys.Remember(slot, ref job, rare.UniqueKey);
                return;
            }

            rare.WindowEndMs = _entry.Now + spec.UniqueWindowMs;
            _timers.Insert(TimerKind.UniqueWindow, _entry.Now + spec.UniqueWindowMs, job.Sequence, slot);
        }

        job.IsReplacement = IsVersion(spec);
        _keys.Acquire(slot, ref job, rare.UniqueKey);
    }

    public void TrimBuffers() => _derived.Trim();

    public void Dispose() => _derived.Dispose();
}
