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

    /// <summary>
    /// Returns whether the job may start as far as its group is concerned: it has no group, already has a slot, or a slot is free
    /// and no other job is waiting for one.
    /// </summary>
    private bool MayStart(ModelJob job) =>
        job.Group is not { } group
        || job.HasGroupSlot
        || (HasFreeSlot(job.Queue, group) && FirstWaiting(job.Queue, GroupNumber(group)) is null);

    /// <summary>Returns whether both the job's group and its limits allow it to start.</summary>
    private bool CouldStart(ModelJob job) => MayStart(job) && Limits.HavePermits(job);

    private ModelJob? FirstWaiting(ModelQueue queue, long number) =>
        queue.Blocked.GetViewBetween((number, 0, 0), (number, long.MaxValue, 0)).Min is (_, > 0, var sequence)
            ? _jobs[sequence]
            : null;

    private static bool HasFreeSlot(ModelQueue queue, string group) =>
        queue.GroupSlots.GetValueOrDefault(group) < queue.Settings.GroupConcurrency;

    private static void TakeSlot(ModelJob job)
    {
        job.HasGroupSlot = true;
        job.Queue.GroupSlots[job.Group!] = job.Queue.GroupSlots.GetValueOrDefault(job.Group!) + 1;
    }

    /// <summary>
    /// Lets a due job occupy one of its group's concurrency slots. Returns false, and blocks the job, if it must wait for other
    /// jobs of the group.
    /// </summary>
    private bool TryEnterGroup(ModelJob job)
    {
        if (job.Group is null || job.HasGroupSlot)
            return true;
        if (MayStart(job))
        {
            TakeSlot(job);
            return true;
        }

        job.State = JobState.Blocked;
        job.GroupBlockedSince = Now;
        job.GroupWaitPosition = ++job.Queue.LastGroupWaitPosition;
        job.Queue.Blocked.Add((GroupNumber(job.Group), job.GroupWaitPosition, job.Sequence));
        return false;
    }

    /// <summary>Makes a job due now without changing its position in its group.</summary>
    private void MakeDueInPlace(ModelJob job)
    {
        (bool, bool, long?) position = (job.IsReleasedHead, job.HasJoinedGroupEarly, Math.Min(job.DueInGroupAt, Now));
        if (job.HasGroupSlot)
            WaitUntil(job, Now, retry: false);
        else
            job.RunAt = Now;
        (job.IsReleasedHead, job.HasJoinedGroupEarly, job.DueBeforeReplacement) = position;
        Coverage.Add("replaced jobs that kept their position in their group");
    }

    private void LeaveGroupWaitList(ModelJob job)
    {
        if (job.GroupWaitPosition == 0)
            return;
        job.Queue.Blocked.Remove((GroupNumber(job.Group!), job.GroupWaitPosition, job.Sequence));
        job.GroupWaitPosition = 0;
    }

    /// <summary>
    /// Stops counting a job against its group's concurrency limit, because the job has finished or will start over later, so that
    /// the next job of the group may start.
    /// </summary>
    private void LeaveGroup(ModelJob job)
    {
        if (!job.HasGroupSlot)
            return;
        job.HasGroupSlot = job.HasKeptSlotForWait = false;
        if (--job.Queue.GroupSlots[job.Group!] == 0)
            job.Queue.GroupSlots.Remove(job.Group!);
        AdmitFromGroup(job.Queue, GroupNumber(job.Group!));
    }

    /// <summary>
    /// Gives a group's next waiting job one of the group's concurrency slots, which makes the job ready once it is due. Returns
    /// false if no job is waiting or the group has no free slot.
    /// </summary>
    private bool AdmitFromGroup(ModelQueue queue, long number)
    {
        if (FirstWaiting(queue, number) is not { } next || !HasFreeSlot(queue, next.Group!))
            return false;
        RemoveFromLists(next);
        TakeSlot(next);
        next.Version++;
        if (next.RunAt > Now)
            (next.State, next.IsSleeping) = (JobState.Scheduled, false);
        else
            AppendToReady(next);
        OnJobChanged(next);
        Coverage.Add("jobs unblocked by their group");
        return true;
    }

    private void ScheduleAdmission(ModelQueue queue, long previousConcurrency)
    {
        if (queue.Settings.GroupConcurrency <= previousConcurrency)
            return;
        if (queue.AdmittedThroughGroup is null)
            _timers.Add((Now, GroupConcurrencyRaised, 0, queue.Number));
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
