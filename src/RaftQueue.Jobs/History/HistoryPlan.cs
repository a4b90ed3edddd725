using RaftQueue.Pages;

namespace RaftQueue.Jobs;

/// <summary>
/// Chooses the next batch of succeeded jobs that a shard removes early. The leader plans between entries, because a quota's
/// history can be in any shard, and applying the log cannot read other shards. Each leader plans a quota for all shards in the
/// same way, from the <see cref="HistoryCandidates"/> of the others, and proposes its own part.
/// </summary>
/// <remarks>
/// The state machine only verifies that each job may be removed, so the thresholds can change without a cluster version.
/// </remarks>
public sealed class HistoryPlan
{
    private const int StatePercent = 70;

    /// <summary>A quota counts as full from here, so that room is made before its producers are rejected.</summary>
    private const int QuotaPercent = 90;

    internal const long MaxBytes = 16 << 20;

    /// <summary>For how long a quota makes room for a request that it has rejected.</summary>
    private const long RejectionMs = 60_000;

    // Names break ties. Otherwise, the leaders of two shards could each leave the last job to the other.
    private static readonly Comparer<Source> LargestFirst = Comparer<Source>.Create(
        static (a, b) => a.LeftBytes != b.LeftBytes ? b.LeftBytes.CompareTo(a.LeftBytes) : a.Name.SequenceCompareTo(b.Name)
    );

    private readonly JobStore _own;
    private readonly long _nowMs;
    private readonly List<(long Slot, ulong Sequence)> _jobs = [];
    private readonly Dictionary<QueueState, Source> _sources = [];
    private int _examined;
    private long _bytes;

    /// <summary>Plans a batch without changing any replicated state. Must be called on the thread of its shard.</summary>
    /// <param name="own">The shard that removes the jobs.</param>
    /// <param name="excesses">The <see cref="QuotaExcesses"/>.</param>
    /// <param name="nowMs">The cluster time.</param>
    /// <param name="others">The <see cref="Candidates"/> of the other shards, for the same excesses.</param>
    public HistoryPlan(JobStore own, QuotaExcess[] excesses, long nowMs, IEnumerable<HistoryCandidates> others)
        : this(own, nowMs)
    {
        Choose(ExcessOfState(own), QueuesOf(prefix: []));
        ChooseForQuotas(excesses, [.. others.Select(static queue => new Source(queue.HistoryBytes) { Remote = queue })]);
    }

    private HistoryPlan(JobStore own, long nowMs)
    {
        (_own, _nowMs) = (own, nowMs);
        own.Tables.Pages.BeginStep();
    }

    /// <summary>The command to propose, or null if this shard has nothing to remove yet.</summary>
    public RemoveHistoryCommand? Command => _jobs.Count > 0 ? new RemoveHistoryCommand(_jobs) : null;

    /// <summary>Whether the plan reached the bound on its work, so that the next one may find more.</summary>
    public bool IsTruncated => _examined >= RemoveHistoryCommand.MaxJobs || _bytes >= MaxBytes;

    /// <summary>Returns whether a shard has history in a state or quota that is short of room. Thread-safe.</summary>
    public static bool IsNeeded(JobStore own, QuotaExcess[] excesses) =>
        own.HistoryBytes > 0 && (ExcessOfState(own) > 0 || excesses.Length > 0);

    /// <summary>Returns the quotas that are short of room and in which a shard has history. Thread-safe.</summary>
    public static QuotaExcess[] QuotaExcesses(JobStore own, IReadOnlyList<JobStore> all, long nowMs) =>
        [.. own.Quotas.Rows.Select(row => new QuotaExcess(row.Quota, ExcessOf(row, all, nowMs))).Where(each => each.Bytes > 0)];

    /// <summary>Returns what a shard would remove if it alone had to make room in the quotas. Called on its thread.</summary>
    public static HistoryCandidates[] Candidates(JobStore own, QuotaExcess[] excesses, long nowMs)
    {
        var plan = new HistoryPlan(own, nowMs);
        plan.ChooseForQuotas(excesses, []);
        return
        [
            .. plan._sources.Values.Select(each => new HistoryCandidates(
                each.Queue!.Name,
                each.HistoryBytes,
                each.JobBytes,
                plan.IsTruncated
            )),
        ];
    }

    /// <summary>Returns whether a request fits into an empty quota, but not into the part that history leaves free.</summary>
    internal static bool NeedsExtraRoom(long bytes, long maxBytes) =>
        bytes <= maxBytes && bytes * 100 > maxBytes * (100 - QuotaPercent);

    private static long ExcessOfState(JobStore store) =>
        store.Settings.StateHighWaterPages is > 0 and var pages
            ? Excess(store.Size.UsedBytes, pages * PageStore.PageSize, StatePercent)
            : 0;

    private static long ExcessOf(QuotaRow own, IReadOnlyList<JobStore> all, long nowMs)
    {
        if (own is not { HistoryBytes: > 0, Quota.MaxBytes: { } maxBytes })
            return 0;
        QuotaRow[] rows = [.. all.Select(store => store.Quotas.Find(own.Quota.Pattern)).OfType<QuotaRow>()];
        (long used, long history) = (rows.Sum(row => row.Local.Bytes), rows.Sum(row => row.HistoryBytes));
        long excess = Excess(used, maxBytes, QuotaPercent);
        foreach (QuotaRow row in rows)
        {
            if (row.Rejected is (var bytes, var atMs) && nowMs < atMs + RejectionMs && used - history + bytes <= maxBytes)
                excess = Math.Max(excess, used + bytes - maxBytes);
        }

        return excess;
    }

    /// <summary>Aims one percent below the threshold, so that a steady load causes few, larger batches.</summary>
    internal static long Excess(long usedBytes, long maxBytes, int thresholdPercent) =>
        usedBytes * 100 > maxBytes * thresholdPercent ? usedBytes - (maxBytes * (thresholdPercent - 1) / 100) : 0;

    private void ChooseForQuotas(QuotaExcess[] excesses, Source[] others)
    {
        foreach ((Quota quota, long excessBytes) in excesses)
        {
            byte[] stem = quota.Stem();
            bool Matches(byte[] name) => name.AsSpan().StartsWith(stem) && (quota.IsPrefix || name.Length == stem.Length);
            Choose(
                excessBytes,
                QueuesOf(stem).TakeWhile(queue => Matches(queue.Name)),
                others.Where(other => Matches(other.Remote!.Queue))
            );
        }
    }

    private IEnumerable<QueueState> QueuesOf(byte[] prefix)
    {
        QueueTable queues = _own.Tables.Queues;
        if (queues.Find(prefix) is { } exact)
            yield return exact;
        for (int i = queues.IndexAfter(prefix); i < queues.Count && queues.NameAt(i).AsSpan().StartsWith(prefix); i++)
            yield return queues[i];
    }

    private bool MayRemoveFrom(QueueState queue) =>
        queue.Record.HistoryBytes > 0
        && queue.LastKeptSlot != queue.Record.Finished.Tail
        && queue.NextRemovableMs <= _nowMs
        && !JobHistory.IsKeptIn(queue);

    private Source SourceOf(QueueState queue) =>
        _sources.GetValueOrDefault(queue) ?? (_sources[queue] = new Source(queue.Record.HistoryBytes) { Queue = queue });

    /// <summary>Chooses jobs of about this size in total, each from the queue that then has the most history.</summary>
    private void Choose(long excessBytes, IEnumerable<QueueState> queues, IEnumerable<Source>? others = null)
    {
        if (excessBytes <= 0)
            return;
        var largest = new PriorityQueue<Source, Source>(LargestFirst);
        foreach (Source source in queues.Where(MayRemoveFrom).Select(SourceOf).Concat(others ?? []))
        {
            excessBytes -= source.ChosenBytes;
            largest.Enqueue(source, source);
        }

        while (excessBytes > 0 && !IsTruncated && largest.TryDequeue(out Source? next, out _))
        {
            if ((next.Remote is { } remote ? ChooseCandidate(remote, next.JobBytes.Count) : ChooseOldest(next)) is not { } bytes)
                continue;
            excessBytes -= bytes;
            _bytes += bytes;
            next.ChosenBytes += bytes;
            next.JobBytes.Add(bytes);
            largest.Enqueue(next, next);
        }
    }

    private long? ChooseCandidate(HistoryCandidates queue, int position)
    {
        if (position < queue.JobBytes.Count)
        {
            _examined++;
            return queue.JobBytes[position];
        }

        // The queue may have more removable jobs, so a smaller queue must not lose its history instead.
        if (queue.IsTruncated)
            _examined = RemoveHistoryCommand.MaxJobs;
        return null;
    }

    /// <summary>Chooses the queue's next removable job and returns its size, or null if none is found.</summary>
    private long? ChooseOldest(Source source)
    {
        (ShardState state, QueueState queue) = (_own.Tables, source.Queue!);
        // The queue's hints never pass a chosen job, because the plan may not be carried out.
        bool isFirst = source.JobBytes.Count == 0;
        long slot = source.NextSlot;
        if (isFirst)
            slot = queue.LastKeptSlot == 0 ? queue.Record.Finished.Head : (long)state.Jobs.Load(queue.LastKeptSlot).Next;
        while (slot != 0 && !IsTruncated)
        {
            _examined++;
            JobRecord job = state.Jobs.Load(slot);
            if (state.History.RemovableAtMs(job) is not { } atMs)
            {
                if (isFirst)
                    queue.LastKeptSlot = slot;
                slot = job.Next;
                continue;
            }

            if (isFirst)
                queue.NextRemovableMs = atMs;
            if (atMs > _nowMs)
                break;
            source.NextSlot = job.Next;
            _jobs.Add((slot, job.Sequence));
            return state.Bytes.Of(job);
        }

        return null;
    }

    /// <summary>A queue of this shard or of another, and the jobs chosen from it.</summary>
    private sealed class Source(long historyBytes)
    {
        public QueueState? Queue { get; init; }

        public HistoryCandidates? Remote { get; init; }

        public ReadOnlySpan<byte> Name => Queue?.Name ?? Remote!.Queue;

        public long HistoryBytes => historyBytes;

        public List<long> JobBytes { get; } = [];

        public long ChosenBytes { get; set; }

        public long LeftBytes => historyBytes - ChosenBytes;

        /// <summary>The slot after the last chosen job.</summary>
        public long NextSlot { get; set; }
    }
}
