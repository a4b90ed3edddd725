using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// Decides how long finished jobs stay. Every job first gets a period. Whether it stays beyond that is decided when the period
/// ends, so the decision also covers the jobs that finished under an earlier cluster version.
/// </summary>
/// <param name="kept">
/// The jobs that stay indefinitely and hold no group, which <see cref="FailedJobPlan"/> may remove. Each entry is (queue,
/// sequence, slot).
/// </param>
internal sealed class Retention(ShardState state, OrderedTree kept)
{
    /// <summary>Returns the period for which a job that finishes now is retained.</summary>
    public long PeriodMs(in JobRecord job, scoped in RareFields rare, JobState end, bool isKeptAsDead)
    {
        long deadMs = rare.KeepDeadMs ?? state.Settings.DefaultKeepDeadMs;
        long finishedMs = rare.KeepMs ?? state.Settings.DefaultKeepMs;
        // The job that needs an event's result may start to wait for it long after the event.
        if (end == JobState.Succeeded && rare is { IsExternal: true, KeepMs: null } && state.Gates.KeepsCompletedEvents)
            finishedMs = Math.Max(finishedMs, state.Settings.DefaultKeepDeadMs);
        return job.HasUnreadMessages ? Math.Max(deadMs, finishedMs)
            : isKeptAsDead ? deadMs
            : finishedMs;
    }

    /// <summary>Retains a finished job until its <see cref="JobRecord.Time"/>.</summary>
    public void Begin(long slot, in JobRecord job)
    {
        if (job.Time != JobRecord.Indefinitely)
            state.Timers.Insert(TimerKind.Retention, job.Time, job.Sequence, slot);
        else if (!job.HoldsGroup && kept.Insert(EntryOf(slot, job)))
            state.Root.KeptJobs++;
    }

    public void End(long slot, in JobRecord job)
    {
        if (job.Time != JobRecord.Indefinitely)
            state.Timers.Remove(TimerKind.Retention, job.Time, job.Sequence, slot);
        else if (kept.Remove(EntryOf(slot, job)))
            state.Root.KeptJobs--;
    }

    /// <summary>Keeps and saves a job whose period has ended, if it still needs attention. Returns whether it did.</summary>
    public bool TryKeep(long slot, ref JobRecord job)
    {
        if (!job.HoldsGroup && !(state.Gates.KeepsFailedJobs && IsUnresolved(job)))
            return false;
        Change(slot, ref job, JobRecord.Indefinitely);
        return true;
    }

    /// <summary>Gives a period again to a job that was kept for a failed dependency, after a dependency has changed.</summary>
    public void DependencyChanged(long slot, ulong sequence)
    {
        if (state.Root.KeptJobs == 0 || !state.Jobs.TryLoad(slot, sequence, out JobRecord job))
            return;
        if (!IsRemovable(job) || !job.EndedByDependency)
            return;
        bool isLost = state.Dependencies.Unmet.Worst(sequence, out _) == UnmetDependency.Lost;
        Change(slot, ref job, state.Entry.Now + (isLost ? 0 : state.Settings.DefaultKeepDeadMs));
    }

    /// <summary>Returns whether the job stays indefinitely, unless its room is needed.</summary>
    public static bool IsRemovable(in JobRecord job) =>
        job.State.IsFinished() && job.Time == JobRecord.Indefinitely && !job.HoldsGroup && !job.Has(JobFlags.Ghost);

    /// <summary>Returns the queues that have removable jobs.</summary>
    public IEnumerable<QueueState> Queues()
    {
        for (TreeEntry at = default; kept.TryNext(at, out at); at = new(at.Major, TreeEntry.MaxMinor, TreeEntry.MaxValue))
            yield return state.Queues.At((uint)at.Major);
    }

    /// <summary>Returns the slots of a queue's removable jobs, oldest first.</summary>
    public IEnumerable<long> JobsOf(QueueState queue)
    {
        for (var at = new TreeEntry(queue.Page.Value, 0, 0); kept.TryNext(at, out at) && at.Major == queue.Page.Value; )
            yield return at.Value;
    }

    private static TreeEntry EntryOf(long slot, in JobRecord job) => new(job.Queue, (long)job.Sequence, slot);

    private bool IsUnresolved(in JobRecord job)
    {
        if ((job.State != JobState.Dead && !job.HasUnreadMessages) || state.Jobs.Rare(job).KeepDeadMs is not null)
            return false;
        return job.EndedByDependency
            ? state.Dependencies.Unmet.Worst(job.Sequence, out _) == UnmetDependency.Failed
            : !state.Settings.ExpiresFailedJobs && job.Reason is JobReason.Attempts or JobReason.Nacked or JobReason.None;
    }

    private void Change(long slot, ref JobRecord job, long untilMs)
    {
        End(slot, job);
        job.Time = untilMs;
        Begin(slot, job);
        state.Jobs.Save(slot, job);
    }
}
