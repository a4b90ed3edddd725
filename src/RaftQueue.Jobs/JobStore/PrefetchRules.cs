namespace RaftQueue.Jobs;

/// <summary>Decides which jobs may wait in a worker.</summary>
/// <remarks>
/// A waiting job holds a lease, so its timeout is running. Restarting that would need a write per job. Without the rule on
/// backlogs, four workers on four groups are up to 38% slower.
/// </remarks>
internal sealed class PrefetchRules(ShardState state) : JobStorePart(state)
{
    /// <summary>A timeout counts from the grant. A worker's longest wait of 100 ms is 1% of this one.</summary>
    private const long MinTimeoutMs = 10_000;

    /// <summary>How many ready jobs of its priority a prefetched job with a group must leave to other workers.</summary>
    private const int MinBacklogJobs = 16;

    /// <summary>
    /// Returns whether the job may be prefetched, provided that it does not <see cref="EndsPrefetch">end prefetching</see>. Its
    /// expiry must count until its real start, and it must not take a permit before it runs. A released job goes only to a free
    /// slot, so that it is not passed from one busy worker to the next.
    /// </summary>
    public bool MayWait(QueueState queue, in JobRecord job) =>
        queue is { HasLimits: false, Settings: { Rate: null, Concurrency: null } }
        && !job.Has(JobFlags.Expires)
        && !job.Has(JobFlags.Returned)
        && _jobs.LimitsOf(job).IsEmpty
        && _jobs.Rare(job) is { TimeoutMs: null or >= MinTimeoutMs } rare
        && (rare.Group.IsEmpty || IsAloneInGroup(queue, job, _state.NumberOf(rare.Group)));

    /// <summary>
    /// Returns whether neither this job, which is about to be leased, nor any later job of the response may be prefetched. Later
    /// jobs delay its ack. If one of them crashed the worker, a finished last attempt would be dead. A group's next job waits for
    /// that ack, which is harmless only if it would wait behind a backlog anyway.
    /// </summary>
    public bool EndsPrefetch(QueueState queue, in JobRecord job) =>
        IsLastAttempt(job) || (IsSerial(queue, job) && !HasBacklog(queue, job.Priority));

    private static bool IsSerial(QueueState queue, in JobRecord job) =>
        job.Has(JobFlags.Grouped) && queue.Settings.GroupConcurrency == 1;

    /// <summary>
    /// Returns whether no other job of the group can start before this one ends. Otherwise, one could overtake it, and released
    /// jobs would return by due time instead of taking turns. A lowered <c>groupConcurrency</c> can leave several slots in use.
    /// </summary>
    private static bool IsAloneInGroup(QueueState queue, in JobRecord job, long group) =>
        IsSerial(queue, job) && queue.Groups.HasCapacity(group, concurrency: 2);

    /// <summary>Returns whether enough jobs are ready for all workers. The leased jobs indicate how many they can take.</summary>
    private bool HasBacklog(QueueState queue, int priority)
    {
        if (queue.Count(JobState.Ready) <= queue.Count(JobState.Leased))
            return false;
        long slot = queue.Ready(priority).Head;
        for (int i = 0; i < MinBacklogJobs && slot != 0; i++)
            slot = _jobs.Load(slot).Next;
        return slot != 0;
    }

    /// <summary>Returns whether the job's next attempt is its last. It reads the run data only near the limit.</summary>
    private bool IsLastAttempt(in JobRecord job)
    {
        if (job.Attempt + 1L < job.MaxAttempts)
            return false;
        _jobs.Run.Load(job.Run);
        return _jobs.Run.CountedAttempts(job) + 1L >= job.MaxAttempts;
    }
}
