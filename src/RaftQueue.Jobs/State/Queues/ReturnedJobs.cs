using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The ready jobs of one queue that were leased and then released. They are delivered before the other jobs of their priority, in
/// their original order (by due time, then by enqueue order), regardless of the order of release.
/// </summary>
internal sealed class ReturnedJobs(PageStore pages, PageNumber queue, int headerOffset)
{
    // The time field of a tree key holds the inverted priority (0 for the highest), followed by the due time. The due time takes
    // 44 bits, which last until the year 2527.
    private const int DueBits = 44;
    private const long LatestDue = (1L << DueBits) - 1;

    private readonly OrderedTree _tree = new(pages, queue, headerOffset);

    public long Count { get; private set; }

    public void Load() => Count = _tree.Count;

    public void Add(in JobRecord job, long slot)
    {
        Invariant.That(_tree.Insert(EntryOf(job, slot)), "a returned job is added only once");
        Count++;
    }

    public void Remove(in JobRecord job, long slot)
    {
        Invariant.That(_tree.Remove(EntryOf(job, slot)), "a job flagged as returned is in the tree of returned jobs");
        Count--;
    }

    /// <summary>Returns the slot of the first job of this priority, in order of due time, or 0 if there is none.</summary>
    public long First(int priority)
    {
        if (Count == 0)
            return 0;
        long before = TimeOf(priority, dueAt: 0);
        bool isFound = _tree.TryNext(new TreeEntry(before, 0, 0), out TreeEntry first) && first.Major <= before + LatestDue;
        return isFound ? first.Value : 0;
    }

    /// <summary>
    /// Finds the job that follows <c>after</c> in delivery order. It works even if <c>after</c> has since been removed.
    /// </summary>
    public bool TryNext(in TreeEntry after, out TreeEntry next) => _tree.TryNext(after, out next);

    private static TreeEntry EntryOf(in JobRecord job, long slot) =>
        new(TimeOf(job.Priority, job.RunAt), (long)job.Sequence, slot);

    private static long TimeOf(int priority, long dueAt) =>
        ((long)(JobLimits.MaxPriority - priority) << DueBits) | Math.Min(dueAt, LatestDue);
}
