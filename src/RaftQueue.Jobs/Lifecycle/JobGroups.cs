using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// Jobs of one group run one at a time, or as many as the queue's <c>groupConcurrency</c> says, in the order in which they became due. A job that has a
/// place in its group is ready, leased, or waits for another attempt; one that is due and has none is blocked. A place that becomes free goes to the next
/// in line, which stands behind all that are ready then: so groups take turns.
/// </summary>
internal sealed class JobGroups(ShardState state, StateChanges states) : JobStorePart(state)
{
    /// <summary>At how many jobs of busy groups and full limits a request goes by that pulls jobs ahead.</summary>
    private const int MostPassedAhead = 100;

    /// <summary>By what the store knows a group, and in which order a purge goes through them.</summary>
    public long GroupNumber(ReadOnlySpan<byte> group) => _state.NumberOf(group);

    public long GroupOf(in JobRecord job) => GroupNumber(_jobs.Rare(job).Group);

    /// <summary>A job that is due takes a place in its group. False when it is blocked, and saved.</summary>
    public bool TryEnterGroup(QueueState queue, long slot, ref JobRecord job)
    {
        if (!job.Has(JobFlags.Grouped) || job.Has(JobFlags.HasPlace)) return true;
        long group = GroupOf(job);
        if (IsOpen(queue, group))
        {
            TakePlace(queue, group, slot, ref job);
            return true;
        }

        job.Previous = ++queue.Record.LastTurn;
        queue.Groups.Wait(group, job.Previous, slot);
        job.State = JobState.Blocked;
        states.Enter(queue, slot, job);
        _queues.MarkDirty(queue);
        _jobs.Save(slot, job);
        return false;
    }

    /// <summary>No job waits in line before a newcomer, and a place is free.</summary>
    public static bool IsOpen(QueueState queue, long group) =>
        queue.Groups.HasRoom(group, queue.Settings.GroupConcurrency) && queue.Groups.FirstWaiting(group) == 0;

    public static void TakePlace(QueueState queue, long group, long slot, ref JobRecord job)
    {
        queue.Groups.TakePlace(group, job.Sequence, slot);
        job.Set(JobFlags.HasPlace);
    }

    /// <summary>The job is finished, or is to wait for its turn anew; it stands in no list. Its place goes to the next in line.</summary>
    public void LeaveGroup(QueueState queue, long slot, ref JobRecord job)
    {
        if (!job.Has(JobFlags.HasPlace)) return;
        long group = GroupOf(job);
        queue.Groups.LeavePlace(group, job.Sequence, slot);
        job.Clear(JobFlags.HasPlace);
        TryLetIn(queue, group);
    }

    /// <summary>The next in line gets a place. False when no job waits or no place is free.</summary>
    public bool TryLetIn(QueueState queue, long group)
    {
        long slot = queue.Groups.FirstWaiting(group);
        if (slot == 0 || !queue.Groups.HasRoom(group, queue.Settings.GroupConcurrency)) return false;
        JobRecord job = _jobs.Load(slot);
        states.LetIn(queue, group, slot, ref job);
        return true;
    }

    /// <summary>The queue has other settings than before: groups may have more places.</summary>
    public void LetInLater(QueueState queue, int placesBefore)
    {
        if (queue.Settings.GroupConcurrency <= placesBefore) return;
        queue.Record.LetInThrough = 0;
        if (queue.Record.LettingIn) return;
        queue.Record.LettingIn = true;
        _timers.Insert(TimerKind.Groups, _entry.Now, 0, queue.Page.Value);
    }

    /// <summary>One job is let in, or its group passed over; the timer stays until there is no further group.</summary>
    public void LetInNext(QueueState queue, in TreeEntry timer)
    {
        _queues.MarkDirty(queue);
        var last = new TreeEntry(queue.Record.LetInThrough, TreeEntry.MaxSequence, TreeEntry.MaxValue);
        if (queue.Groups.TryNext(last, out TreeEntry next))
        {
            if (!TryLetIn(queue, next.Time)) queue.Record.LetInThrough = next.Time;
            return;
        }

        _timers.Remove(timer);
        queue.Record.LettingIn = false;
    }

    /// <summary>
    /// The earliest job that is scheduled until then and not held back by its group or a limit. <paramref name="passed"/> has the group of each job
    /// that was, and <paramref name="entry"/> is the last of them. Later jobs of those groups must not overtake them.
    /// </summary>
    public bool TryFirstAhead(QueueState queue, long until, ref TreeEntry entry, ref List<long?>? passed)
    {
        while (passed is not { Count: >= MostPassedAhead })
        {
            TreeEntry last = entry;
            if (!(passed is null ? queue.Scheduled.Entries.TryFirst(out entry) : queue.Scheduled.Entries.TryNext(last, out entry))) return false;
            if (entry.Time > until) return false;
            JobRecord job = _jobs.Load(entry.Value);
            long? group = job.Has(JobFlags.Grouped) ? GroupOf(job) : null;
            bool hasTurn = group is null || job.Has(JobFlags.HasPlace) || (IsOpen(queue, group.Value) && passed?.Contains(group) != true);
            if (hasTurn && states.Limited.HasRoom(job)) return true;
            (passed ??= []).Add(group);
        }

        return false;
    }

    public bool HasAhead(QueueState queue, long until)
    {
        TreeEntry first = default;
        List<long?>? passed = null;
        return queue.Scheduled.HasDue(until) && TryFirstAhead(queue, until, ref first, ref passed);
    }
}
