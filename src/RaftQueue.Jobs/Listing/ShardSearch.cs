using System.Runtime.InteropServices;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// One search of a shard, in steps between which entries are applied. It adds three ways to those of <see cref="JobFinder"/>:
/// the newest jobs of a key come from the key's index, candidates that are a small part of the shard come from a
/// <see cref="QueueWalk"/>, and the first page of a large part from <see cref="FirstPage"/>. A job may be reported repeatedly.
/// </summary>
/// <param name="newestWanted">If only this number of the newest jobs is needed, that number.</param>
public sealed class ShardSearch(int? newestWanted)
{
    private const int MaxVisitsPerStep = 4_096;
    private const int EventsPerCopy = 256;

    private Walk? _walk;
    private long? _from;
    private ListedJob _after;
    private ListedJob _before;

    /// <summary>Set if the search has no bounds, and only needs its first page.</summary>
    public FirstPageSearch? FirstPage { get; init; }

    public bool IsDone { get; private set; }

    /// <summary>Whether the search has stopped after the wanted number of jobs, so that further ones may exist.</summary>
    public bool IsPartial { get; private set; }

    /// <summary>How much of the search is done, if it is a scan of all slots, and otherwise 0.</summary>
    public int PercentDone { get; private set; }

    /// <summary>Takes the next step, and writes a <see cref="ListedJob"/> for each match.</summary>
    /// <remarks>Only a scan of all slots tests the filter's text. <see cref="JobStore.TryWriteListed"/> tests it again.</remarks>
    internal void Step(
        ShardState state,
        JobFinder finder,
        QueueWalk walker,
        scoped in JobFilter filter,
        in ListedJob after,
        in ListedJob before,
        PooledBuffer into
    )
    {
        state.Pages.BeginStep();
        (_after, _before) = (after, before);
        bool findsFirstPage = FirstPage is { HasBegun: true };
        if (_from is null && _walk is null && !findsFirstPage)
        {
            if (IsDone = IsPartial = TryFindNewestOfKey(state, finder, filter, into))
                return;
            SearchPlan plan = finder.PlanFor(filter);
            _walk = plan == SearchPlan.Walk ? new Walk() : null;
            findsFirstPage = plan == SearchPlan.Scan && !filter.HasText;
        }

        if (findsFirstPage && FirstPage is not null)
        {
            IsDone = FirstPage.Step(state, finder, filter, into);
            IsPartial = IsDone && FirstPage.HasUnreadBlocks;
            return;
        }

        if (
            _walk is not null
            && TryWalk(state, finder, walker, filter with { PayloadContains = default, ErrorContains = default }, into)
        )
            return;
        _walk = null;
        long next = finder.Find(filter, after, before, _from ?? 0, into);
        (_from, IsDone) = (next, next == 0);
        PercentDone = next > 0 ? (int)Math.Min(100, 100 * next / state.Jobs.HighWater) : 0;
    }

    private static long CountReentries(ShardState state, scoped in JobFilter filter)
    {
        long count = 0;
        foreach (JobState each in Enum.GetValues<JobState>())
            count += filter.AllowsState(each) ? state.Reentries[(int)each] : 0;
        return count;
    }

    private bool TryFindNewestOfKey(ShardState state, JobFinder finder, scoped in JobFilter filter, PooledBuffer into)
    {
        if (newestWanted is not { } wanted || filter.UniqueKey.IsEmpty || filter.HasText || filter.Queue.IsEmpty)
            return false;
        List<long> slots = [];
        if (
            state.Queues.Find(filter.Queue) is not { } queue
            || state.Keys.FindIndexed(queue.Page.Value, filter.UniqueKey, slots) is not { } omitted
        )
            return false;
        int begin = into.Length;
        foreach (long slot in slots)
        {
            if (state.Jobs.Load(slot) is var job && job.CreatedAt > omitted.NewestCreatedAtMs && !job.Has(JobFlags.Ghost))
                Examine(finder, filter, slot, job, into);
        }

        if (into.Length - begin >= wanted * Marshal.SizeOf<ListedJob>())
            return true;
        into.Truncate(begin);
        return false;
    }

    /// <summary>
    /// Continues the walk. A job that has changed since the last step may have moved to a part that the walk has passed, so the
    /// jobs of those events are examined too. Returns false if some changes are unknown, so that only a scan finds all jobs.
    /// </summary>
    private bool TryWalk(ShardState state, JobFinder finder, QueueWalk walker, scoped in JobFilter filter, PooledBuffer into)
    {
        Walk walk = _walk!;
        long reentries = CountReentries(state, filter);
        if (walk.Seen is { } seen)
        {
            if (seen < state.Events.KnownSince || reentries != walk.Reentries)
                return false;
            ExamineChanged(state, finder, filter, seen, into);
        }

        if (!walker.TryResume(filter, ref walk.At))
            return false;
        (walk.Seen, walk.Reentries) = (EventPosition.EndOf(new LogIndex(state.Root.AppliedIndex)), reentries);
        long coldReads = state.Pages.Counters.ColdReads;
        for (int visits = 0; visits < MaxVisitsPerStep && !finder.IsSlow(coldReads); visits++)
        {
            if (IsDone = !walker.TryStep(filter, ref walk.At, out long slot, out JobRecord job))
                return true;
            if (slot != 0)
                Examine(finder, filter, slot, job, into);
        }

        walker.Suspend(ref walk.At);
        return true;
    }

    private void ExamineChanged(
        ShardState state,
        JobFinder finder,
        scoped in JobFilter filter,
        EventPosition seen,
        PooledBuffer into
    )
    {
        var events = new JobEvent[EventsPerCopy];
        for (int count; (count = state.Events.CopyTo(events, seen)) > 0; seen = events[count - 1].Position)
        {
            foreach (JobEvent change in events.AsSpan(0, count))
            {
                bool isCandidate =
                    change is { From: not null, To: { } to }
                    && filter.AllowsState(to)
                    && (filter.Queue.IsEmpty || filter.Queue.SequenceEqual(change.Queue));
                if (isCandidate && state.TryFind(change.Job, out JobRecord job))
                    Examine(finder, filter, change.Job.Slot, job, into);
            }
        }
    }

    private void Examine(JobFinder finder, scoped in JobFilter filter, long slot, in JobRecord job, PooledBuffer into)
    {
        var position = new ListedJob(job.CreatedAt, job.Sequence, slot);
        if (_after.IsOlderThan(position) && position.IsOlderThan(_before) && finder.Matches(filter, job))
            into.Write(MemoryMarshal.AsBytes(new ReadOnlySpan<ListedJob>(in position)));
    }

    private sealed class Walk
    {
        public WalkPosition At;

        /// <summary>The jobs that were found reflect the events up to this position. Null before the first step.</summary>
        public EventPosition? Seen;
        public long Reentries;
    }
}
