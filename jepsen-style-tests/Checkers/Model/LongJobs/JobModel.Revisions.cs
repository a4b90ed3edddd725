using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>A job that gets a different payload starts over, and does not reuse the events of the earlier one.</summary>
public sealed partial class JobModel
{
    private void StartOver(ModelJob job, MessageChoice messages, string by)
    {
        if (job is { AwaitsDependencies: true, Waits.Count: > 0 })
            Unblock(job);
        EndMessageWait(job);
        ApplyChoice(job, messages);
        DropWaits(job, by);
        ClearResumeState(job, by);
        if (!job.State.IsFinished())
            (job.Failures, job.FailureResets) = (0, 0);
        job.StartedOverAt.Add(Index);
        if (job.Fence != 0)
            job.Revision++;
    }

    /// <summary>Frees the holder's key if it is an event that the new event's parent made for an earlier payload.</summary>
    private bool TrySupersede(ModelJob holder, PlainJob spec)
    {
        bool areSiblings =
            holder.IsExternal && spec is { IsExternal: true, Parent: not null } && holder.Spec.Parent == spec.Parent;
        if (!areSiblings || holder.Spec.ParentRevision >= spec.ParentRevision)
            return false;
        if (holder is { AwaitsEvent: true, IsRemoved: false })
            Finish(holder, JobState.Cancelled, JobReason.External);
        holder.IsSuperseded = true;
        if (holder.WindowEnd is not null)
            FireTimer(holder, WindowEnds);
        Coverage.Add("superseded events");
        return true;
    }
}
