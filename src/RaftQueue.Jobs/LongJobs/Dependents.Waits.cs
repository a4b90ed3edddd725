namespace RaftQueue.Jobs;

/// <summary>
/// A wait is the set of dependencies that one release adds to its job. The job keeps its earlier dependencies and their results,
/// but they are settled: the handler has already acted on them, so retrying one that failed no longer blocks the job.
/// </summary>
internal sealed partial class Dependents
{
    /// <summary>Links a job to the dependencies of a new wait. The caller must save the job.</summary>
    /// <returns>The state in which the job must end because one of them has already failed, if any.</returns>
    public JobState? BeginWait(long slot, ref JobRecord job, List<JobId> ids, bool runsAfterFailure)
    {
        var stored = new StoredDependencies(_jobs.Rare(job).DependsOn.ToArray());
        _entry.Work.AddSteps(stored.Count - stored.FindFirstUnsettled());
        for (int i = stored.FindFirstUnsettled(); i < stored.Count; i++)
            _dependencies.Unmet.Remove(job.Sequence, stored[i], _dependencies[stored[i]].Number);
        List<long> records = Link(slot, job, ids, runsAfterFailure, out JobState? end);
        Store(slot, ref job, stored.AppendWait(records, runsAfterFailure));
        return end;
    }

    /// <summary>Returns whether a link belongs only to settled dependencies of its job, and therefore has no effect.</summary>
    public bool IsSettled(in JobRecord job, in DependencyLink link, long record)
    {
        // A job that was never leased has no waits, and a leased job's dependencies have succeeded unless it runs after failures.
        if (job.Fence == 0 || !link.RunsAfterFailure || _dependencies[record].HasSucceeded)
            return false;
        var stored = new StoredDependencies(_jobs.Rare(job).DependsOn);
        for (int i = stored.FindFirstUnsettled(); i < stored.Count; i++)
        {
            if (stored[i] == record && stored.RunsAfterFailureOf(i))
                return false;
        }

        return true;
    }

    /// <summary>
    /// Removes the waits of a job that will start from the beginning. The caller must save the
    /// job.
    /// </summary>
    public void DropWaits(long slot, ref JobRecord job)
    {
        if (_dependencies.IsEmpty || !_jobs.HasWaits(job))
            return;
        var stored = new StoredDependencies(_jobs.Rare(job).DependsOn.ToArray());
        var kept = new StoredDependencies(stored.WithoutWaits());
        var id = new JobId(job.Sequence, _state.Shard, slot);
        // A job can be both in a wait and among the original dependencies, and its links are then shared. All links are therefore
        // removed, and the original ones are added again.
        for (int i = 0; i < kept.Count; i++)
            _dependencies.Retain(kept[i]);
        _state.Successors.Remove(slot, job);
        _state.Unlink(slot, job);
        _state.DeadDependents.DependencyChanged(slot, job);
        if (_jobs.Rare(job).Parent is { } parent)
            _state.Successors.Add(parent, id);
        for (int i = 0; i < kept.Count; i++)
        {
            Attach(id, job, kept[i], kept.RunsAfterFailure);
            _dependencies.Release(kept[i]);
        }

        Store(slot, ref job, stored.WithoutWaits());
    }

    private void Store(long slot, ref JobRecord job, ReadOnlySpan<byte> dependsOn)
    {
        RareFields rare = _jobs.Rare(job);
        rare.DependsOn = dependsOn;
        _jobs.SetRare(ref job, rare, _jobs.DistrictOf(slot));
    }
}
