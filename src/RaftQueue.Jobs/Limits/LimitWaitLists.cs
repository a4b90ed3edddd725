using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The ready jobs of one queue that have named rate or concurrency limits. Jobs with the same set of limits share a wait list, of
/// which only the head can be leased next. A list is skipped while one of its limits has no free permit, so a lease request never
/// scans jobs that cannot start.
/// </summary>
/// <remarks>
/// Wait lists and limits are identified by a 48-bit hash. If two hashes collide, the affected jobs are treated as having the same
/// list or limit.
/// </remarks>
internal sealed class LimitWaitLists(PageStore pages, PageNumber queue, int headerOffset)
{
    public const int HeaderSize = NumbersField + NumbersSize;

    private const int CountsField = 4 * OrderedTree.HeaderSize;
    private const int NumbersField = CountsField + LimitCounts.HeaderSize;
    private const int NumbersSize = 5 * sizeof(long);

    // Key prefixes that divide the `_ordered` tree into three lists, each sorted in delivery order.
    private const long AllJobs = 0;
    private const long AllHeads = 1;
    private const long HeadsWithSeveralLimits = 2;

    // Every job, as (wait list id, delivery order, job slot).
    private readonly OrderedTree _waitLists = new(pages, queue, headerOffset);

    // The first job of each wait list that is not waiting for an exhausted limit, as (0, delivery order, job slot). Lease
    // requests try only these lists.
    private readonly OrderedTree _open = new(pages, queue, headerOffset + OrderedTree.HeaderSize);

    // The first job of each wait list that is waiting for an exhausted limit, as (limit, delivery order, job slot).
    private readonly OrderedTree _held = new(pages, queue, headerOffset + (2 * OrderedTree.HeaderSize));

    // Three lists in one tree, as (list, delivery order, job slot). They hold all jobs in the wait lists, the first job of each
    // wait list, and the subset of those first jobs that need permits from several limits.
    private readonly OrderedTree _ordered = new(pages, queue, headerOffset + (3 * OrderedTree.HeaderSize));
    private readonly PageHeader _numbers = new(pages, queue, headerOffset + NumbersField, NumbersSize);

    public LimitCounts Counts { get; } = new(pages, queue, headerOffset + CountsField);

    /// <summary>
    /// The numeric id of the exhausted rate or concurrency limit that keeps all of the queue's jobs from starting, or 0 if there
    /// is none. It is one of the limits in the queue's <c>defaults.limits</c>.
    /// </summary>
    public long QueueHeldBy
    {
        get => _numbers.GetInt64(0);
        set => _numbers.SetInt64(0, value);
    }

    /// <summary>
    /// The slot of the ready job for which permits may be reserved because it needs several limits (see
    /// <see cref="PermitReservations"/>), or 0 if there is none.
    /// </summary>
    public long Nominee
    {
        get => _numbers.GetInt64(8);
        set => _numbers.SetInt64(8, value);
    }

    /// <summary>
    /// When a lease request last chose or confirmed the job for which permits may be reserved (<see cref="Nominee"/>), in Unix
    /// ms.
    /// </summary>
    public long NominatedAt
    {
        get => _numbers.GetInt64(16);
        set => _numbers.SetInt64(16, value);
    }

    /// <summary>
    /// Whether later jobs keep the <see cref="Nominee"/> from starting, so that permits are reserved for it. The flag stays set
    /// even if the reservations expire.
    /// </summary>
    public bool IsOvertaken
    {
        get => (_numbers.GetInt64(24) & 1) != 0;
        set => _numbers.SetInt64(24, ((long)LostLimits << 1) | (value ? 1L : 0));
    }

    /// <summary>
    /// One bit for each of the <see cref="Nominee"/>'s limits, which is set if a later job took its last permit. It has other
    /// values in <see cref="ReservationReplay"/>.
    /// </summary>
    public int LostLimits
    {
        get => (int)(_numbers.GetInt64(24) >> 1);
        set => _numbers.SetInt64(24, ((long)value << 1) | (IsOvertaken ? 1L : 0));
    }

    /// <summary>The number of a limit for whose home shard a lease request has recently waited, or 0.</summary>
    public long AwaitedLimit
    {
        get => _numbers.GetInt64(32);
        set => _numbers.SetInt64(32, value);
    }

    public bool AnyOpen => _open.Count > 0;

    public bool AnyWithSeveralLimits => _ordered.TryNext(new TreeEntry(HeadsWithSeveralLimits, 0, 0), out _);

    public void Add(in TreeEntry job)
    {
        Invariant.That(_waitLists.Insert(job), "a job is added to its wait list only once");
        _ordered.Insert(job with { Major = AllJobs });
    }

    public void Remove(in TreeEntry job)
    {
        Invariant.That(_waitLists.Remove(job), "a ready job with limits is in its wait list");
        _ordered.Remove(job with { Major = AllJobs });
    }

    /// <summary>
    /// Records that the job is now the first in its wait list, the list of ready jobs that need the same limits.
    /// </summary>
    public void AddHead(in TreeEntry job, bool hasSeveralLimits)
    {
        _ordered.Insert(job with { Major = AllHeads });
        if (hasSeveralLimits)
            _ordered.Insert(job with { Major = HeadsWithSeveralLimits });
    }

    public void RemoveHead(in TreeEntry job)
    {
        _ordered.Remove(job with { Major = AllHeads });
        _ordered.Remove(job with { Major = HeadsWithSeveralLimits });
    }

    /// <summary>
    /// Returns the slot of the first job in each list of ready jobs that are subject to limits, in delivery order.
    /// </summary>
    public IEnumerable<long> Heads(bool withSeveralLimits)
    {
        var last = new TreeEntry(withSeveralLimits ? HeadsWithSeveralLimits : AllHeads, 0, 0);
        for (; _ordered.TryNext(last, out TreeEntry next) && next.Major == last.Major; last = next)
            yield return next.Value;
    }

    /// <summary>
    /// Finds the first job whose sort key (its position in delivery order) is at least <paramref name="order"/>, among all of the
    /// queue's ready jobs that have named limits.
    /// </summary>
    public bool TryFirstFrom(long order, out TreeEntry job) =>
        _ordered.TryNext(new TreeEntry(AllJobs, order, 0), out job) && job.Major == AllJobs;

    /// <summary>Returns the numeric ids of the exhausted limits that are holding back at least one wait list.</summary>
    public IEnumerable<long> HoldingLimits()
    {
        for (TreeEntry last = default; _held.TryNext(last, out TreeEntry row); last = row with { Minor = TreeEntry.MaxMinor })
        {
            yield return row.Major;
        }
    }

    public bool TryFirst(long waitList, out TreeEntry first) =>
        _waitLists.TryNext(new TreeEntry(waitList, 0, 0), out first) && first.Major == waitList;

    /// <summary>
    /// Finds the job that follows <c>after</c> among the jobs that wait for rate or concurrency limits. Jobs are ordered by the
    /// wait list that they are in, and then by delivery order. It works even if <c>after</c> has since been removed.
    /// </summary>
    public bool TryNext(in TreeEntry after, out TreeEntry next) => _waitLists.TryNext(after, out next);

    public void Open(in TreeEntry first) => _open.Insert(first with { Major = 0 });

    public void Hold(long limit, in TreeEntry first) => _held.Insert(first with { Major = limit });

    /// <summary>
    /// Removes a wait list (ready jobs that need the same limits) from the lists that lease requests take jobs from. Returns
    /// false if it was not among them.
    /// </summary>
    public bool Close(in TreeEntry first) => _open.Remove(first with { Major = 0 });

    /// <summary>
    /// Unregisters a wait list (ready jobs that need the same limits) as waiting for a permit from this limit. Returns false if
    /// the list was not waiting for it.
    /// </summary>
    public bool RemoveHold(long limit, in TreeEntry first) => _held.Remove(first with { Major = limit });

    /// <summary>
    /// Finds the next job to deliver among the wait lists that are not waiting for an exhausted limit. The <c>Major</c> field of
    /// the returned entry is unused.
    /// </summary>
    public bool TryFirstOpen(out TreeEntry first) => _open.TryFirst(out first);

    /// <summary>Returns the first job of each wait list that lease requests try, in delivery order.</summary>
    public IEnumerable<TreeEntry> OpenHeads()
    {
        for (TreeEntry last = default; _open.TryNext(last, out TreeEntry next); last = next)
            yield return next;
    }

    public bool TryFirstHeld(long limit, out TreeEntry first) =>
        _held.TryNext(new TreeEntry(limit, 0, 0), out first) && first.Major == limit;
}
