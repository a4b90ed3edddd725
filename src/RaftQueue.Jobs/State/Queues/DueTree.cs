using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The jobs of one queue that are waiting for their due time, ordered by (time, sequence). Only the first has a timer in the
/// shard's <see cref="Timers"/>.
/// </summary>
internal sealed class DueTree(LsmTree tree, PageNumber queue, bool isRetry)
{
    private TreeEntry _head; // the first entry, which has the timer; its sequence is 0 if the tree is empty

    public void Load() => tree.TryFirst(out _head);

    /// <summary>
    /// The underlying tree. Callers must not modify it, because the timer for the earliest job would not be updated.
    /// </summary>
    public LsmTree Entries => tree;

    /// <summary>Returns whether any scheduled job has reached its due time but has not been made ready yet.</summary>
    public bool HasDue(long now) => _head.Minor != 0 && _head.Major <= now;

    /// <summary>
    /// Adds a job that is not in the tree yet. <paramref name="isLarge"/> is true if the shard holds enough data that merging
    /// recent insertions into the main tree pays off.
    /// </summary>
    public void Insert(Timers timers, long time, ulong sequence, long slot, bool isLarge)
    {
        var entry = new TreeEntry(time, (long)sequence, slot);
        tree.Insert(entry, isLarge);
        if (_head.Minor == 0 || entry.IsBefore(_head))
            MoveHead(timers, entry);
    }

    public void Remove(Timers timers, long time, ulong sequence, long slot)
    {
        var entry = new TreeEntry(time, (long)sequence, slot);
        Primitives.Invariant.That(tree.Remove(entry), "a scheduled job is in its due tree");
        if (entry != _head)
            return;
        tree.TryFirst(out TreeEntry next);
        MoveHead(timers, next);
    }

    private void MoveHead(Timers timers, in TreeEntry head)
    {
        long value = ((long)queue.Value << 1) | (isRetry ? 1L : 0L);
        if (_head.Minor != 0)
            timers.Remove(TimerKind.Due, _head.Major, (ulong)_head.Minor, value);
        _head = head;
        if (head.Minor != 0)
            timers.Insert(TimerKind.Due, head.Major, (ulong)head.Minor, value);
    }
}
