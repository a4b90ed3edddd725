using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Waiting releases, which append dependencies to their job. Only those of the last wait can block the job. The earlier ones are
/// settled: they remain visible, but have no effect.
/// </summary>
public sealed partial class JobModel
{
    /// <summary>
    /// Checks the rules that keep a waiting release from forming a cycle. Returns the result code and the position of the
    /// offending follow-up, which is -1 for the release's own dependencies, or null if the job may wait.
    /// </summary>
    private (ResultCode Code, int Position)? RejectionOfWait(ModelJob job, ModelItem item)
    {
        if (item.DependsOn.Count == 0)
            return null;
        var newKeys = new Dictionary<(string Queue, string Key, string? Type), PlainJob>();
        foreach ((int position, ModelFollowUp followUp) in item.FollowUps.Index())
        {
            if (RejectionOfIds(followUp.Job.DependsOn) is { } code)
                return (code, position);
            if (job.WaitingJobs().Where(one => one.HoldsGroupForWait).Append(job).Any(holder => IsInGroupOf(holder, followUp)))
            {
                if (!IsInGroupOf(job, followUp))
                    Coverage.Add("waits for the group of an ancestor");
                return (ResultCode.WaitsForOwnGroup, position);
            }

            if (IsOwn(followUp.Queue) && (Original(followUp, newKeys) is { IsExternal: false } || Lines.WouldWait(followUp)))
                return (ResultCode.WaitsForDuplicate, position);
        }

        foreach (Dependency reference in item.DependsOn.Where(one => one.Slot == 0))
        {
            if (!IsOwn(item.FollowUps[reference.EarlierJob].Queue))
                return (ResultCode.WaitsForOtherShard, reference.EarlierJob);
        }

        if (job.Dependencies.Count + item.DependsOn.Count > JobLimits.MaxDependencies)
            return (ResultCode.TooManyDependencies, -1);
        return RejectionOfIds(item.DependsOn) is { } own ? (own, -1) : null;
    }

    /// <summary>Requires that the jobs of this shard that are named by id exist and are external.</summary>
    private ResultCode? RejectionOfIds(IReadOnlyList<Dependency> dependsOn)
    {
        List<Dependency> ids = [.. dependsOn.Where(one => one.Slot != 0 && IsOwn(one))];
        if (!ids.TrueForAll(one => IsAvailable(one.Sequence)))
            return ResultCode.JobNotFound;
        return ids.Exists(one => Find(one.Sequence) is { IsExternal: false }) ? ResultCode.WaitsForOrdinaryJob : null;
    }

    private void KeepOrYieldSlot(ModelJob job)
    {
        job.HasKeptSlotForWait = job.HasGroupSlot;
        if (!job.HasGroupSlot || job.Queue.Settings.GroupConcurrency == 1)
            return;
        LeaveGroup(job);
        job.HasYieldedSlot = true;
        Coverage.Add("waits that gave up a group slot");
    }

    /// <summary>An external job never waits for its group, so a group from its queue's defaults is harmless.</summary>
    private static bool IsInGroupOf(ModelJob job, ModelFollowUp followUp) =>
        job.Group is not null
        && job.Queue.Settings.GroupConcurrency == 1
        && followUp.Queue == job.Queue.Name
        && job.Group == (followUp.Job.Group ?? (followUp.Job.IsExternal ? null : job.Queue.Settings.DefaultText("group")));

    /// <summary>Returns the job that a follow-up would duplicate, or null if there is none.</summary>
    /// <param name="newKeys">The unique keys that the earlier follow-ups take. The key of this one is added.</param>
    private PlainJob? Original(ModelFollowUp followUp, Dictionary<(string Queue, string Key, string? Type), PlainJob> newKeys)
    {
        ModelQueue? queue = Queue(followUp.Queue);
        if (KeyOf(queue, followUp.Job) is not { } key)
            return null;
        if (queue is not null && Holder(queue, key) is { } holder)
            return holder.Spec;
        return newKeys.TryAdd((followUp.Queue, key.Text, key.Type), followUp.Job)
            ? null
            : newKeys[(followUp.Queue, key.Text, key.Type)];
    }

    /// <summary>
    /// Enqueues the follow-ups of a waiting release, and then releases the job with its new dependencies. Returns the text of
    /// <see cref="EnqueueFollowUps"/>.
    /// </summary>
    private string ReleaseAndWait(ModelJob job, ModelItem item, string by)
    {
        (string then, List<JobId> ids) = EnqueueFollowUps(item, job);
        job.Unmet.Clear();
        job.Waits.Add((job.Dependencies.Count, item.RunsAfterFailure));
        JobState? failure = Depend(job, ids);
        Coverage.AddWait(job, failure);
        ReturnToQueue(job, by, item, failure);
        OnJobChanged(job);
        return then;
    }

    /// <summary>Turns a waiting release into a plain one if the cancellation of its job has been requested.</summary>
    private ModelItem WithoutCancelledWait(ModelItem item)
    {
        if (
            item.DependsOn.Count == 0
            || Touch(item.Token.Job.Sequence) is not { State: JobState.Leased, CancelRequested: true } job
            || job.Fence != item.Token.Fence
        )
            return item;
        job.CancelledWaits.Add(job.Fence);
        Coverage.Add("waits of jobs whose cancellation was requested");
        return item with { FollowUps = [], DependsOn = [], Resume = null, Patch = null };
    }

    /// <summary>Removes the dependencies that releases have added, because the job starts a new run.</summary>
    private void DropWaits(ModelJob job, string by)
    {
        if (job.Waits.Count == 0)
            return;
        List<ModelDependency> kept = job.Dependencies[..job.Waits[0].First];
        Detach(job);
        job.Dependencies.Clear();
        job.Waits.Clear();
        kept.ForEach(dependency => dependency.Attach(job));
        Coverage.Add($"waits dropped by {by}");
    }
}
