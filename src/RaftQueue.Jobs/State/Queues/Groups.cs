using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The job groups of one queue. Each group has a fixed number of slots. A due job acquires a group slot, or waits for one in the
/// group's wait list, and keeps it until the job finishes. A group with no due or running jobs takes no space.
/// </summary>
/// <remarks>
/// A group is identified by a 48-bit hash. If two groups collide, their jobs take turns as if they were one group.
/// </remarks>
internal sealed class Groups(PageStore pages, PageNumber queue, int headerOffset, int sizesOffset, int positionsOffset)
{
    public const int HeaderSize = 3 * OrderedTree.HeaderSize;

    /// <summary>The turn of a sequence's first job or a displaced one. It precedes all others and has no arrival time.</summary>
    public const long FirstTurn = 0;

    // Up to this many holders of a group are counted by reading their entries, which span a few pages. A larger group stores its
    // size.
    private const int MaxCountedHolders = 1_000;

    // The jobs that hold a group slot, keyed by (group, the job's sequence number).
    private readonly OrderedTree _holders = new(pages, queue, headerOffset);

    // The jobs that are waiting for a group slot, keyed by (group, arrival number in the wait list).
    private readonly OrderedTree _waiting = new(pages, queue, headerOffset + OrderedTree.HeaderSize);

    // The waiting jobs of all groups, as (0, arrival number, slot).
    private readonly OrderedTree _byArrival = new(pages, queue, headerOffset + (2 * OrderedTree.HeaderSize));

    // The number of holders of each group that has more than `MaxCountedHolders`, as (group, 0, number).
    private readonly OrderedTree _sizes = new(pages, queue, sizesOffset);

    // Where the jobs of sequences return to their wait lists, as (slot, turn, arrival time).
    private readonly OrderedTree _positions = new(pages, queue, positionsOffset);

    /// <summary>The record slot of the job that has waited longest for any group, or 0 if none is waiting.</summary>
    public long LongestWaiting => _byArrival.TryFirst(out TreeEntry first) ? first.Value : 0;

    public long WaitingCount => _waiting.Count;

    /// <summary>Returns whether fewer than <paramref name="concurrency"/> jobs hold a slot of the group.</summary>
    public bool HasCapacity(long group, int concurrency) =>
        concurrency > MaxCountedHolders
            ? !TrySize(group, out TreeEntry size) || size.Value < concurrency
            : CountHolders(group, concurrency) < concurrency;

    /// <summary>Gives a job a slot. Only a sequence, of at most 1,000 jobs, may exceed <paramref name="concurrency"/>.</summary>
    public void AcquireSlot(long group, ulong sequence, long slot, int concurrency)
    {
        Invariant.That(_holders.Insert(new TreeEntry(group, (long)sequence, slot)), "a job holds at most one slot of its group");
        if (concurrency <= MaxCountedHolders)
            return;
        if (TrySize(group, out TreeEntry size))
            Resize(size, size.Value + 1);
        else if (CountHolders(group, MaxCountedHolders + 1) > MaxCountedHolders)
            _sizes.Insert(new TreeEntry(group, 0, MaxCountedHolders + 1));
    }

    public void ReleaseSlot(long group, ulong sequence, long slot)
    {
        Invariant.That(
            _holders.Remove(new TreeEntry(group, (long)sequence, slot)),
            "a job releases only a group slot that it holds"
        );
        if (TrySize(group, out TreeEntry size))
            Resize(size, size.Value - 1);
    }

    public void Wait(long group, long turn, long slot)
    {
        Invariant.That(_waiting.Insert(new TreeEntry(group, turn, slot)), "turns in a group's wait list are unique");
        if (turn != FirstTurn)
            _byArrival.Insert(new TreeEntry(0, turn, slot));
    }

    public void StopWaiting(long group, long turn, long slot)
    {
        Invariant.That(_waiting.Remove(new TreeEntry(group, turn, slot)), "a blocked job is in its group's wait list");
        _byArrival.Remove(new TreeEntry(0, turn, slot));
    }

    public bool TryGetPosition(long slot, out TreeEntry position) =>
        _positions.TryNext(new TreeEntry(slot - 1, TreeEntry.MaxMinor, TreeEntry.MaxValue), out position)
        && position.Major == slot;

    /// <summary>Stores a job's position. A job that has one keeps it.</summary>
    public void KeepPosition(long slot, long turn, long sinceMs)
    {
        if (!TryGetPosition(slot, out _))
            _positions.Insert(new TreeEntry(slot, turn, sinceMs));
    }

    /// <summary>Returns whether the job had a position.</summary>
    public bool RemovePosition(long slot) => TryGetPosition(slot, out TreeEntry position) && _positions.Remove(position);

    /// <summary>Returns the record slot of the first job in the group's wait list, or 0 if the list is empty.</summary>
    public long FirstWaiting(long group) =>
        _waiting.TryNext(new TreeEntry(group, 0, 0), out TreeEntry first) && first.Major == group ? first.Value : 0;

    /// <summary>
    /// Advances to the group's next job that holds a group slot or, if <paramref name="waits"/> is true, is waiting for one.
    /// Returns false after the last job.
    /// </summary>
    public bool TryNextOf(long group, ref TreeEntry at, bool waits)
    {
        TreeEntry after = at == default ? new TreeEntry(group, 0, 0) : at;
        return (waits ? _waiting : _holders).TryNext(after, out at) && at.Major == group;
    }

    /// <summary>
    /// Finds the waiting job that follows <c>after</c>, ordered by group and then by arrival in the group's wait list. It works
    /// even if <c>after</c> has since been removed.
    /// </summary>
    public bool TryNext(in TreeEntry after, out TreeEntry next) => _waiting.TryNext(after, out next);

    private int CountHolders(long group, int max) =>
        _holders.CountBetween(new TreeEntry(group, 0, 0), new TreeEntry(group, TreeEntry.MaxMinor, TreeEntry.MaxValue), max);

    private bool TrySize(long group, out TreeEntry size) =>
        _sizes.TryNext(new TreeEntry(group, 0, 0), out size) && size.Major == group;

    private void Resize(in TreeEntry size, long holders)
    {
        // Inserting first keeps the tree from freeing and reallocating its only page.
        if (holders > MaxCountedHolders)
            _sizes.Insert(size with { Value = holders });
        _sizes.Remove(size);
    }
}
