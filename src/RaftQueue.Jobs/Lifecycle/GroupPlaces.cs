using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// Keeps the order of a group when its jobs die. A dead job either holds its slot (<c>onDead: hold</c>), or returns to its place
/// when it is retried. Its turn is lost by then, so its sequence decides which jobs are later.
/// </summary>
/// <remarks>
/// A job that keeps its place joins the end of the wait list like any other, and is also listed in
/// <see cref="QueueState.PlaceKeepers"/>.
/// </remarks>
internal sealed class GroupPlaces(ShardState state, StateChanges states) : JobStorePart(state)
{
    /// <summary>Bounds the search for a job to displace. A group with more slots has little order to keep.</summary>
    private const int MaxExaminedHolders = 100;

    /// <summary>Returns the slot of the waiting job that the group admits next, or 0 if none is waiting.</summary>
    public long NextWaiting(QueueState queue, long group)
    {
        long first = queue.Groups.FirstWaiting(group);
        return first != 0 && queue.PlaceKeepers.FirstOf(group) is { } keeper && keeper.Sequence < _jobs.Load(first).Sequence
            ? keeper.Slot
            : first;
    }

    /// <summary>Returns whether a job that keeps its place may take a slot now, which may displace a later job.</summary>
    public bool TryGoAhead(QueueState queue, long group, in JobRecord job)
    {
        if (queue.Groups.HasCapacity(group, queue.Settings.GroupConcurrency))
            return _jobs.Load(NextWaiting(queue, group)).Sequence > job.Sequence;
        long latest = 0;
        var at = new TreeEntry(group, (long)job.Sequence, TreeEntry.MaxValue);
        for (int i = 0; i < MaxExaminedHolders && queue.Groups.TryNextOf(group, ref at, waits: false); i++)
        {
            _entry.Work.AddCopied(QueueBytes.PerJob);
            if (IsUnstarted(_jobs.Load(at.Value)))
                latest = at.Value;
        }

        if (latest != 0)
            states.Displace(queue, group, latest);
        return latest != 0;
    }

    /// <summary>Returns whether a job that is dying keeps its slot.</summary>
    public static bool TryHold(QueueState queue, long slot, ref JobRecord job, JobReason reason)
    {
        if (!job.Has(JobFlags.HasGroupSlot) || !queue.Settings.HoldsGroupsAtDead)
            return false;
        queue.Groups.RemovePosition(slot);
        // A wait that fails at once has not begun, but continues after a retry.
        if (reason == JobReason.Dependency && job.LastEnd == LeaseEnd.Release && queue.Settings.GroupConcurrency == 1)
            job.LastEnd = LeaseEnd.WaitHoldingGroup;
        return true;
    }

    /// <summary>Counts a dead job that holds its group. <see cref="RemoveDeadHolder"/> undoes this.</summary>
    public void AddDeadHolder(QueueState queue, long slot, in JobRecord job)
    {
        long group = states.Groups.GroupOf(job);
        if (queue.DeadHolders.FirstOf(group) is null)
            queue.Record.HeldGroups++;
        queue.DeadHolders.Add(group, job.Sequence, slot);
    }

    public void RemoveDeadHolder(QueueState queue, long slot, in JobRecord job)
    {
        long group = states.Groups.GroupOf(job);
        queue.DeadHolders.Remove(group, job.Sequence, slot);
        if (queue.DeadHolders.FirstOf(group) is null)
            queue.Record.HeldGroups--;
    }

    /// <summary>
    /// Returns a retried dead job, which is in no list, to its place. A job that has held its group keeps the slot, unless other
    /// members of its ordered batch have died or precede it, or a dependency might need the slot.
    /// </summary>
    public void Return(QueueState queue, long slot, ref JobRecord job, bool hasUnmetDependencies)
    {
        job.KeepsPlace = job.Has(JobFlags.Grouped) && _state.Gates.ReturnsRetriesToPlace;
        if (!job.Has(JobFlags.HasGroupSlot))
            return;
        long group = states.Groups.GroupOf(job);
        bool isPreceded =
            NextWaiting(queue, group) is not 0 and long next
            && _jobs.Load(next) is var other
            && other.Sequence < job.Sequence
            && (other.KeepsPlace || GroupSequences.IsMember(queue, next, other));
        if (
            isPreceded
            || !queue.Groups.HasCapacity(group, queue.Settings.GroupConcurrency + 1)
            || (hasUnmetDependencies && !JobGroups.IsHeldForWait(_state, job))
        )
            states.Groups.LeaveGroup(queue, slot, ref job);
    }

    /// <summary>A job that a worker has only prefetched and released has not started.</summary>
    private bool IsUnstarted(in JobRecord job) =>
        job.State == JobState.Ready
            ? job.KeepsPlace || (job.Attempt == 0 && !_jobs.HasWaits(job) && !_jobs.HasResumeState(job))
            : job is { State: JobState.Scheduled, Fence: 0 };
}
