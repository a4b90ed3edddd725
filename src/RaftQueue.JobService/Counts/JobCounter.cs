using System.Text;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Counts the jobs that match a filter, or that a bulk change would select. Thread-safe.</summary>
public sealed class JobCounter(Node node, JobLists lists)
{
    /// <summary>Long enough for cluster time, which has a resolution of 1 ms, to pass the last entry's timestamp.</summary>
    private const int ClockStepMs = 2;

    /// <summary>
    /// Returns the next part of a count, or null if this node can no longer serve reads. Call <c>JobLists.CatchUpAsync</c>
    /// first.
    /// </summary>
    /// <param name="cursor">Null to begin a count.</param>
    public async Task<CountPage?> CountAsync(
        Caller caller,
        JobQuery query,
        BulkAction? action,
        CountCursor? cursor,
        CancellationToken cancellationToken
    )
    {
        var criteria = new CountCriteria(JobLists.CriteriaOf(caller, query), action);
        IReadOnlyList<ShardId> shards = lists.ShardsOf(caller, query);
        var start = new Start(criteria);
        if (cursor is null)
        {
            foreach (ShardId shard in shards)
            {
                ReadOutcome read = await node.ReadAsync(
                        shard,
                        ReadConsistency.Stale,
                        start,
                        static (store, start, _) => start.Add(store),
                        cancellationToken
                    )
                    .ConfigureAwait(false);
                if (!read.Decided)
                    return null;
            }

            // Whatever the caller does after the response must not share the millisecond of the last counted entry.
            await Task.Delay(ClockStepMs, cancellationToken).ConfigureAwait(false);
            if (!start.NeedsScan)
                return new CountPage(start.Count, start.CountedAtMs);
        }

        using SearchPace pace = lists.PaceOf(criteria.Search);
        var scan = new CountScan(node, criteria, shards, cursor ?? new CountCursor(start.CountedAtMs), pace);
        CountPage? page = await scan.RunAsync(cancellationToken).ConfigureAwait(false);
        return page is null ? null : page with { Count = page.Count + start.Count };
    }

    /// <summary>
    /// Counts the jobs in the caller's queues that are dead because of a dependency. The result is null if this node can no
    /// longer serve reads.
    /// </summary>
    public async Task<(ReadOutcome[] Reads, List<(string Queue, long Dead, long Orphaned)>? Queues)> CountDeadDependentsAsync(
        Caller caller,
        ReadConsistency consistency,
        CancellationToken cancellationToken
    )
    {
        ReadOutcome[] reads = await Task.WhenAll(node.Shards.Select(shard => lists.CatchUpAsync(shard, consistency).AsTask()))
            .ConfigureAwait(false);
        var tally = new DeadDependentTally(node.Shards.Count);
        bool isDecided = Array.TrueForAll(reads, static read => read.Decided);
        while (isDecided && tally.NextShard is { } shard)
        {
            cancellationToken.ThrowIfCancellationRequested();
            ReadOutcome step = await node.ReadAsync(shard, ReadConsistency.Stale, tally, Step, cancellationToken)
                .ConfigureAwait(false);
            isDecided = step.Decided;
        }

        return (reads, isDecided ? [.. tally.Queues.Where(each => caller.MayUse(Encoding.UTF8.GetBytes(each.Queue)))] : null);

        static bool Step(JobStore store, DeadDependentTally tally, PooledBuffer unused)
        {
            store.Lists.Count(tally);
            return true;
        }
    }

    /// <summary>Collects the time and the counters of each shard in one read, so that they describe the same state.</summary>
    private sealed class Start(CountCriteria criteria)
    {
        public long Count { get; private set; }

        /// <summary>The first millisecond after every entry that the count has seen.</summary>
        public long CountedAtMs { get; private set; }

        public bool NeedsScan { get; private set; } = !criteria.UsesCounters;

        public bool Add(JobStore store)
        {
            CountedAtMs = Math.Max(CountedAtMs, store.LastTimestampMs + 1);
            if (!criteria.UsesCounters)
                return true;
            foreach (JobState state in Enum.GetValues<JobState>())
            {
                long jobs = store.Bulk.CountByState(criteria.Decode(), state);
                if (criteria.HasCounter(state))
                    Count += jobs;
                else
                    NeedsScan |= jobs > 0;
            }

            return true;
        }
    }
}
