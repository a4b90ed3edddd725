using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Finds the jobs that match a filter. Jobs with a given unique key or group, and jobs in sparsely populated queues and states,
/// are found through the existing trees and lists. Any other filter scans all job records in slot order, because an index would
/// add a cost to every job. A job never changes its slot, so the caller can scan in steps while entries are applied in between.
/// </summary>
internal sealed class JobFinder(ShardState state, StateChanges states, ViewWriter views, ReadAhead readAhead)
    : JobStorePart(state)
{
    private const int SlotsPerStep = 16_384;

    // A search for text reads far more per job and can run for minutes, so its steps are much shorter.
    private const int SlotsPerTextStep = 512;
    private const int BytesPerTextStep = 64 * 1024;
    private const int PagesPerTextStep = 4;

    /// <summary>The maximum number of jobs that an indexed search examines. It runs in a single step.</summary>
    private const int MaxIndexedJobs = 8_192;

    /// <summary>
    /// The number of disk reads after which a search step ends, so that a search does not delay the apply loop for long.
    /// </summary>
    private const int PagesPerStep = 64;

    /// <summary>
    /// How many times a search through the indexes may hit its disk read limit and restart before it falls back to scanning all
    /// jobs. Each restart gets further, because the pages read earlier are cached.
    /// </summary>
    private const int MaxIndexedAttempts = 2 * MaxIndexedJobs / PagesPerStep;

    /// <summary>A walk reads records in random order, so it pays only if a scan reads this many times more slots.</summary>
    private const int MinSlotsPerCandidate = 4;

    private readonly List<long> _ofKey = [];
    private bool _isKeyKnown; // Whether _ofKey lists every job with the filter's unique key.

    /// <summary>A running total of the searched bytes and the disk reads, for <see cref="IsTextStepOver"/>.</summary>
    public long TextWork => _state.Text.SearchedBytes + (_pages.Counters.ColdReads * (BytesPerTextStep / PagesPerTextStep));

    /// <summary>Returns whether a step of a text search, which began at the given <see cref="TextWork"/>, must end.</summary>
    public bool IsTextStepOver(long workBefore) => TextWork - workBefore >= BytesPerTextStep;

    /// <summary>Returns whether a step, which began at the given number of disk reads, must end.</summary>
    public bool IsSlow(long coldReadsBefore) => _pages.Counters.ColdReads - coldReadsBefore >= PagesPerStep;

    /// <summary>Returns the cheapest way to reach all candidates of a filter.</summary>
    public SearchPlan PlanFor(scoped in JobFilter filter)
    {
        QueueState? queue = null;
        if (!filter.Queue.IsEmpty && (queue = _queues.Find(filter.Queue)) is null)
            return SearchPlan.Indexes;
        var search = new Search { Filter = filter, ColdReads = _pages.Counters.ColdReads };
        long max = _jobs.Count / MinSlotsPerCandidate;
        long count = CountCandidates(search, queue, Math.Max(max, MaxIndexedJobs));
        return count <= MaxIndexedJobs ? SearchPlan.Indexes
            : count <= max ? SearchPlan.Walk
            : SearchPlan.Scan;
    }

    /// <summary>Writes the matches in one block of <see cref="SlotAges"/>, and returns the ages of all its jobs.</summary>
    public AgeRange FindInBlock(scoped in JobFilter filter, int block, PooledBuffer into)
    {
        QueueState? queue = filter.Queue.IsEmpty ? null : _queues.Find(filter.Queue);
        if (!filter.Queue.IsEmpty && queue is null)
            return _state.Ages[block];
        var search = new Search
        {
            Filter = filter,
            Before = new(long.MaxValue, ulong.MaxValue, 0),
            Into = into,
        };
        AgeRange ages = AgeRange.Empty;
        long from = (long)block * SlotAges.SlotsPerBlock;
        long last = Math.Min(from + SlotAges.SlotsPerBlock, _jobs.HighWater);
        for (long slot; (slot = _jobs.Next(from, last)) != 0; from = slot)
        {
            readAhead.Search(from, slot, filter, queue);
            ages = ages.With(Examine(ref search, queue, slot));
        }

        return ages;
    }

    /// <summary>Examines the next part of the candidate jobs, and writes a <see cref="ListedJob"/> for each match.</summary>
    /// <remarks>
    /// A search through the indexes is a single step, so it leaves the text conditions to <see cref="TryWriteListed"/>.
    /// </remarks>
    /// <param name="filter">The filter.</param>
    /// <param name="after">The exclusive lower bound.</param>
    /// <param name="before">The exclusive upper bound.</param>
    /// <param name="from">0 for the first call, then the result of the previous call.</param>
    /// <param name="into">The output buffer.</param>
    /// <returns>The continuation for the next call, or 0 at the end.</returns>
    public long Find(scoped in JobFilter filter, in ListedJob after, in ListedJob before, long from, PooledBuffer into)
    {
        _pages.BeginStep();
        QueueState? queue = null;
        if (!filter.Queue.IsEmpty && (queue = _queues.Find(filter.Queue)) is null)
            return 0;
        var search = new Search
        {
            Filter = filter,
            After = after,
            Before = before,
            Into = into,
            ColdReads = _pages.Counters.ColdReads,
        };
        if (from > 0)
            return ScanSlots(ref search, queue, from);
        if (from > -MaxIndexedAttempts && CountCandidates(search, queue, MaxIndexedJobs) <= MaxIndexedJobs)
        {
            int begin = into.Length;
            search.Filter = filter with { PayloadContains = default, ErrorContains = default };
            ScanIndexes(ref search, queue);
            search.Filter = filter;
            if (!IsOverBudget(search))
                return 0;
            into.Truncate(begin);
            if (search.Examined <= MaxIndexedJobs)
                return from - 1;
        }

        return ScanSlots(ref search, queue, from: 0);
    }

    /// <summary>
    /// Like a step of a scan by <see cref="Find"/>, for the jobs that are dead because of a dependency. Its loop evaluates no
    /// filter, because the first statistics of Hangfire wait for it.
    /// </summary>
    public long FindDeadDependents(long from, Action<QueueState, JobId> found)
    {
        _pages.BeginStep();
        long coldReads = _pages.Counters.ColdReads;
        long last = Math.Min(from + SlotsPerStep, _jobs.HighWater);
        bool isCold = _pages.PrefetchDepth > 0;
        for (long slot; (slot = _jobs.Next(from, last)) != 0; from = slot)
        {
            if (isCold)
                readAhead.Search(from, slot, default, queue: null);
            JobRecord job = _jobs.Load(slot);
            if (DeadDependents.Includes(job) && !job.Has(JobFlags.Ghost) && _queues.At(job.Queue) is { IsDeleted: false } queue)
                found(queue, new JobId(job.Sequence, _state.Shard, slot));
            if (slot % PagesPerStep == 0 && IsSlow(coldReads))
                return JobLocations.PositionOf(slot);
        }

        return last < _jobs.HighWater ? last : 0;
    }

    /// <summary>Like a search of <see cref="Find"/> through the indexes, for the jobs that one step of a walk reaches.</summary>
    public void FindInTree(TreeWalk walk, scoped in JobFilter filter, in ListedJob after, in ListedJob before, PooledBuffer into)
    {
        _pages.BeginStep();
        List<long> slots = walk.Advance(_state);
        QueueState? queue = null;
        if (!filter.Queue.IsEmpty && (queue = _queues.Find(filter.Queue)) is null)
            return;
        var search = new Search
        {
            Filter = filter with { PayloadContains = default, ErrorContains = default },
            After = after,
            Before = before,
            Into = into,
        };
        foreach (long slot in slots)
            Examine(ref search, queue, slot);
    }

    /// <summary>Writes a previously found job as a <see cref="Views.JobView"/>, if it still exists and still matches.</summary>
    public bool TryWriteListed(scoped in JobFilter filter, in JobId id, JobParts parts, in MessagePackWriter writer)
    {
        _pages.BeginStep();
        if (!_state.TryFind(id, out JobRecord job) || !Matches(filter, job))
            return false;
        views.WriteJob(writer, id.Slot, job, parts);
        return true;
    }

    /// <summary>
    /// Writes the fence of a job's last lease, followed by the job's content or nil. Returns false, and writes nothing, unless
    /// the job exists in one of the <paramref name="allowedQueues"/>, <paramref name="worker"/> was granted that lease, and the
    /// lease is active or, if <paramref name="isExpired"/> is true, has expired without its token becoming invalid.
    /// </summary>
    public bool TryWriteLease(
        in JobId id,
        ReadOnlySpan<byte> worker,
        ReadOnlySpan<byte> allowedQueues,
        bool isExpired,
        in MessagePackWriter writer
    )
    {
        _pages.BeginStep();
        if (!_state.TryFind(id, out JobRecord job) || !QueuePatterns.Match(allowedQueues, _queues.At(job.Queue).Name))
            return false;
        bool isInState = isExpired
            ? job is { LastEnd: LeaseEnd.Expiry, State: JobState.Scheduled or JobState.Ready or JobState.Dead }
            : job.State == JobState.Leased;
        if (!isInState)
            return false;
        _jobs.Run.Load(job.Run);
        if (!_jobs.Run.LastWorker.SequenceEqual(worker))
            return false;
        writer.WriteUInt64(job.Fence);
        writer.WriteRawOrNil(_jobs.Rare(job).Content);
        return true;
    }

    private long ScanSlots(scoped ref Search search, QueueState? queue, long from)
    {
        bool hasText = search.Filter.HasText;
        long textWorkBefore = TextWork;
        long last = Math.Min(from + (hasText ? SlotsPerTextStep : SlotsPerStep), _jobs.HighWater);
        for (long slot; (slot = _jobs.Next(from, last)) != 0; from = slot)
        {
            readAhead.Search(from, slot, search.Filter, queue);
            Examine(ref search, queue, slot);
            if (hasText ? IsTextStepOver(textWorkBefore) : slot % PagesPerStep == 0 && IsSlow(search))
                return JobLocations.PositionOf(slot);
        }

        return last < _jobs.HighWater ? last : 0;
    }

    private bool IsSlow(scoped in Search search) => IsSlow(search.ColdReads);

    private bool IsOverBudget(scoped in Search search) => search.Examined > MaxIndexedJobs || IsSlow(search);

    /// <summary>
    /// Loads and returns a job's record. If the job matches the search, also appends its position to the search results.
    /// </summary>
    private JobRecord Examine(scoped ref Search search, QueueState? queue, long slot)
    {
        search.Examined++;
        JobRecord job = _jobs.Load(slot);
        var position = new ListedJob(job.CreatedAt, job.Sequence, slot);
        bool isCandidate =
            !job.Has(JobFlags.Ghost) && (queue is null ? !_queues.At(job.Queue).IsDeleted : queue.Page.Value == job.Queue);
        if (
            isCandidate
            && search.After.IsOlderThan(position)
            && position.IsOlderThan(search.Before)
            && Matches(search.Filter, job)
        )
            search.Into.Write(MemoryMarshal.AsBytes(new ReadOnlySpan<ListedJob>(in position)));
        return job;
    }

    /// <summary>Checks every criterion except <see cref="JobFilter.Queue"/>, which never changes for a job.</summary>
    public bool Matches(scoped in JobFilter filter, in JobRecord job) =>
        filter.Matches(job)
        && (filter.AllowedQueues.IsEmpty || QueuePatterns.Match(filter.AllowedQueues, _queues.At(job.Queue).Name))
        && (!filter.NeedsContent || _state.MatchesDetails(filter, job))
        && (!filter.OnlyExternal || _jobs.Rare(job).IsExternal)
        && (filter.HoldsLimit.IsEmpty || HoldsLimit(job, filter.HoldsLimit));

    private bool HoldsLimit(in JobRecord job, ReadOnlySpan<byte> pattern) =>
        job.State == JobState.Leased
        && (
            LimitNames.AnyMatches(_queues.At(job.Queue).Settings.Defaults.Limits, pattern)
            || LimitNames.AnyMatches(_jobs.Rare(job).Limits, pattern)
        );

    /// <summary>
    /// Estimates the number of jobs that <see cref="ScanIndexes"/> would examine. Stops counting above <paramref name="max"/>,
    /// and at the limit on disk reads for one search step.
    /// </summary>
    private long CountCandidates(scoped in Search search, QueueState? queue, long max)
    {
        JobFilter filter = search.Filter;
        _ofKey.Clear();
        _isKeyKnown =
            queue is not null
            && !filter.UniqueKey.IsEmpty
            && _keys.FindIndexed(queue.Page.Value, filter.UniqueKey, _ofKey) is null;
        if (_isKeyKnown)
            return _ofKey.Count;
        bool isGroup = CanScanGroup(filter, queue);
        long count = 0;
        for (int i = 0; i < (queue is null ? _queues.Count : 1) && count <= max && !IsSlow(search); i++)
        {
            for (OperationStage stage = OperationStage.Dependent; stage <= OperationStages.Last; stage++)
                if (CanMatch(filter, stage) && !(isGroup && IsInGroups(stage)))
                    count += CountOf(queue ?? _queues[i], stage);
        }

        return count;
    }

    /// <summary>
    /// Examines the candidates in the key index, the group, or the queues' trees and lists. Stops early if
    /// <see cref="IsOverBudget"/> becomes true, in which case the output must be discarded.
    /// </summary>
    private void ScanIndexes(scoped ref Search search, QueueState? queue)
    {
        if (_isKeyKnown)
        {
            foreach (long slot in _ofKey)
                Examine(ref search, queue, slot);
            return;
        }

        bool isGroup = CanScanGroup(search.Filter, queue);
        if (isGroup)
            ScanGroup(ref search, queue!);
        for (int i = 0; i < (queue is null ? _queues.Count : 1) && !IsOverBudget(search); i++)
        {
            for (OperationStage stage = OperationStage.Dependent; stage <= OperationStages.Last; stage++)
            {
                if (!CanMatch(search.Filter, stage) || (isGroup && IsInGroups(stage)))
                    continue;
                ScanStage(ref search, queue ?? _queues[i], stage, includeSlotHolders: !isGroup);
            }
        }
    }

    /// <summary>Returns whether <see cref="ScanGroup"/> applies. A group does not track its unordered jobs.</summary>
    public static bool CanScanGroup(scoped in JobFilter filter, QueueState? queue) =>
        queue is { Record.HasUnorderedGroups: false } && !filter.Group.IsEmpty;

    /// <summary>
    /// Examines the jobs of the filter's group that are ready, leased, waiting for a retry, or waiting for earlier jobs of the
    /// group. Unless they hold a slot, the group does not track jobs that are not due, wait for dependencies or are finished, so
    /// those must be searched separately.
    /// </summary>
    private void ScanGroup(scoped ref Search search, QueueState queue)
    {
        long group = states.Groups.GroupNumber(search.Filter.Group);
        for (TreeEntry at = default; !IsOverBudget(search) && queue.Groups.TryNextOf(group, ref at, waits: false); )
            Examine(ref search, queue, at.Value);
        for (TreeEntry at = default; !IsOverBudget(search) && queue.Groups.TryNextOf(group, ref at, waits: true); )
            Examine(ref search, queue, at.Value);
    }

    /// <summary>
    /// Returns whether the jobs in <c>stage</c>, one of a queue's per-state lists or trees, are also tracked by their group, so
    /// that <see cref="ScanGroup"/> already finds them.
    /// </summary>
    public static bool IsInGroups(OperationStage stage) =>
        stage
            is not (
                OperationStage.Dependent
                or OperationStage.Scheduled
                or OperationStage.Dead
                or OperationStage.Finished
                or OperationStage.KeptEvents
            );

    private void ScanStage(scoped ref Search search, QueueState queue, OperationStage stage, bool includeSlotHolders)
    {
        if (!stage.IsInTree())
        {
            for (long slot = queue.ListOf(stage).Head; slot != 0 && !IsOverBudget(search); )
            {
                // A job that waits after a release may keep its slot in its group.
                bool wasExamined = !includeSlotHolders && _jobs.Load(slot).Has(JobFlags.HasGroupSlot);
                slot = (wasExamined ? _jobs.Load(slot) : Examine(ref search, queue, slot)).Next;
            }

            return;
        }

        TreeEntry last = default;
        while (!IsOverBudget(search) && queue.TryNext(stage, last, out TreeEntry next))
        {
            // The head of a subqueue was already examined in an earlier stage.
            bool isHead = stage == OperationStage.Subqueues && (last == default || !Subqueues.AreTogether(last, next));
            last = next;
            if (isHead)
                continue;
            if (includeSlotHolders || !_jobs.Load(next.Value).Has(JobFlags.HasGroupSlot))
                Examine(ref search, queue, next.Value);
        }
    }

    /// <summary>
    /// Returns whether <c>stage</c>, one of a queue's per-state lists or trees, can contain jobs that match the filter.
    /// </summary>
    public static bool CanMatch(scoped in JobFilter filter, OperationStage stage) =>
        stage switch
        {
            OperationStage.Retries => filter.AllowsState(JobState.Scheduled) && filter.Retrying != false,
            _ when filter.Retrying == true => false,
            OperationStage.Scheduled => filter.AllowsState(JobState.Scheduled) && !filter.RequiresFailure,
            OperationStage.Blocked or OperationStage.Dependent => filter.AllowsState(JobState.Blocked),
            OperationStage.Dead => filter.AllowsState(JobState.Dead),
            OperationStage.Finished when filter.HasUnreadMessages => false,
            OperationStage.Finished or OperationStage.KeptEvents => filter.AllowsState(JobState.Succeeded)
                || filter.AllowsState(JobState.Cancelled),
            OperationStage.Leased => filter.AllowsState(JobState.Leased),
            _ => filter.AllowsState(JobState.Ready),
        };

    /// <summary>
    /// Estimates the number of jobs in <c>stage</c>, which identifies one of the lists or trees that hold a queue's jobs by
    /// state. Ready jobs are spread over several stages but share one counter, so they are all reported for
    /// <c>OperationStage.Returned</c>, and the other ready stages report 0.
    /// </summary>
    private static long CountOf(QueueState queue, OperationStage stage) =>
        stage switch
        {
            OperationStage.Scheduled => queue.Count(JobState.Scheduled) - queue.Retrying,
            OperationStage.Retries => queue.Retrying,
            OperationStage.Returned => queue.Count(JobState.Ready),
            OperationStage.Blocked => queue.Count(JobState.Blocked),
            OperationStage.Dead => queue.Count(JobState.Dead),
            OperationStage.Finished => queue.KeptFinished,
            OperationStage.KeptEvents => queue.Record.KeptEventCount,
            OperationStage.Leased => queue.Count(JobState.Leased),
            _ => 0,
        };

    private ref struct Search
    {
        public JobFilter Filter;
        public ListedJob After;
        public ListedJob Before;
        public PooledBuffer Into;

        /// <summary>The page store's count of disk reads when this search step started.</summary>
        public long ColdReads;

        public int Examined;
    }
}
