using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Checks group ordering (property P7) on every lease in a replayed log: a job starts only if the number of jobs ahead of it in
/// its group is below the group's concurrency.
/// </summary>
/// <remarks>
/// A job is ahead if it has started and is not finished, or if it became due earlier. The moved copy of a postponed head has the
/// position of a job that became due at its move, and counts as started once it is no longer blocked. The check uses only job
/// state that clients can see, not the model's own bookkeeping of groups. An external job never runs, so it is ahead of no job. A
/// job that gave up its slot for a wait queues again. Only started jobs are ahead of a job that returns to its place, whose order
/// <see cref="RetryOrderWatch"/> checks.
/// </remarks>
public static class GroupWatch
{
    /// <summary>Checks every lease that the model grants from now on, and reports violations.</summary>
    public static void Attach(JobModel model, Action<string> report)
    {
        ArgumentNullException.ThrowIfNull(model);
        var unfinished = new Dictionary<(ModelQueue Queue, string Group), HashSet<ModelJob>>();
        model.Changed += job =>
        {
            if (job.Group is null || job.IsExternal)
                return;
            if (!unfinished.TryGetValue((job.Queue, job.Group), out HashSet<ModelJob>? group))
                unfinished[(job.Queue, job.Group)] = group = [];
            if (job.State.IsFinished())
                group.Remove(job);
            else
                group.Add(job);
        };
        var sequences = new SequenceWatch();
        model.Granting += job =>
        {
            if (job.Group is null)
                return;
            HashSet<ModelJob> group = unfinished[(job.Queue, job.Group)];
            // A blocked job is leased as part of an ordered batch, so the earlier jobs of the same response may be ahead of it.
            IEnumerable<ModelJob> others = group.Where(other =>
                job.State != JobState.Blocked || !sequences.IsLeasedTo(other, model.Last)
            );
            string? violation = sequences.HasRank(job) ? null : FindViolation(job, others, model.Now);
            if ((sequences.OnLease(job, group, model.Last) ?? violation) is { } found)
                report($"at {model.Index} {found}");
        };
    }

    /// <summary>
    /// Returns why leasing the job now would violate its group's order or concurrency, or null if it would not.
    /// <paramref name="group"/> holds the group's unfinished jobs.
    /// </summary>
    public static string? FindViolation(ModelJob job, IEnumerable<ModelJob> group, long nowMs)
    {
        ArgumentNullException.ThrowIfNull(job);
        if (HasStarted(job))
            return null; // checked at its first lease; it has occupied a slot of the group since then
        long dueMs = job.JoinedGroupEarlyAt ?? Math.Min(job.DueInGroupAt, nowMs + 1);
        List<ulong> ahead = [.. group.Where(other => other != job && IsAhead(other, job, dueMs)).Select(other => other.Sequence)];

        // Use the highest groupConcurrency since the job became due, because lowering the setting does not affect a job that was
        // already allowed to start. A job that returns to its place can take the slot of such a job.
        long limit = job
            .Queue.FormerGroupConcurrency.Where(former => former.UntilMs >= dueMs || job.KeepsPlace)
            .Select(former => former.Value)
            .Append(job.Queue.Settings.GroupConcurrency)
            .Max();
        return ahead.Count < limit
            ? null
            : $"job {job.Sequence} of group {job.Group} starts with jobs {string.Join(' ', ahead)} ahead of it, "
                + $"but only {limit} may run concurrently";
    }

    private static bool IsAhead(ModelJob other, ModelJob job, long dueMs) =>
        job.KeepsPlace
            ? HasStarted(other) && other is not { State: JobState.Blocked, AwaitsDependencies: false }
            : !other.AwaitsPredecessor && (HasStarted(other) || (!other.AwaitsDependencies && other.DueInGroupAt < dueMs));

    private static bool HasStarted(ModelJob job) =>
        job is { Attempt: > 0, HasYieldedSlot: false }
        || job.IsReleasedHead
        || job is { JoinedGroupEarlyAt: not null, State: not JobState.Blocked };
}
