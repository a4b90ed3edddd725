using RaftQueue.Pages;

namespace RaftQueue.Jobs;

/// <summary>
/// Chooses the next batch of succeeded jobs that a shard removes early. The leader plans between entries, because a quota's
/// history can be in any shard, and applying the log cannot read other shards. Each leader plans a quota for all shards in the
/// same way, and proposes its own part.
/// </summary>
public sealed class HistoryPlan
{
    private const int StatePercent = 70;

    /// <summary>A quota counts as full from here, so that room is made before its producers are rejected.</summary>
    private const int QuotaPercent = 90;

    private const long MaxBytes = 16 << 20;

    /// <summary>For how long a quota makes room for a request that it has rejected.</summary>
    private const long RejectionMs = 60_000;

    private readonly JobStore _own;
    private readonly long _nowMs;
    private readonly List<(long Slot, ulong Sequence)> _jobs = [];

    // For each queue from which jobs were chosen: the slot after the last job examined, and the size of the chosen ones.
    private readonly Dictionary<QueueState, (long NextSlot, long Bytes)> _chosen = [];
    private int _examined;
    private long _bytes;

    /// <summary>Plans a batch without changing any replicated state. Must be called on the thread that applies entries.</summary>
    /// <param name="own">The shard that removes the jobs.</param>
    /// <param name="all">This node's state of all shards.</param>
    /// <param name="nowMs">The cluster time.</param>
    public HistoryPlan(JobStore own, IReadOnlyList<JobStore> all, long nowMs)
    {
        (_own, _nowMs) = (own, nowMs);
        foreach (JobStore store in all)
            store.Tables.Pages.BeginStep();
        Choose(ExcessOfState(own), QueuesOf(own.Tables, prefix: []));
        foreach (QuotaRow row in own.Quotas.Rows)
            Choose(ExcessOf(row, all, nowMs), all.SelectMany(store => QueuesOf(store.Tables, row.Quota)));
    }

    /// <summary>The command to propose, or null if this shard has nothing to remove yet.</summary>
    public RemoveHistoryCommand? Command => _jobs.Count > 0 ? new RemoveHistoryCommand(_jobs) : null;

    /// <summary>Whether the plan reached the bound on its work, so that the next one may find more.</summary>
    public bool IsTruncated => _examined >= RemoveHistoryCommand.MaxJobs || _bytes >= MaxBytes;

    /// <summary>Returns whether a shard has history in a state or quota that is short of room. Thread-safe.</summary>
    public static bool IsNeeded(JobStore own, IReadOnlyList<JobStore> all, long nowMs) =>
        own.HistoryBytes > 0 && (ExcessOfState(own) > 0 || own.Quotas.Rows.Any(row => ExcessOf(row, all, nowMs) > 0));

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
    private static long Excess(long usedBytes, long maxBytes, int thresholdPercent) =>
        usedBytes * 100 > maxBytes * thresholdPercent ? usedBytes - (maxBytes * (thresholdPercent - 1) / 100) : 0;

    private static IEnumerable<(ShardState, QueueState)> QueuesOf(ShardState state, Quota quota) =>
        quota.IsPrefix ? QueuesOf(state, quota.Stem())
        : state.Queues.Find(quota.Stem()) is { } queue ? [(state, queue)]
        : [];

    private static IEnumerable<(ShardState, QueueState)> QueuesOf(ShardState state, byte[] prefix)
    {
        QueueTable queues = state.Queues;
        if (queues.Find(prefix) is { } exact)
            yield return (state, exact);
        for (int i = queues.IndexAfter(prefix); i < queues.Count && queues.NameAt(i).AsSpan().StartsWith(prefix); i++)
            yield return (state, queues[i]);
    }

    /// <summary>Chooses jobs of about this size in total, each from the queue that then has the most history.</summary>
    private void Choose(long excessBytes, IEnumerable<(ShardState, QueueState)> queues)
    {
        if (excessBytes <= 0 || IsTruncated)
            return;
        var largest = new PriorityQueue<(ShardState State, QueueState Queue), long>();
        foreach ((ShardState state, QueueState queue) in queues)
        {
            excessBytes -= _chosen.GetValueOrDefault(queue).Bytes;
            bool isAllKept = queue.LastKeptSlot == queue.Record.Finished.Tail;
            if (HistoryLeftIn(queue) > 0 && !isAllKept && queue.NextRemovableMs <= _nowMs && !JobHistory.IsKeptIn(queue))
                largest.Enqueue((state, queue), -HistoryLeftIn(queue));
        }

        while (excessBytes > 0 && !IsTruncated && largest.TryDequeue(out (ShardState State, QueueState Queue) next, out _))
        {
            if (ChooseOldest(next.State, next.Queue) is not { } bytes)
                continue;
            excessBytes -= bytes;
            largest.Enqueue(next, -HistoryLeftIn(next.Queue));
        }
    }

    private long HistoryLeftIn(QueueState queue) => queue.Record.HistoryBytes - _chosen.GetValueOrDefault(queue).Bytes;

    /// <summary>Chooses the queue's next removable job and returns its size, or null if none is found.</summary>
    private long? ChooseOldest(ShardState state, QueueState queue)
    {
        // The queue's hints never pass a chosen job, because the plan may not be carried out.
        bool isFirst = !_chosen.TryGetValue(queue, out (long NextSlot, long Bytes) chosen);
        long slot = chosen.NextSlot;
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
            long bytes = state.Bytes.Of(job);
            _bytes += bytes;
            _chosen[queue] = (job.Next, chosen.Bytes + bytes);
            if (state == _own.Tables)
                _jobs.Add((slot, job.Sequence));
            return bytes;
        }

        return null;
    }
}
