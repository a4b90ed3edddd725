namespace RaftQueue.Jobs;

internal sealed partial class Enqueues
{
    /// <summary>The value of <c>freed</c> for jobs that are created regardless of who holds their keys.</summary>
    public const long AllHolders = -1;

    /// <summary>
    /// Estimates by how many bytes a job makes its queue grow. A duplicate adds nothing, and a replacement only what exceeds the
    /// job that it replaces. This does not modify the state, so a unique key that has just expired may still count as taken.
    /// </summary>
    /// <param name="queue">The job's queue, or null if it does not exist in this shard.</param>
    /// <param name="spec">The job.</param>
    /// <param name="freed">The slot of a job whose unique key will be free by then, or 0.</param>
    public long GrowthOf(QueueState? queue, scoped in JobSpec spec, long freed = 0)
    {
        JobKey key = Keys.Of(queue, spec);
        long holder = queue is null || key.IsEmpty ? 0 : _keys.Find(queue.Page.Value, key);
        if (
            holder == 0
            || holder == freed
            || freed == AllHolders
            || _revisions.IsOutdated(holder, spec)
            || Keys.Succeeds(spec, holder)
        )
            return QueueBytes.Estimate(spec, queue) + key.Text.Length;
        JobRecord job = _jobs.Load(holder);
        // The holder may be the job whose lease is ending, and the replacement is then stored as a dead job.
        if (job.State == JobState.Leased && spec.IsRejectableReplacement)
            return QueueBytes.Estimate(spec, queue) + spec.UniqueKey.Length;
        if (spec.OnConflict != ConflictChoice.Replace || job.State == JobState.Leased || job.State.IsFinished())
            return 0;
        return Math.Max(0, QueueBytes.OfContent(spec) - job.Payload.Length - _jobs.Rare(job).Content.Length);
    }

    private ResultCode CheckQuotas(QueueState? queue, scoped in EnqueueCommand command, long keyBytes)
    {
        if (!_state.Admission.AppliesTo(command.Queue))
            return ResultCode.Ok;
        long bytes = keyBytes;
        HashSet<ulong>? keys = null;
        for (var jobs = command.ReadJobs(); jobs.MoveNext(); )
        {
            JobKey key = Keys.Of(queue, jobs.Current);
            bool isRepeated =
                !key.IsEmpty && !(keys ??= []).Add(_keys.HashOf(queue?.Page.Value ?? 0, key.Text) ^ _keys.HashOf(0, key.Type));
            if (!isRepeated || jobs.Current.OnConflict == ConflictChoice.Replace || jobs.Current.ParentRevision > 0)
                bytes += GrowthOf(queue, jobs.Current);
        }

        if (command.HasNewWork)
            return _state.Admission.Check(command.Queue, bytes);
        _state.Admission.Begin();
        return _state.Admission.AddFollowUp(command.Queue, bytes, _state.Admission.IsSpaceShortFor(command.Queue));
    }
}
