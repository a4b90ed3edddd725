using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Job groups. The jobs of a group run one at a time (or up to the queue's <c>groupConcurrency</c>) in the order in which they
/// became due. A job keeps its slot in the group until it is finished, even during its retry backoff.
/// </summary>
public sealed partial class JobModel
{
    /// <summary>
    /// The maximum number of scheduled jobs that a lease request with <c>pullAheadMs</c> skips because their group is busy or a
    /// limit is exhausted.
    /// </summary>
    private const int MaxSkippedAhead = 100;

    /// <summary>
    /// Maps a group name to the real store's id for it. The id affects only the order in which groups may start more jobs after
    /// <c>groupConcurrency</c> is raised.
    /// </summary>
    public Func<string, long> GroupNumber { get; set; } = static _ => 1;

    internal ModelGroups Groups => field ??= new(name => GroupNumber(name), sequence => _jobs[sequence]);

    private ModelPlaces Places => field ??= new(this);

    /// <summary>Returns whether both the job's group and its limits allow it to start.</summary>
    private bool CouldStart(ModelJob job) => Groups.MayStart(job) && Limits.HavePermits(job);

    private void GrantSuccessors(ModelLease request)
    {
        foreach (ModelJob next in Groups.Successors(request, IsAvailable))
            Grant(next, request.LeaseMs, request.Worker);

        bool IsAvailable(ModelJob job) =>
            job.RunAt <= Now
            && !(job.DiesAt <= Now)
            && LeasesLeft(job.Queue) > 0
            && !IsClaimed(job)
            && !(request.BatchSize > 0 && NextReady(job.Queue)?.Priority > job.Priority);
    }

    /// <summary>Lets the member of an ordered batch wait at its former position. Returns false for any other job.</summary>
    private bool TryReturnToGroup(ModelJob job)
    {
        if (job.KeptPosition == 0)
            return false;
        Coverage.Add($"members of ordered batches that returned after {job.EndedBy ?? "a change"}");
        ModelGroups.TryFreeSlot(job);
        job.Retrying = false;
        Groups.Block(job, job.KeptPosition);
        AdmitFromGroup(job.Queue, GroupNumber(job.Group!));
        return true;
    }

    /// <summary>Makes a job due now without changing its position in its group.</summary>
    private void MakeDueInPlace(ModelJob job)
    {
        (bool, long?, long?) position = (job.IsReleasedHead, job.JoinedGroupEarlyAt, Math.Min(job.DueInGroupAt, Now));
        if (job.HasGroupSlot)
            WaitUntil(job, Now, retry: false);
        else
            job.RunAt = Now;
        (job.IsReleasedHead, job.JoinedGroupEarlyAt, job.DueBeforeReplacement) = position;
        Coverage.Add("replaced jobs that kept their position in their group");
    }

    /// <summary>
    /// Stops counting a job against its group's concurrency limit, because the job has finished or will start over later, so that
    /// the next job of the group may start.
    /// </summary>
    internal void LeaveGroup(ModelJob job)
    {
        (job.KeptPosition, job.GroupDepartures) = (0, job.GroupDepartures + 1);
        if (ModelGroups.TryFreeSlot(job))
            AdmitFromGroup(job.Queue, GroupNumber(job.Group!));
    }

    /// <summary>
    /// Gives a group's next waiting job one of the group's concurrency slots, which makes the job ready once it is due. Returns
    /// false if no job is waiting or the group has no free slot.
    /// </summary>
    private bool AdmitFromGroup(ModelQueue queue, long number)
    {
        if (Groups.Next(queue, number) is not { } next || !ModelGroups.HasFreeSlot(queue, next.Group!))
            return false;
        RemoveFromLists(next);
        ModelGroups.TakeSlot(next);
        (bool wasMember, next.KeptPosition) = (next.KeptPosition != 0, 0);
        next.Version++;
        if (next.RunAt > Now)
            (next.State, next.IsSleeping, next.Retrying) = (JobState.Scheduled, wasMember && next.Attempt == 0, next.Attempt > 0);
        else
            AppendToReady(next);
        OnJobChanged(next);
        Coverage.Add("jobs unblocked by their group");
        return true;
    }

    private void ScheduleAdmission(ModelQueue queue, long previousConcurrency)
    {
        bool releasesGroups = !queue.Settings.HoldsGroupsAtDead && queue.Dead.Any(job => job.HoldsGroup);
        if (queue.Settings.GroupConcurrency <= previousConcurrency && !releasesGroups)
            return;
        if (queue.AdmittedThroughGroup is null)
            _timers.Add((Now, AdmitsToGroups, 0, queue.Number));
        queue.AdmittedThroughGroup = 0;
    }

    private void AdmitNext(ModelQueue queue, (long Time, int Kind, ulong Sequence, Int128 Key) due)
    {
        if (
            queue.Blocked.GetViewBetween((queue.AdmittedThroughGroup!.Value, long.MaxValue, 0), (long.MaxValue, 0, 0)).Min is
            (var number, > 0, _)
        )
        {
            if (!AdmitFromGroup(queue, number))
                queue.AdmittedThroughGroup = number;
            return;
        }

        _timers.Remove(due);
        queue.AdmittedThroughGroup = null;
    }

    private IEnumerable<ModelJob> JobsAhead(ModelQueue queue, long until, List<string?> skipped, (long, ulong) after)
    {
        foreach ((long runAt, ulong sequence) in queue.Scheduled.SkipWhile(job => job.CompareTo(after) <= 0))
        {
            if (runAt > until || skipped.Count == MaxSkippedAhead)
                yield break;
            ModelJob job = _jobs[sequence];
            bool wouldOvertake = job is { Group: not null, HasGroupSlot: false } && skipped.Contains(job.Group);
            if (!wouldOvertake && !job.IsSleeping && CouldStart(job))
                yield return job;
            else
                skipped.Add(job.Group);
        }
    }
}
