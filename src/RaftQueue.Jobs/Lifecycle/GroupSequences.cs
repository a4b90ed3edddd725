using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// Implements ordered batches. A sequence is the head of a serial group and the jobs after it, leased by one request. See
/// docs/decisions/0041-order-does-not-depend-on-timing.md.
/// </summary>
/// <remarks>
/// Each member holds a group slot while it is leased, and has a stored position in the group's wait list. A member whose lease
/// ends unfinished returns there. The group admits its first waiting job only when no slot is held, so neither the order of the
/// outcomes nor their delays can change the order of the jobs. Membership ends when the job is admitted or leaves the group.
/// </remarks>
internal sealed class GroupSequences(ShardState state, JobGroups groups) : JobStorePart(state)
{
    public static bool IsMember(QueueState queue, long slot, in JobRecord job) =>
        job.Has(JobFlags.Grouped) && queue.Groups.TryGetPosition(slot, out _);

    /// <summary>Returns whether a job that has just been leased from the ready jobs may begin a sequence.</summary>
    public bool MayBegin(QueueState queue, in JobRecord head, scoped in LeaseCommand command) =>
        head.Has(JobFlags.Grouped)
        && queue is { HasLimits: false, Settings.GroupConcurrency: 1 }
        && MayShareCall(head, earlierAttempts: head.Attempt - 1)
        && command.AllowsSequenceOf(TypeOf(head))
        && queue.Groups.HasCapacity(groups.GroupOf(head), concurrency: 2); // A lowered setting can leave other slots in use.

    /// <summary>Returns whether the request asks for a whole batch of the job's group.</summary>
    public bool IsFilledByGroup(in JobRecord job, scoped in LeaseCommand command) =>
        command.OrderedBatchSize > 1 && job.Has(JobFlags.Grouped) && command.AllowsSequenceOf(TypeOf(job));

    /// <summary>Returns whether the job is a member that an unfinished member precedes.</summary>
    public bool HasEarlierMember(QueueState queue, long slot, in JobRecord job)
    {
        if (!job.Has(JobFlags.Grouped) || !queue.Groups.TryGetPosition(slot, out TreeEntry own))
            return false;
        long group = groups.GroupOf(job);
        if (Precedes(queue.Groups.FirstWaiting(group)))
            return true;
        for (TreeEntry at = default; queue.Groups.TryNextOf(group, ref at, waits: false); )
        {
            if (Precedes(at.Value))
                return true;
        }

        return false;

        bool Precedes(long other) =>
            other != 0 && queue.Groups.TryGetPosition(other, out TreeEntry position) && position.Minor < own.Minor;
    }

    /// <summary>Returns the slot of the job that may follow the last job of a sequence, or 0.</summary>
    public long SuccessorOf(QueueState queue, in JobRecord last)
    {
        long slot = groups.NextWaiting(queue, groups.GroupOf(last));
        // The positions of members are compared by turn, which says nothing about a job that keeps its place.
        if (slot == 0 || _jobs.Load(slot) is not { KeepsPlace: false } next)
            return 0;
        byte[] type = TypeOf(last).ToArray();
        return next.RunAt <= _entry.Now && MayShareCall(next, next.Attempt) && TypeOf(next).SequenceEqual(type) ? slot : 0;
    }

    /// <summary>Returns a member that is in no list to its position, and saves it. Returns false for any other job.</summary>
    public bool TryReturn(QueueState queue, long slot, ref JobRecord job)
    {
        if (!job.Has(JobFlags.Grouped) || !queue.Groups.TryGetPosition(slot, out TreeEntry position))
            return false;
        long group = groups.GroupOf(job);
        if (job.Has(JobFlags.HasGroupSlot))
            JobGroups.ReleaseGroupSlot(queue, group, slot, ref job);
        job.Clear(JobFlags.Returned);
        groups.WaitForTurn(queue, slot, ref job, turn: position.Minor, sinceMs: position.Value);
        groups.TryAdmitNext(queue, group);
        job = _jobs.Load(slot);
        return true;
    }

    /// <summary>
    /// Called before a group's head is leased again. A late ack of a successor would then leave A B A instead of A B A B.
    /// </summary>
    public void InvalidateSuccessorTokens(QueueState queue, in JobRecord head)
    {
        long group = groups.GroupOf(head);
        for (
            TreeEntry at = default;
            queue.Groups.TryNextOf(group, ref at, waits: true) && queue.Groups.TryGetPosition(at.Value, out _);

        )
        {
            JobRecord member = _jobs.Load(at.Value);
            LeaseEnd before = member.LastEnd;
            JobLifecycle.InvalidateExpiredToken(ref member);
            if (member.LastEnd != before)
                _jobs.Save(at.Value, member);
        }
    }

    /// <summary>A failure of the call must not use a job's last attempt, and a job that has failed may be the cause.</summary>
    private bool MayShareCall(in JobRecord job, uint earlierAttempts) =>
        earlierAttempts == 0 && job.MaxAttempts > 1 && _jobs.LimitsOf(job).IsEmpty;

    private ReadOnlySpan<byte> TypeOf(in JobRecord job) => JobContent.FindText(_jobs.Rare(job).Content, ContentField.Type);
}
