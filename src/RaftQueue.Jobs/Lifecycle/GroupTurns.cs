using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// Makes groups take turns job by job. The ready jobs of a group that have the same priority and named limits form a subqueue.
/// Only its head is in the queue's delivery order, which is a ready list or the wait list of those limits. When the head is
/// leased, the next job of the subqueue joins the end of that order.
/// </summary>
/// <remarks>
/// The limits are part of a subqueue's identity, so that a head that a limit holds back never hides a job that could start.
/// Released jobs are in no subqueue. See docs/decisions/0041-order-does-not-depend-on-timing.md.
/// </remarks>
internal sealed class GroupTurns(ShardState state, LimitedJobs limited) : JobStorePart(state)
{
    /// <summary>
    /// Adds a job that is becoming ready to its subqueue. Returns false if it belongs in none. The caller must save the job.
    /// </summary>
    public bool TryEnter(QueueState queue, long slot, ref JobRecord job)
    {
        if (!MayHaveGroup(queue, job) || KeyOf(job) is not { } key)
            return false;
        queue.Record.JobsInSubqueues++;
        if (job.IsLimited)
            limited.Count(queue, job, 1);
        long turn = ++queue.Record.LastTurn;
        if (!queue.Subqueues.IsEmpty(key))
        {
            job.Previous = turn;
            queue.Subqueues.AddToBacklog(key, slot, job);
            return true;
        }

        queue.Subqueues.AddHead(key, turn, slot);
        long joinedAt = job.RunAt < _entry.Now ? _entry.Now : 0;
        Link(queue, slot, ref job, new Place(turn, joinedAt, queue.Ready(job.Priority).Tail));
        return true;
    }

    /// <summary>
    /// Removes a ready job from its subqueue and from the delivery order. Returns false if it is in no subqueue.
    /// </summary>
    /// <param name="usesTurn">
    /// Whether the job is being leased. Otherwise, the next job inherits the head's place, so that a group whose jobs keep
    /// expiring or being cancelled is not starved.
    /// </param>
    public bool TryLeave(QueueState queue, long slot, ref JobRecord job, bool usesTurn)
    {
        Span<TreeEntry> firstTwo = stackalloc TreeEntry[2];
        int count = CopyFirst(queue, job, out Subqueues.Key key, firstTwo);
        if (count == 0)
            return false;
        if (firstTwo[0].Value == slot)
        {
            LeaveAsHead(queue, key, firstTwo[..count], ref job, usesTurn);
        }
        else
        {
            if (!queue.Subqueues.TryRemoveFromBacklog(key, slot, job))
                return false;
            if (job.IsLimited)
                limited.Count(queue, job, -1);
            job.Previous = 0L;
        }

        queue.Record.JobsInSubqueues--;
        return true;
    }

    /// <summary>
    /// Chooses between the next job that has named limits and the next job that has none, and returns its slot. A subqueue's
    /// head counts from when it joined the delivery order, because by due time an old backlog would always win.
    /// </summary>
    public long FirstOf(QueueState queue, long limitedSlot, long plainSlot)
    {
        JobRecord job = _jobs.Load(limitedSlot);
        JobRecord plain = _jobs.Load(plainSlot);
        int order = RankOf(job).CompareTo(RankOf(plain));
        Span<TreeEntry> head = stackalloc TreeEntry[1];
        if (order == 0 && CopyFirst(queue, plain, out _, head) > 0 && head[0].Value == plainSlot)
            order = ((long)job.Previous).CompareTo(Subqueues.TurnOf(head[0]));
        if (order == 0)
            order = (job.Next != 0 ? ((long)job.Next, ulong.MaxValue) : AgeOf(job)).CompareTo(AgeOf(plain));
        return order < 0 ? limitedSlot : plainSlot;
    }

    private static (int Priority, bool IsNew) RankOf(in JobRecord job) => (-job.Priority, !job.Has(JobFlags.Returned));

    private static (long RunAt, ulong Sequence) AgeOf(in JobRecord job) => (job.RunAt, job.Sequence);

    private static bool MayHaveGroup(QueueState queue, in JobRecord job) =>
        job.Has(JobFlags.Grouped) || queue.Record.HasUnorderedGroups;

    /// <summary>Returns the subqueue in which the job belongs, or null if the job has no group.</summary>
    private Subqueues.Key? KeyOf(in JobRecord job)
    {
        RareFields rare = _jobs.Rare(job);
        if (rare.Group.IsEmpty)
            return null;
        // The lowest bit keeps jobs with and without limits apart even if their hashes collide.
        long group = _state.NumberOf(rare.Group);
        return new Subqueues.Key(job.IsLimited ? (group ^ _state.NumberOf(rare.Limits)) | 1 : group & ~1, job.Priority);
    }

    /// <summary>Copies the first jobs of the subqueue that a ready job may be in, and returns their number.</summary>
    private int CopyFirst(QueueState queue, in JobRecord job, out Subqueues.Key key, Span<TreeEntry> into)
    {
        key = default;
        if (queue.Record.JobsInSubqueues == 0 || job.Has(JobFlags.Returned) || !MayHaveGroup(queue, job))
            return 0;
        if (KeyOf(job) is not { } found)
            return 0;
        key = found;
        return queue.Subqueues.CopyFirst(key, into);
    }

    private void LeaveAsHead(QueueState queue, Subqueues.Key key, Span<TreeEntry> firstTwo, ref JobRecord job, bool usesTurn)
    {
        TreeEntry head = firstTwo[0];
        var place = new Place(Subqueues.TurnOf(head), JoinedAt: job.Next, After: job.Previous);
        queue.Subqueues.RemoveHead(head, job);
        if (job.IsLimited)
        {
            limited.Leave(queue, head.Value, ref job);
            job.Next = 0L;
        }
        else
        {
            _operations.BeforeUnlink(head.Value, job.Next);
            _jobs.Unlink(ref queue.Ready(job.Priority), ref job);
        }

        if (firstTwo is not [_, var first])
            return;
        if (usesTurn)
            place = new Place(++queue.Record.LastTurn, _entry.Now, queue.Ready(job.Priority).Tail);
        JobRecord next = _jobs.Load(first.Value);
        // The job may move to a position that a bulk operation's scan has already passed, or has yet to reach.
        _operations.BeforeChange(first.Value, next);
        _operations.CountArrival(next.Queue);
        // A head's turn is compared only with the turns of jobs that have limits. If none is ready, they will all get later
        // turns, so the job's earlier turn gives the same order and saves two changes to the tree.
        if (queue.Record.ReadyLimited > 0)
            queue.Subqueues.SetTurn(key, first, place.Turn);
        Link(queue, first.Value, ref next, place);
        _jobs.Save(first.Value, next);
    }

    private void Link(QueueState queue, long slot, ref JobRecord job, Place place)
    {
        if (!job.IsLimited)
        {
            _jobs.InsertAfter(ref queue.Ready(job.Priority), place.After, slot, ref job);
            return;
        }

        (job.Previous, job.Next) = (place.Turn, place.JoinedAt);
        limited.EnterWaitList(queue, slot, job, isCounted: true);
    }

    /// <summary>A head's place in the delivery order.</summary>
    /// <param name="Turn">The arrival number (see <see cref="QueueRecord.LastTurn"/>).</param>
    /// <param name="JoinedAt">For a job with limits, when it got the place, or 0 if it got it when it became due.</param>
    /// <param name="After">For a job without limits, the slot of the previous job in the ready list, or 0.</param>
    private readonly record struct Place(long Turn, long JoinedAt, long After);
}
