using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// Enforces job groups. The jobs of a group run one at a time, or up to the queue's <c>groupConcurrency</c>, in the order in
/// which they became due. A job that holds a group slot is ready, leased or postponed; a due job without one is
/// blocked. A freed group slot goes to the first job in the group's wait list. <see cref="GroupTurns"/> decides in which order
/// the ready jobs of different groups are delivered.
/// </summary>
internal sealed class JobGroups(ShardState state, StateChanges states) : JobStorePart(state)
{
    /// <summary>
    /// The maximum number of jobs, held back by busy groups or exhausted limits, that a lease request skips when it looks for
    /// jobs to lease before their due time.
    /// </summary>
    private const int MaxSkippedWhenPullingAhead = 100;

    /// <summary>
    /// Returns the number that identifies a group in the store. A purge visits groups in the order of these numbers.
    /// </summary>
    public long GroupNumber(ReadOnlySpan<byte> group) => _state.NumberOf(group);

    public long GroupOf(in JobRecord job) => GroupNumber(_jobs.Rare(job).Group);

    /// <summary>Records in a new job whether its group is ordered or unordered, if it has one.</summary>
    public void Assign(QueueState queue, scoped in JobSpec spec, ref JobRecord job, ref RareFields rare)
    {
        if (!rare.Group.IsEmpty)
        {
            job.Set(JobFlags.Grouped);
        }
        else if (!spec.UnorderedGroup.IsEmpty)
        {
            rare.Group = spec.UnorderedGroup;
            queue.Record.HasUnorderedGroups = true;
        }
    }

    /// <summary>
    /// Counts a due job against its group's concurrency limit, unless it has no group or already counts. If the group is at its
    /// limit or other jobs are waiting for it, blocks the job, saves it and returns false.
    /// </summary>
    public bool TryEnterGroup(QueueState queue, long slot, ref JobRecord job)
    {
        if (!job.Has(JobFlags.Grouped) || job.Has(JobFlags.HasGroupSlot))
            return true;
        long group = GroupOf(job);
        if (IsOpen(queue, group) || (job.KeepsPlace && states.Places.TryGoAhead(queue, group, job)))
        {
            AcquireGroupSlot(queue, group, slot, ref job);
            return true;
        }

        WaitForTurn(queue, slot, ref job, ++queue.Record.LastTurn, _entry.Now);
        return false;
    }

    /// <summary>Blocks the job and saves it. Its group's wait list is ordered by <paramref name="turn"/>.</summary>
    public void WaitForTurn(QueueState queue, long slot, ref JobRecord job, long turn, long sinceMs)
    {
        (job.Previous, job.Next) = (turn, sinceMs);
        long group = GroupOf(job);
        queue.Groups.Wait(group, turn, slot);
        if (job.KeepsPlace)
            queue.PlaceKeepers.Add(group, job.Sequence, slot);
        job.State = JobState.Blocked;
        states.Enter(queue, slot, job);
        _queues.MarkDirty(queue);
        _jobs.Save(slot, job);
    }

    /// <summary>Undoes <see cref="WaitForTurn"/>, except for the job's state and its counters.</summary>
    public void StopWaiting(QueueState queue, long slot, ref JobRecord job)
    {
        long group = GroupOf(job);
        queue.Groups.StopWaiting(group, job.Previous, slot);
        if (job.KeepsPlace)
            queue.PlaceKeepers.Remove(group, job.Sequence, slot);
        (job.Previous, job.Next) = (0L, 0L);
    }

    /// <inheritdoc cref="GroupPlaces.NextWaiting"/>
    public long NextWaiting(QueueState queue, long group) => states.Places.NextWaiting(queue, group);

    /// <summary>
    /// Returns whether another job of the group may start: the group is below its concurrency limit, and none of its jobs is
    /// waiting.
    /// </summary>
    public static bool IsOpen(QueueState queue, long group) =>
        queue.Groups.HasCapacity(group, queue.Settings.GroupConcurrency) && queue.Groups.FirstWaiting(group) == 0;

    public static void AcquireGroupSlot(QueueState queue, long group, long slot, ref JobRecord job)
    {
        queue.Groups.AcquireSlot(group, job.Sequence, slot, queue.Settings.GroupConcurrency);
        job.Set(JobFlags.HasGroupSlot);
    }

    /// <summary>
    /// A group lets only a limited number of its jobs be ready or running at once. This releases the job's place among them and
    /// admits the group's next waiting job. Called when the job has finished or must wait again. The job must not be in any list.
    /// </summary>
    public void LeaveGroup(QueueState queue, long slot, ref JobRecord job)
    {
        if (job.Has(JobFlags.Grouped))
            queue.Groups.RemovePosition(slot);
        if (!job.Has(JobFlags.HasGroupSlot))
            return;
        long group = GroupOf(job);
        ReleaseGroupSlot(queue, group, slot, ref job);
        TryAdmitNext(queue, group);
    }

    public static void ReleaseGroupSlot(QueueState queue, long group, long slot, ref JobRecord job)
    {
        queue.Groups.ReleaseSlot(group, job.Sequence, slot);
        job.Clear(JobFlags.HasGroupSlot);
        if (job.LastEnd == LeaseEnd.WaitHoldingGroup)
            job.LastEnd = LeaseEnd.Release;
    }

    /// <summary>
    /// Handles the slot of a job that was released with dependencies. The job keeps it only if its group runs one job at a time,
    /// because no other group has an order to protect. The job must not be in any list.
    /// </summary>
    public void BeginWait(QueueState queue, long slot, ref JobRecord job)
    {
        if (queue.Settings.GroupConcurrency > 1)
            LeaveGroup(queue, slot, ref job);
        else if (job.Has(JobFlags.HasGroupSlot))
            job.LastEnd = LeaseEnd.WaitHoldingGroup;
    }

    /// <summary>
    /// Returns whether the job has held its group since its last wait began, and has not resumed. <see cref="WaitRules"/> keeps
    /// the descendants of such a job out of that group.
    /// </summary>
    public static bool IsHeldForWait(ShardState state, in JobRecord job) =>
        job.LastEnd == LeaseEnd.WaitHoldingGroup
        && state.Queues.At(job.Queue).Settings.GroupConcurrency == 1
        && state.Jobs.HasWaits(job);

    /// <summary>
    /// Unblocks the first waiting job of a group. Returns false if no job is waiting or the group is at its concurrency limit.
    /// </summary>
    public bool TryAdmitNext(QueueState queue, long group)
    {
        long slot = NextWaiting(queue, group);
        if (slot == 0 || !queue.Groups.HasCapacity(group, queue.Settings.GroupConcurrency))
            return false;
        JobRecord job = _jobs.Load(slot);
        states.AdmitToGroup(queue, group, slot, ref job);
        return true;
    }

    /// <summary>
    /// If a settings change has raised <c>groupConcurrency</c> or ended <c>onDead: hold</c>, sets a timer that unblocks the jobs
    /// that are waiting for their group.
    /// </summary>
    public void ScheduleAdmission(QueueState queue, int previousConcurrency)
    {
        bool releasesGroups = queue.Record.HeldGroups > 0 && !queue.Settings.HoldsGroupsAtDead;
        if (queue.Settings.GroupConcurrency <= previousConcurrency && !releasesGroups)
            return;
        queue.Record.AdmittedThrough = 0;
        if (queue.Record.IsAdmitting)
            return;
        queue.Record.IsAdmitting = true;
        _timers.Insert(TimerKind.Groups, _entry.Now, 0, queue.Page.Value);
    }

    /// <summary>
    /// Performs one step of unblocking jobs after <c>groupConcurrency</c> was raised: makes one waiting job ready, or advances to
    /// the next group. The timer stays set until all groups have been visited.
    /// </summary>
    public void AdmitNext(QueueState queue, in TreeEntry timer)
    {
        _queues.MarkDirty(queue);
        var last = new TreeEntry(queue.Record.AdmittedThrough, TreeEntry.MaxMinor, TreeEntry.MaxValue);
        if (queue.Groups.TryNext(last, out TreeEntry next))
        {
            if (!TryAdmitNext(queue, next.Major))
                queue.Record.AdmittedThrough = next.Major;
            return;
        }

        _timers.Remove(timer);
        queue.Record.IsAdmitting = false;
    }

    /// <summary>
    /// Finds the earliest scheduled job that can be leased before it is due. The job must be due no later than
    /// <paramref name="until"/>, and must neither sleep nor be held back by its group or a limit. <paramref name="skipped"/>
    /// collects the group of each skipped job, so that later jobs of that group do not overtake it. <paramref name="entry"/> is
    /// the last job examined.
    /// </summary>
    public bool TryFirstAhead(QueueState queue, long until, ref TreeEntry entry, ref List<long?>? skipped)
    {
        while (skipped is not { Count: >= MaxSkippedWhenPullingAhead })
        {
            TreeEntry last = entry;
            if (
                !(
                    skipped is null
                        ? queue.Scheduled.Entries.TryFirst(out entry)
                        : queue.Scheduled.Entries.TryNext(last, out entry)
                )
            )
                return false;
            if (entry.Major > until)
                return false;
            JobRecord job = _jobs.Load(entry.Value);
            long? group = job.Has(JobFlags.Grouped) ? GroupOf(job) : null;
            bool hasTurn =
                group is null
                || job.Has(JobFlags.HasGroupSlot)
                || (IsOpen(queue, group.Value) && skipped?.Contains(group) != true);
            if (hasTurn && !job.Has(JobFlags.Returned) && states.Limited.HasCapacity(job))
                return true;
            (skipped ??= []).Add(group);
        }

        return false;
    }

    public bool HasAhead(QueueState queue, long until)
    {
        TreeEntry first = default;
        List<long?>? skipped = null;
        return queue.Scheduled.HasDue(until) && TryFirstAhead(queue, until, ref first, ref skipped);
    }
}
