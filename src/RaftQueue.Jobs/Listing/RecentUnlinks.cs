using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Remembers the neighbors of the jobs that recently left a linked list, so that a listing can continue after the job of its
/// cursor has left. It is not part of the replicated state, but every node derives the same items from the same entries.
/// </summary>
/// <remarks>
/// Most jobs leave at the head of their list, because they are leased or removed. That needs no item: no job precedes them, and
/// the job's fence or its absence shows what has happened.
/// </remarks>
/// <param name="since">The index up to which no items are available.</param>
internal sealed class RecentUnlinks(LogIndex since)
{
    private const int Capacity = 16_384;

    private readonly Queue<Unlink> _items = new();

    /// <summary>The items of all entries after this one are available.</summary>
    public long KnownSince { get; private set; } = since.Value;

    public void Add(long slot, in JobRecord job, in ListMark now)
    {
        if (_items.Count == Capacity)
            KnownSince = _items.Dequeue().At.Index;
        _items.Enqueue(new Unlink(slot, job.Sequence, job.Fence, job.Previous, job.Next, now));
    }

    /// <summary>
    /// Replaces a job that was in a list at the time of <paramref name="mark"/> by the nearest neighbor for which no unlink is
    /// known, or by 0 at the end of the list. That job was in the list at the time of the new <paramref name="mark"/>.
    /// </summary>
    public long Follow(long slot, ref ListMark mark, bool isBackward)
    {
        long markedAt = mark.Index;
        foreach (Unlink item in _items.SkipWhile(item => item.At.Index <= markedAt))
        {
            if (item.Slot == slot && mark.Covers(item.Sequence, item.Fence))
                (slot, mark) = (isBackward ? item.Previous : item.Next, item.At);
        }

        return slot;
    }

    private readonly record struct Unlink(long Slot, ulong Sequence, ulong Fence, long Previous, long Next, ListMark At);
}

/// <summary>A point in a shard's history: a log index, and upper bounds of a job's sequence and fence at that time.</summary>
internal readonly record struct ListMark(long Index, ulong Sequence, ulong Fence)
{
    /// <summary>Returns whether a job has been neither created nor leased since.</summary>
    public bool Covers(ulong sequence, ulong fence) => sequence <= Sequence && fence <= Fence;
}
