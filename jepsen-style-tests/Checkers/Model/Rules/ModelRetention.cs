using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// How long finished jobs stay. Every job gets a time when it finishes. When that time comes, a job that still needs attention
/// is kept indefinitely instead of being removed.
/// </summary>
internal sealed class ModelRetention(JobModel model)
{
    private const long BuiltInKeepDeadMs = 14 * 86_400_000L;

    private ReplicatedSettings Settings => model.Settings;

    /// <summary>Returns the time for a job that finishes now.</summary>
    public long TimeFor(ModelJob job)
    {
        long keepMs = job.KeepMs ?? Settings.DefaultKeepMs;
        long keepDeadMs = job.Spec.KeepDeadMs ?? Settings.DefaultKeepDeadMs;
        long durationMs =
            job.State == JobState.Dead || job.WasCreatedCancelled ? keepDeadMs
            : job.UnreadMessages > 0 ? Math.Max(keepMs, keepDeadMs)
            : job is { State: JobState.Succeeded, IsExternal: true, KeepMs: null } && model.Gates.KeepsCompletedEvents
                ? Math.Max(keepMs, Settings.DefaultKeepDeadMs)
            : keepMs;
        return Math.Max(model.Now + durationMs, job.KeptUntil ?? 0);
    }

    /// <summary>Returns the time for a finished job that is moved or cancelled.</summary>
    public long TimeAfterAttention(ModelJob job) =>
        job.IsKeptIndefinitely ? model.Now + Settings.DefaultKeepDeadMs : job.RemoveAt;

    /// <summary>Removes or keeps a job whose time has come.</summary>
    public void End(ModelJob job)
    {
        if (!job.HoldsGroup && !NeedsAttention(job))
        {
            model.Evict(job, isForSpace: false);
            return;
        }

        job.RemoveAt = ModelJob.RetainIndefinitely;
        model.Coverage.Add($"jobs kept indefinitely as {job.State}{(job.EndedByDependency ? " of a dependency" : "")}");
    }

    /// <summary>Gives a kept job a time again, because the dependency for which it was kept has changed.</summary>
    public void Reconsider(ModelJob job)
    {
        if (job is not { IsKeptIndefinitely: true, HoldsGroup: false, EndedByDependency: true })
            return;
        job.RemoveAt = model.Now + (job.Unmet.ContainsValue(DependencyStatus.Lost) ? 0 : Settings.DefaultKeepDeadMs);
        model.OnJobChanged(job);
        model.Coverage.Add("kept jobs whose dependency changed");
    }

    /// <summary>Makes a succeeded job ordinary history, because its unread messages were deleted.</summary>
    public void ForgetUnread(ModelJob job)
    {
        if (job.UnreadMessages == 0 || job.Mailbox.HasMessages)
            return;
        job.UnreadMessages = 0;
        job.RemoveAt = model.Now + (job.KeepMs ?? Settings.DefaultKeepMs);
        job.Queue.AddToFinished(job);
        model.TrimLater(job.Queue);
        model.Coverage.Add("unread messages that a change deleted");
    }

    /// <summary>Returns whether a job that the leader has named may be removed for lack of space.</summary>
    public bool IsExpendable(ModelJob job) =>
        job is { IsKeptIndefinitely: true, HoldsGroup: false }
        || (
            job is { State: JobState.Succeeded, KeepMs: null, IsExternal: false, UnreadMessages: 0 }
            && model.Now - job.FinishedAt >= 60_000
            && job.Queue.Settings.Default("keepMs") is null
        );

    private bool NeedsAttention(ModelJob job)
    {
        if (!model.Gates.KeepsFailedJobs || job.Spec.KeepDeadMs is not null)
            return false;
        if (job is { State: JobState.Dead, Reason: JobReason.Dependency })
            return job.Unmet.ContainsValue(DependencyStatus.Failed) && !job.Unmet.ContainsValue(DependencyStatus.Lost);
        bool hasFailed = job is { State: JobState.Dead, Reason: JobReason.Attempts or JobReason.Nacked or JobReason.None };
        return (hasFailed || job.UnreadMessages > 0)
            && Settings is { IsDefaultKeepDeadSet: false, DefaultKeepDeadMs: BuiltInKeepDeadMs };
    }
}
