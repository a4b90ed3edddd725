namespace RaftQueue.Jobs;

/// <summary>
/// An index in memory of the schedules with <see cref="ScheduleRecord.IsPostponed"/>, by the hash of their queue's name. Its
/// results depend only on the pages.
/// </summary>
internal sealed class PostponedSchedules
{
    private readonly SortedSet<(long Queue, long Slot)> _all = [];

    // Includes every existing queue that has a postponed schedule. Any other queue is dropped when it is looked at, so that
    // schedules without a queue cost nothing per entry.
    private readonly SortedSet<long> _candidates = [];

    public bool IsEmpty => _all.Count == 0;

    /// <summary>The slot of the first schedule, or 0 if there is none.</summary>
    public long First => IsEmpty ? 0 : _all.Min.Slot;

    public void Add(long queue, long slot)
    {
        _all.Add((queue, slot));
        _candidates.Add(queue);
    }

    public void Remove(long queue, long slot)
    {
        if (_all.Remove((queue, slot)) && FirstOf(queue) == 0)
            _candidates.Remove(queue);
    }

    public void QueueCreated(long queue)
    {
        if (!IsEmpty && FirstOf(queue) != 0)
            _candidates.Add(queue);
    }

    /// <summary>Returns the slot of the first schedule whose queue exists, or 0 if there is none.</summary>
    /// <param name="hasQueue">Returns whether the queue of the schedule in a slot exists.</param>
    public long FirstWithQueue(Predicate<long> hasQueue)
    {
        for (; _candidates.Count > 0; _candidates.Remove(_candidates.Min))
        {
            long slot = FirstOf(_candidates.Min);
            if (hasQueue(slot))
                return slot;
        }

        return 0;
    }

    private long FirstOf(long queue) => _all.GetViewBetween((queue, 0), (queue, long.MaxValue)).Min.Slot;
}
