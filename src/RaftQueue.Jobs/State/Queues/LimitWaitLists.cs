using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The ready jobs of one queue that have named limits. Jobs with the same set of limits share a wait list, of which only the head
/// can be leased next. A wait list is either open or held by an exhausted limit, so a lease request never scans jobs that cannot
/// start, however many there are.
/// </summary>
/// <remarks>Wait lists and limits are identified by a 48-bit hash. If two collide, their jobs wait as if they were one.</remarks>
internal sealed class LimitWaitLists(PageStore pages, PageNumber queue, int headerOffset)
{
    public const int HeaderSize = NumbersField + NumbersSize;

    private const int CountsField = 4 * OrderedTree.HeaderSize;
    private const int NumbersField = CountsField + LimitCounts.HeaderSize;
    private const int NumbersSize = 4 * sizeof(long);

    // The partitions of _ordered, each of which is sorted in delivery order.
    private const long AllJobs = 0;
    private const long AllHeads = 1;
    private const long HeadsWithSeveralLimits = 2;

    private readonly OrderedTree _waitLists = new(pages, queue, headerOffset); // (wait list, order, slot) for every job

    // (0, order, slot) for the head of each open wait list
    private readonly OrderedTree _open = new(pages, queue, headerOffset + OrderedTree.HeaderSize);

    // (limit, order, slot) for the head of each held wait list
    private readonly OrderedTree _held = new(pages, queue, headerOffset + (2 * OrderedTree.HeaderSize));

    // (partition, order, slot) for all jobs, all wait list heads, and the heads that need several limits
    private readonly OrderedTree _ordered = new(pages, queue, headerOffset + (3 * OrderedTree.HeaderSize));
    private readonly PageHeader _numbers = new(pages, queue, headerOffset + NumbersField, NumbersSize);

    public LimitCounts Counts { get; } = new(pages, queue, headerOffset + CountsField);

    /// <summary>
    /// The number of the exhausted limit in the queue's <c>defaults.limits</c> that holds back all of its jobs, or 0 if there is
    /// none.
    /// </summary>
    public long QueueHeldBy
    {
        get => _numbers.GetInt64(0);
        set => _numbers.SetInt64(0, value);
    }

    /// <summary>The slot of the ready job that may claim permits (see <see cref="PermitReservations"/>); 0 for none.</summary>
    public long Nominee
    {
        get => _numbers.GetInt64(8);
        set => _numbers.SetInt64(8, value);
    }

    /// <summary>When a lease request last chose or renewed the <see cref="Nominee"/>, in Unix ms.</summary>
    public long NominatedAt
    {
        get => _numbers.GetInt64(16);
        set => _numbers.SetInt64(16, value);
    }

    /// <summary>
    /// Whether a job that needs fewer permits has overtaken the <see cref="Nominee"/>, so that permits are reserved for it. The
    /// flag stays set even if the nominee's claims lapse.
    /// </summary>
    public bool IsOvertaken
    {
        get => _numbers.GetInt64(24) != 0;
        set => _numbers.SetInt64(24, value ? 1 : 0);
    }

    public bool AnyOpen => _open.Count > 0;

    public bool AnyWithSeveralLimits => _ordered.TryNext(new TreeEntry(HeadsWithSeveralLimits, 0, 0), out _);

    public void Add(in TreeEntry job)
    {
        Invariant.That(_waitLists.Insert(job), "a job is added to its wait list only once");
        _ordered.Insert(job with { Time = AllJobs });
    }

    public void Remove(in TreeEntry job)
    {
        Invariant.That(_waitLists.Remove(job), "a ready job with limits is in its wait list");
        _ordered.Remove(job with { Time = AllJobs });
    }

    /// <summary>Records that the job has become the head of its wait list.</summary>
    public void AddHead(in TreeEntry job, bool hasSeveralLimits)
    {
        _ordered.Insert(job with { Time = AllHeads });
        if (hasSeveralLimits)
            _ordered.Insert(job with { Time = HeadsWithSeveralLimits });
    }

    public void RemoveHead(in TreeEntry job)
    {
        _ordered.Remove(job with { Time = AllHeads });
        _ordered.Remove(job with { Time = HeadsWithSeveralLimits });
    }

    /// <summary>Returns the slots of the wait lists' heads, in delivery order.</summary>
    public IEnumerable<long> Heads(bool withSeveralLimits)
    {
        var last = new TreeEntry(withSeveralLimits ? HeadsWithSeveralLimits : AllHeads, 0, 0);
        for (; _ordered.TryNext(last, out TreeEntry next) && next.Time == last.Time; last = next)
            yield return next.Value;
    }

    /// <summary>Finds the first job, across all wait lists, whose sort key is at least <paramref name="order"/>.</summary>
    public bool TryFirstFrom(long order, out TreeEntry job) =>
        _ordered.TryNext(new TreeEntry(AllJobs, order, 0), out job) && job.Time == AllJobs;

    /// <summary>Returns the numeric ids of the exhausted limits that are holding back at least one wait list.</summary>
    public IEnumerable<long> HoldingLimits()
    {
        for (
            TreeEntry last = default;
            _held.TryNext(last, out TreeEntry row);
            last = row with { Sequence = TreeEntry.MaxSequence }
        )
        {
            yield return row.Time;
        }
    }

    public bool TryFirst(long waitList, out TreeEntry first) =>
        _waitLists.TryNext(new TreeEntry(waitList, 0, 0), out first) && first.Time == waitList;

    /// <summary>Finds the next job, ordered by wait list, after an entry that need not exist any more.</summary>
    public bool TryNext(in TreeEntry after, out TreeEntry next) => _waitLists.TryNext(after, out next);

    public void Open(in TreeEntry first) => _open.Insert(first with { Time = 0 });

    public void Hold(long limit, in TreeEntry first) => _held.Insert(first with { Time = limit });

    /// <summary>Removes a wait list from the open set. Returns false if it was not open.</summary>
    public bool Close(in TreeEntry first) => _open.Remove(first with { Time = 0 });

    /// <summary>Removes a limit's hold on a wait list. Returns false if the limit did not hold it.</summary>
    public bool RemoveHold(long limit, in TreeEntry first) => _held.Remove(first with { Time = limit });

    /// <summary>Finds the next job to deliver among the heads of the open wait lists. The entry's time is unused.</summary>
    public bool TryFirstOpen(out TreeEntry first) => _open.TryFirst(out first);

    public bool TryFirstHeld(long limit, out TreeEntry first) =>
        _held.TryNext(new TreeEntry(limit, 0, 0), out first) && first.Time == limit;
}
