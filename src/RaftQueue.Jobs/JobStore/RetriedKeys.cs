namespace RaftQueue.Jobs;

/// <summary>
/// Decides whether its unique key lets a finished job run again. A job needs its key if it holds that until it finishes, or until
/// a first lease that it never had. The versions of a job do not conflict, but run in order (see <see cref="KeyLines"/>).
/// </summary>
internal sealed class RetriedKeys(ShardState state, KeyLines lines, CurrentJobs current) : JobStorePart(state)
{
    /// <summary>Returns a job to its key's line and reloads it. After a success, the caller must retry the job.</summary>
    /// <param name="successor">The later version, if any, which the caller must block once the job is waiting.</param>
    public ResultCode TryRestore(QueueState queue, long slot, ref JobRecord job, out JobId? successor)
    {
        successor = null;
        RareFields rare = _jobs.Rare(job);
        if (rare.UniqueKey.IsEmpty || job.Has(JobFlags.KeyUntilWindow))
            return ResultCode.Ok;
        bool needsKey = !job.Has(JobFlags.KeyUntilLeased) || job.Fence == 0;
        bool hasLine = _state.Gates.RunsLatestVersionLast && !rare.IsExternal;
        JobKey key = KeyOf(queue, rare);
        long holderSlot = needsKey || hasLine ? current.FindHolder(queue, key) : 0;
        // Finding the holder may have finished it, which evicts this job if the queue retains too many finished jobs.
        if (!_jobs.TryLoad(slot, job.Sequence, out job))
            return needsKey && holderSlot != 0 ? ResultCode.UniqueConflict : ResultCode.JobNotFound;
        successor = hasLine ? lines.SuccessorOf(job) : null;
        if (HasStarted(successor))
            return ResultCode.UniqueConflict;
        if (needsKey && holderSlot != 0)
        {
            JobRecord holder = _jobs.Load(holderSlot);
            bool isLater = job.Sequence > holder.Sequence;
            bool isOrdered = (isLater ? job.IsReplacement : holder.IsReplacement) || IsHeldBehind(queue, holder, job);
            if (!hasLine || !KeyLines.MayHaveLine(holder) || !isOrdered)
                return ResultCode.UniqueConflict;
            needsKey = isLater && job.IsReplacement;
            if (needsKey)
                lines.TakeKeyFrom(holderSlot);
        }

        if (needsKey)
            _keys.Acquire(slot, ref job, key.Text);
        else if (hasLine)
            lines.Join(slot, job);
        return ResultCode.Ok;
    }

    /// <summary>An external job is in no line, so a later job with its key is no version of it.</summary>
    public bool HasStartedSuccessor(in JobRecord job) => !_jobs.Rare(job).IsExternal && HasStarted(lines.SuccessorOf(job));

    private bool HasStarted(JobId? job) => job is { } id && _jobs.Load(id.Slot).Has(JobFlags.Started);

    /// <summary>A holder that cannot start before the dead job has been dealt with must not prevent its retry.</summary>
    private bool IsHeldBehind(QueueState queue, in JobRecord holder, in JobRecord dead) =>
        dead.HoldsGroup
        && queue.Settings.GroupConcurrency == 1
        && holder.Has(JobFlags.Grouped)
        && !holder.Has(JobFlags.Started)
        && _state.NumberOf(_jobs.Rare(holder).Group) == _state.NumberOf(_jobs.Rare(dead).Group);

    private JobKey KeyOf(QueueState queue, scoped in RareFields rare) =>
        _state.Gates.DerivesKeysByType && queue.Settings.UniquePointers is not null && DerivedKey.HasForm(rare.UniqueKey)
            ? new JobKey(rare.UniqueKey.ToArray(), JobContent.FindText(rare.Content, ContentField.Type).ToArray())
            : new JobKey(rare.UniqueKey.ToArray());
}
