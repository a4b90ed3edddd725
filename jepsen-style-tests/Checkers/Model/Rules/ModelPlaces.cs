using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// The order of a group after a job has died. The job holds its slot (<c>onDead: hold</c>), or else a retry returns it to its
/// place, ahead of the jobs with higher sequence numbers that have not started.
/// </summary>
internal sealed class ModelPlaces(JobModel model)
{
    /// <summary>Returns whether a job that is finishing keeps its slot.</summary>
    public bool TryHold(ModelJob job, JobReason reason)
    {
        if (!job.HoldsGroup || !job.Queue.Settings.HoldsGroupsAtDead || !model.Gates.HoldsGroupsAtDeadJobs)
            return false;
        model.Coverage.Add(job.KeptPosition == 0 ? "held groups" : "groups held by the member of an ordered batch");
        (job.KeptPosition, job.GroupDepartures) = (0, job.GroupDepartures + 1);
        job.HasKeptSlotForWait |=
            reason == JobReason.Dependency && job is { EndedBy: "release", Queue.Settings.GroupConcurrency: 1 };
        return true;
    }

    /// <summary>Releases one group of a queue that no longer holds them. Returns false if none is left.</summary>
    public bool TryReleaseNext(ModelQueue queue)
    {
        ModelJob? job = queue.Dead.Where(dead => dead.HoldsGroup).MinBy(dead => (model.GroupNumber(dead.Group!), dead.Sequence));
        if (job is null || queue.Settings.HoldsGroupsAtDead)
            return false;
        if (!model.SettleClaims(job) || !job.HoldsGroup)
            return true;
        model.RetainAs(job, JobState.Dead, job.IsKeptIndefinitely ? model.Now : job.RemoveAt, movedTo: null);
        model.MoveDead(job);
        model.Coverage.Add("held groups that a setting released");
        return true;
    }

    /// <summary>Returns a retried dead job to its place. If it has held its group, it usually keeps the slot.</summary>
    public void Return(ModelJob job)
    {
        job.KeepsPlace = job.Group is not null && model.Gates.ReturnsRetriesToPlace;
        if (!job.HasGroupSlot)
            return;
        bool givesUpSlot =
            (
                model.Groups.NextWith(job) is { } next
                && next.Sequence < job.Sequence
                && (next.KeepsPlace || next.KeptPosition != 0)
            )
            || job.Queue.GroupSlots[job.Group!] > job.Queue.Settings.GroupConcurrency
            || (job.AwaitsDependencies && !job.HoldsGroupForWait);
        if (givesUpSlot)
            model.LeaveGroup(job);
        model.Coverage.Add($"held groups whose retried job {(givesUpSlot ? "gave up" : "kept")} its slot");
    }

    /// <summary>Gives a due job that keeps its place a slot that a later job has, or would get next.</summary>
    public void GoAhead(ModelJob job)
    {
        if (job is not { KeepsPlace: true, HasGroupSlot: false })
            return;
        if (ModelGroups.HasFreeSlot(job.Queue, job.Group!))
        {
            if (model.Groups.NextWith(job)?.Sequence > job.Sequence)
                ModelGroups.TakeSlot(job);
            return;
        }

        if (model.Jobs.LastOrDefault(other => CanLoseSlot(other, job)) is not { } later)
            return;
        model.RemoveFromLists(later);
        ModelGroups.TryFreeSlot(later);
        ModelGroups.TakeSlot(job);
        (later.KeepsPlace, later.IsReleasedHead, later.JoinedGroupEarlyAt) = (true, false, null);
        later.Version++;
        later.GroupDepartures++;
        model.Groups.Block(later, ModelGroups.HeadPosition);
        model.OnJobChanged(later);
        model.Coverage.Add("jobs that lost their slot to an earlier job");
    }

    private static bool CanLoseSlot(ModelJob holder, ModelJob to) =>
        holder.HasGroupSlot
        && (holder.Queue, holder.Group) == (to.Queue, to.Group)
        && holder.Sequence > to.Sequence
        && holder
            is { State: JobState.Ready, KeepsPlace: true }
                or { State: JobState.Ready, Attempt: 0, Waits.Count: 0, ResumeState: null }
                or { State: JobState.Scheduled, Fence: 0 };
}
