using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>The slots and wait lists of job groups.</summary>
/// <param name="numberOf">Returns the real store's id for a group.</param>
/// <param name="find">Returns the job with a sequence number.</param>
internal sealed class ModelGroups(Func<string, long> numberOf, Func<ulong, ModelJob> find)
{
    /// <summary>The position to which the first job of an ordered batch returns, and a job that has lost its slot.</summary>
    public const long HeadPosition = 1;

    public static bool HasFreeSlot(ModelQueue queue, string group) =>
        queue.GroupSlots.GetValueOrDefault(group) < queue.Settings.GroupConcurrency;

    public static void TakeSlot(ModelJob job)
    {
        job.HasGroupSlot = true;
        job.Queue.GroupSlots[job.Group!] = job.Queue.GroupSlots.GetValueOrDefault(job.Group!) + 1;
    }

    public static bool TryFreeSlot(ModelJob job)
    {
        if (!job.HasGroupSlot)
            return false;
        job.HasGroupSlot = job.HasKeptSlotForWait = false;
        if (--job.Queue.GroupSlots[job.Group!] == 0)
            job.Queue.GroupSlots.Remove(job.Group!);
        return true;
    }

    /// <summary>
    /// Returns whether the job may start as far as its group is concerned: it has no group, already has a slot, or a slot is free
    /// and no other job is waiting for one.
    /// </summary>
    public bool MayStart(ModelJob job) =>
        job.Group is not { } group || job.HasGroupSlot || (HasFreeSlot(job.Queue, group) && !WaitingWith(job).Any());

    public IEnumerable<ModelJob> Waiting(ModelQueue queue, long number) =>
        queue.Blocked.GetViewBetween((number, 0, 0), (number, long.MaxValue, 0)).Select(entry => find(entry.Sequence));

    /// <summary>Returns the job that gets the group's next slot, or null if none waits.</summary>
    public ModelJob? Next(ModelQueue queue, long number) =>
        Waiting(queue, number).Where((job, position) => position == 0 || job.KeepsPlace).MinBy(job => job.Sequence);

    public ModelJob? NextWith(ModelJob job) => Next(job.Queue, numberOf(job.Group!));

    /// <summary>Returns the members of earlier ordered batches that wait for this job's slot.</summary>
    public IEnumerable<ModelJob> MembersAfter(ModelJob job) =>
        job is { HasGroupSlot: true, Fence: not 0 } ? WaitingWith(job).TakeWhile(other => other.KeptPosition != 0) : [];

    public long? BlockedSince(ModelQueue queue) =>
        queue.Blocked.Where(entry => entry.Place != HeadPosition).Min(entry => (long?)find(entry.Sequence).GroupBlockedSince);

    /// <summary>
    /// Lets a due job occupy one of its group's concurrency slots. Returns false, and blocks the job, if it must wait for other
    /// jobs of the group.
    /// </summary>
    public bool TryEnter(ModelJob job, long nowMs)
    {
        if (job.Group is null || job.HasGroupSlot)
            return true;
        if (MayStart(job))
        {
            TakeSlot(job);
            return true;
        }

        job.GroupBlockedSince = nowMs;
        Block(job, ++job.Queue.LastGroupWaitPosition);
        return false;
    }

    public void Block(ModelJob job, long position)
    {
        (job.State, job.GroupWaitPosition) = (JobState.Blocked, position);
        job.Queue.Blocked.Add((numberOf(job.Group!), position, job.Sequence));
    }

    public void LeaveWaitList(ModelJob job)
    {
        if (job.GroupWaitPosition == 0)
            return;
        job.Queue.Blocked.Remove((numberOf(job.Group!), job.GroupWaitPosition, job.Sequence));
        job.GroupWaitPosition = 0;
    }

    /// <summary>Returns whether the job is in an ordered batch with an earlier job that is unfinished.</summary>
    public bool HasEarlierMember(ModelJob job, IEnumerable<ModelJob> jobs) =>
        job.KeptPosition != 0
        && jobs.Any(other =>
            other is { KeptPosition: not 0, IsRemoved: false }
            && other.KeptPosition < job.KeptPosition
            && other.Queue == job.Queue
            && numberOf(other.Group!) == numberOf(job.Group!)
        );

    /// <summary>
    /// Adds the groups' next jobs to a request, in rounds. With a batch size, only the last job's group takes part. The caller
    /// grants each job before it asks for another.
    /// </summary>
    public IEnumerable<ModelJob> Successors(ModelLease request, Func<ModelJob, bool> isAvailable)
    {
        int maxJobs = Math.Min(
            request.MaxJobs,
            request.BatchSize > 0 ? request.Granted.Count - 1 + request.BatchSize : int.MaxValue
        );
        var heads = new Queue<ModelJob>(
            (request.BatchSize > 0 ? request.Granted.TakeLast(1) : request.Granted).Where(head =>
                head is { Group: not null, Attempt: 1, MaxAttempts: > 1, AllLimits.Count: 0, Queue.Settings.GroupConcurrency: 1 }
                && head.Queue.GroupSlots[head.Group] == 1
                && request.IsOrdered(head)
            )
        );
        while (request.HasRoom && request.Granted.Count < maxJobs && heads.TryDequeue(out ModelJob? head))
        {
            ModelJob? next = NextWith(head);
            if (
                next is not { KeepsPlace: false, Attempt: 0, MaxAttempts: > 1, AllLimits.Count: 0 }
                || TypeOf(next) != TypeOf(head)
                || !isAvailable(next)
            )
                continue;
            (head.KeptPosition, next.KeptPosition) = (HeadPosition, next.GroupWaitPosition);
            request.Granted.Add(next);
            heads.Enqueue(head);
            yield return next;
        }
    }

    private static string? TypeOf(ModelJob job) => (string?)job.Spec.Content["type"];

    private IEnumerable<ModelJob> WaitingWith(ModelJob job) => Waiting(job.Queue, numberOf(job.Group!));
}
