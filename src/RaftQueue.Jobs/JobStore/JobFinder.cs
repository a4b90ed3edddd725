using System.Runtime.InteropServices;
using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Finds jobs by what they are. Those of a unique key, of a group, and of queues and states that few jobs are in, are found where they stand together.
/// For all else the records of all jobs are looked at, in the order of their slots, which a job keeps whatever happens to it: an index for that
/// would cost every job. A caller goes through them in parts, and entries are applied in between.
/// </summary>
internal sealed class JobFinder(ShardState state, StateChanges states, ViewWriter views) : JobStorePart(state)
{
    private const int SlotsPerLook = 16_384;

    /// <summary>Jobs that are looked at where they stand together, which is done in one go.</summary>
    private const int MostTogether = 8_192;

    /// <summary>A look ends after so many pages that had to be read from the disk.</summary>
    private const int PagesPerLook = 64;

    /// <summary>Looks that may end so, each with the pages of those before in memory, until the records of all jobs are looked at instead.</summary>
    private const int MostLooksTogether = 2 * MostTogether / PagesPerLook;

    private readonly List<long> _ofKey = [];
    private bool _isKeyKnown; // all that have it are in _ofKey

    /// <summary>Looks at the next part of the jobs that may be meant, and writes a <see cref="ListedJob"/> for each that is.</summary>
    /// <param name="filter">Which jobs are meant.</param>
    /// <param name="after">Only newer ones than this.</param>
    /// <param name="before">Only older ones than this.</param>
    /// <param name="from">0, then what the last call returned.</param>
    /// <param name="into">Where to.</param>
    /// <returns>Where to go on; 0 at the end.</returns>
    public long Find(scoped in JobFilter filter, in ListedJob after, in ListedJob before, long from, PooledBuffer into)
    {
        _pages.BeginStep();
        QueueState? queue = null;
        if (!filter.Queue.IsEmpty && (queue = _queues.Find(filter.Queue)) is null) return 0;
        var search = new Search { Filter = filter, After = after, Before = before, Into = into, ColdReads = _pages.Counters.ColdReads };
        if (from > 0) return LookAtSlots(ref search, queue, from);
        if (from > -MostLooksTogether && StandTogether(search, queue))
        {
            int begin = into.Length;
            LookTogether(ref search, queue);
            if (!IsOver(search)) return 0;
            into.Truncate(begin);
            if (search.Looked <= MostTogether) return from - 1;
        }

        return LookAtSlots(ref search, queue, from: 0);
    }

    /// <summary>Writes a job that was found as a <see cref="Views.JobView"/>, if it is still there and still fits.</summary>
    public bool TryWriteListed(scoped in JobFilter filter, in JobId id, JobParts parts, in MessagePackWriter writer)
    {
        _pages.BeginStep();
        if (!_state.TryFind(id, out JobRecord job) || !Fits(filter, job)) return false;
        views.WriteJob(writer, id.Slot, job, parts);
        return true;
    }

    private long LookAtSlots(scoped ref Search search, QueueState? queue, long from)
    {
        long last = Math.Min(from + SlotsPerLook, _jobs.HighWater);
        for (long slot = from; (slot = _jobs.Next(slot, last)) != 0;)
        {
            LookAt(ref search, queue, slot);
            if (slot % PagesPerLook == 0 && IsSlow(search)) return slot;
        }

        return last < _jobs.HighWater ? last : 0;
    }

    private bool IsSlow(scoped in Search search) => _pages.Counters.ColdReads - search.ColdReads >= PagesPerLook;

    private bool IsOver(scoped in Search search) => search.Looked > MostTogether || IsSlow(search);

    /// <summary>Returns the job, which is written down if it is meant.</summary>
    private JobRecord LookAt(scoped ref Search search, QueueState? queue, long slot)
    {
        search.Looked++;
        JobRecord job = _jobs.Load(slot);
        var place = new ListedJob(job.CreatedAt, job.Sequence, slot);
        bool isThere = !job.Has(JobFlags.Ghost) && (queue is null ? !_queues.At(job.Queue).IsDeleted : queue.Page.Value == job.Queue);
        if (isThere && search.After.IsOlderThan(place) && place.IsOlderThan(search.Before) && Fits(search.Filter, job))
            search.Into.Write(MemoryMarshal.AsBytes(new ReadOnlySpan<ListedJob>(in place)));
        return job;
    }

    /// <summary>In all but the queue, which a job never changes.</summary>
    private bool Fits(scoped in JobFilter filter, in JobRecord job) => filter.Fits(job) && (!filter.LooksInside || _jobs.FitsInside(filter, job));

    /// <summary>Whether <see cref="LookTogether"/> comes to all jobs that may be meant, as far as can be told before. True too when this is slow.</summary>
    private bool StandTogether(scoped in Search search, QueueState? queue)
    {
        JobFilter filter = search.Filter;
        _ofKey.Clear();
        _isKeyKnown = queue is not null && !filter.UniqueKey.IsEmpty && _keys.TryFindAll(queue.Page.Value, filter.UniqueKey, _ofKey);
        if (_isKeyKnown) return true;
        bool isGroup = queue is not null && !filter.Group.IsEmpty;
        long count = 0;
        for (int i = 0; i < (queue is null ? _queues.Count : 1) && count <= MostTogether && !IsSlow(search); i++)
        {
            for (OperationStage stage = OperationStage.Dependent; stage <= OperationStage.Leased; stage++)
                if (IsMeant(filter, stage) && !(isGroup && IsInGroups(stage))) count += CountOf(queue ?? _queues[i], stage);
        }

        return count <= MostTogether;
    }

    /// <summary>Stops early when it <see cref="IsOver"/>: what was written is worth nothing then.</summary>
    private void LookTogether(scoped ref Search search, QueueState? queue)
    {
        if (_isKeyKnown)
        {
            foreach (long slot in _ofKey) LookAt(ref search, queue, slot);
            return;
        }

        bool isGroup = queue is not null && !search.Filter.Group.IsEmpty;
        if (isGroup) LookAtGroup(ref search, queue!);
        for (int i = 0; i < (queue is null ? _queues.Count : 1) && !IsOver(search); i++)
        {
            for (OperationStage stage = OperationStage.Dependent; stage <= OperationStage.Leased; stage++)
            {
                if (!IsMeant(search.Filter, stage) || (isGroup && IsInGroups(stage))) continue;
                LookAtStage(ref search, queue ?? _queues[i], stage, withPlace: !isGroup);
            }
        }
    }

    /// <summary>Jobs that have a place in their group, or wait for one. Those not due yet, those that wait for other jobs and those finished stand among all others of their state.</summary>
    private void LookAtGroup(scoped ref Search search, QueueState queue)
    {
        long group = states.Groups.GroupNumber(search.Filter.Group);
        for (TreeEntry at = default; !IsOver(search) && queue.Groups.TryNextOf(group, ref at, waits: false);) LookAt(ref search, queue, at.Value);
        for (TreeEntry at = default; !IsOver(search) && queue.Groups.TryNextOf(group, ref at, waits: true);) LookAt(ref search, queue, at.Value);
    }

    /// <summary>Whether <see cref="LookAtGroup"/> comes to all jobs of a group in this stage.</summary>
    private static bool IsInGroups(OperationStage stage) =>
        stage is not (OperationStage.Dependent or OperationStage.Scheduled or OperationStage.Dead or OperationStage.Finished);

    private void LookAtStage(scoped ref Search search, QueueState queue, OperationStage stage, bool withPlace)
    {
        if (!stage.IsInTree())
        {
            for (long slot = queue.ListOf(stage).Head; slot != 0 && !IsOver(search);) slot = LookAt(ref search, queue, slot).Next;
            return;
        }

        TreeEntry last = default;
        while (!IsOver(search) && queue.TryNext(stage, last, out TreeEntry next))
        {
            last = next;
            if (withPlace || !_jobs.Load(next.Value).Has(JobFlags.HasPlace)) LookAt(ref search, queue, next.Value);
        }
    }

    /// <summary>Whether the stage can hold jobs that match the filter.</summary>
    public static bool IsMeant(scoped in JobFilter filter, OperationStage stage) => stage switch
    {
        OperationStage.Retries => filter.MayBe(JobState.Scheduled) && filter.Retrying != false,
        _ when filter.Retrying == true => false,
        OperationStage.Scheduled => filter.MayBe(JobState.Scheduled),
        OperationStage.Blocked or OperationStage.Dependent => filter.MayBe(JobState.Blocked),
        OperationStage.Dead => filter.MayBe(JobState.Dead),
        OperationStage.Finished => filter.MayBe(JobState.Succeeded) || filter.MayBe(JobState.Cancelled),
        OperationStage.Leased => filter.MayBe(JobState.Leased),
        _ => filter.MayBe(JobState.Ready),
    };

    /// <summary>All ready jobs are counted with those that were handed back.</summary>
    private static long CountOf(QueueState queue, OperationStage stage) => stage switch
    {
        OperationStage.Scheduled => queue.Count(JobState.Scheduled) - queue.Retrying,
        OperationStage.Retries => queue.Retrying,
        OperationStage.Returned => queue.Count(JobState.Ready),
        OperationStage.Blocked => queue.Count(JobState.Blocked),
        OperationStage.Dead => queue.Count(JobState.Dead),
        OperationStage.Finished => queue.KeptFinished,
        OperationStage.Leased => queue.Count(JobState.Leased),
        _ => 0,
    };

    /// <summary>What is looked for, and where what is found goes.</summary>
    private ref struct Search
    {
        public JobFilter Filter;
        public ListedJob After;
        public ListedJob Before;
        public PooledBuffer Into;

        /// <summary>Of the store, at the beginning.</summary>
        public long ColdReads;

        /// <summary>Jobs so far.</summary>
        public int Looked;
    }
}
