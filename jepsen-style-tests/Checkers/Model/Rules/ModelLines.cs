using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Successive versions of a job. The line of a unique key consists of the unfinished jobs that have it, except for windows and
/// events. A replacement starts only when it is the earliest job of its line.
/// </summary>
internal sealed class ModelLines(JobModel model)
{
    /// <summary>Returns the jobs of a line that do not hold its key, earliest first.</summary>
    public static IEnumerable<ModelJob> FormerHolders(ModelQueue queue, string? key) =>
        queue.JobsWith(key).Where(job => job is { IsInLine: true, HoldsKey: false });

    /// <summary>Returns the earliest job of the line, if the job must wait for it.</summary>
    public static ModelJob? PredecessorOf(ModelJob job) =>
        job.IsReplacement ? LineOf(job).FirstOrDefault(other => other.Sequence < job.Sequence) : null;

    /// <summary>Returns the first later replacement of a job, which may itself be finished.</summary>
    public static ModelJob? SuccessorOf(ModelJob job) =>
        job is { WindowEnd: null, IsExternal: false }
            ? LineOf(job).FirstOrDefault(other => other.IsReplacement && other.Sequence > job.Sequence)
            : null;

    /// <summary>Returns whether a job is ordered against another version, which its copy in another queue would not be.</summary>
    public static bool IsOrdered(ModelJob job) => job.IsInLine && (PredecessorOf(job) ?? SuccessorOf(job)) is not null;

    public bool IsVersion(PlainJob spec) =>
        model.Gates.RunsLatestVersionLast
        && spec
            is {
                OnConflict: ConflictChoice.Replace,
                Until: not UniqueUntil.Window,
                IsExternal: false,
                IsDead: false,
                StoredAs: null
            };

    /// <summary>Returns whether a new job takes the key of a holder that it cannot replace, and runs after it.</summary>
    public bool Succeeds(PlainJob spec, ModelJob holder) =>
        IsVersion(spec) && holder.IsInLine && (holder.State == JobState.Leased || !RunsLast(holder));

    /// <summary>Returns whether a follow-up would wait for a former holder of its key, which might be its own parent.</summary>
    public bool WouldWait(ModelFollowUp followUp) =>
        IsVersion(followUp.Job) && model.Queue(followUp.Queue) is { } queue && FormerHolders(queue, followUp.Job.Key).Any();

    /// <summary>Passes on the key and the turn of a job that has just finished or been deleted.</summary>
    public void Leave(ModelJob job)
    {
        if (job.WindowEnd is not null)
            return;
        job.HoldsKey = false;
        if (!model.Gates.RunsLatestVersionLast)
            return;
        if (job is { IsReplacement: true, State: JobState.Succeeded })
        {
            foreach (ModelJob earlier in job.Queue.JobsWith(job.Key).TakeWhile(other => other != job))
                earlier.IsOutdated |= earlier is { IsReplacement: true, State: JobState.Dead };
        }

        if (
            FormerHolders(job.Queue, job.Key).LastOrDefault() is ({ HoldsKeyUntilLeased: false } or { Fence: 0 }) and { } newest
            && TryTakeFreeKey(newest)
        )
            model.Coverage.Add("keys that returned to an earlier version");
        foreach (
            ModelJob next in job
                .Queue.JobsWith(job.Key)
                .Where(other => other.AwaitsPredecessor && PredecessorOf(other) is null)
                .ToList()
        )
        {
            next.KeepsPlace |= next.RunAt <= model.Now && next.Group is not null;
            model.Unblock(next);
            model.Coverage.Add(
                next.Group is null ? "successors that were unblocked" : "successors that were unblocked in a group"
            );
        }
    }

    /// <summary>Gives a finished job its key again, unless a later version has it. Returns false if that is a conflict.</summary>
    /// <param name="successor">The later version, which must wait for the job again.</param>
    public bool TryRejoin(ModelJob job, out ModelJob? successor)
    {
        successor = null;
        if (job is not { Key: not null, WindowEnd: null })
            return true;
        bool needsKey = !job.HoldsKeyUntilLeased || job.Fence == 0;
        bool hasLine = model.Gates.RunsLatestVersionLast && !job.IsExternal;
        ModelJob? holder = needsKey || hasLine ? model.Holder(job.Queue, ModelKey.ForRetry(job, model.Gates)) : null;
        if (job.IsRemoved)
            return !needsKey || holder is null;
        successor = SuccessorOf(job);
        if (successor is { StartedThisRun: true })
        {
            model.Coverage.Add("retries after a later version had started");
            return false;
        }

        if (!needsKey || holder is null)
        {
            job.HoldsKey = needsKey;
            return true;
        }

        if (!hasLine || !holder.IsInLine)
            return false;
        ModelJob later = holder.Sequence > job.Sequence ? holder : job;
        if (!later.IsReplacement)
            return WaitsForHeldGroup(holder, job);
        model.Coverage.Add(later == job ? "retries that took the key of an earlier version" : "retries without their key");
        holder.HoldsKey = false;
        later.HoldsKey = true;
        return true;
    }

    /// <summary>Makes a replacement wait for an earlier job that has been retried.</summary>
    public void BlockAgain(ModelJob? successor)
    {
        if (successor is not { AwaitsPredecessor: false, AwaitsDependencies: false })
            return;
        model.RemoveFromLists(successor);
        successor.Version++;
        model.WaitUntil(successor, successor.RunAt, retry: false);
        model.OnJobChanged(successor);
        model.Coverage.Add("successors that a retry blocked again");
    }

    /// <summary>Lets later versions replace the next run of a replacement that gave up its key when it was leased.</summary>
    public void Reschedule(ModelJob job)
    {
        if (job is { IsReplacement: true, HoldsKeyUntilLeased: true } && TryTakeFreeKey(job))
            model.Coverage.Add("reschedules that took their key again");
    }

    /// <summary>Returns the job that receives a message that is sent by key, or null if no job holds the key.</summary>
    public ModelJob? RecipientOf(ModelQueue queue, string key, string name)
    {
        ModelJob? holder = model.Holder(queue, new(key));
        holder = queue.JobsWith(key).FirstOrDefault(job => job.HoldsKey && job.Mailbox.Awaited?.Name == name) ?? holder;
        if (holder is not { AwaitsPredecessor: true })
            return holder;
        model.Coverage.Add("messages for the predecessor of a holder");
        return PredecessorOf(holder);
    }

    /// <summary>Several types can hold one derived key. Only the job itself, or else the oldest holder, counts.</summary>
    private static IEnumerable<ModelJob> LineOf(ModelJob job)
    {
        ModelJob? holder = job.HoldsKey ? job : job.Queue.JobsWith(job.Key).FirstOrDefault(other => other.HoldsKey);
        return job.Queue.JobsWith(job.Key).Where(other => other.IsInLine && (!other.HoldsKey || other == holder));
    }

    /// <summary>Returns whether a holder is sure to run after its line, and after the dead versions in a redrive.</summary>
    private static bool RunsLast(ModelJob holder) =>
        FormerHolders(holder.Queue, holder.Key).All(other => holder.IsReplacement && other.Sequence < holder.Sequence)
        && !holder
            .Queue.JobsWith(holder.Key)
            .Any(other =>
                other is { State: JobState.Dead, IsReplacement: true, IsOutdated: false } && other.Sequence > holder.Sequence
            );

    /// <summary>A holder that cannot start until a dead job has been dealt with does not prevent that job's retry.</summary>
    private static bool WaitsForHeldGroup(ModelJob holder, ModelJob dead) =>
        dead is { HoldsGroup: true, Queue.Settings.GroupConcurrency: 1 } && holder.Group == dead.Group && !holder.StartedThisRun;

    private static bool TryTakeFreeKey(ModelJob job)
    {
        bool isFree = !job.Queue.JobsWith(job.Key).Any(other => other.HoldsKey);
        job.HoldsKey |= isFree;
        return isFree;
    }
}
