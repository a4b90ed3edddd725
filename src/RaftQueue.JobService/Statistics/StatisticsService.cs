using RaftQueue.Jobs.Statistics;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Reads this node's <see cref="JobStatistics"/> for the caller's queues. Thread-safe.</summary>
public sealed class StatisticsService(Node node) : IDisposable
{
    private const int MaxWorkers = 1_000;

    // A report over all queues can take a core for tens of milliseconds, and its snapshot keeps replaced records alive.
    private readonly SemaphoreSlim _turn = new(1);

    /// <summary>Returns the report, or null if one of the reads was not decided.</summary>
    public async Task<(ReadOutcome[] Reads, StatisticsReport? Report)> ReadAsync(
        Caller caller,
        StatisticsQuery query,
        ReadConsistency consistency,
        CancellationToken cancellationToken
    )
    {
        if (query.Queue.Length > 0)
            caller.RequireQueue(query.Queue);
        // Otherwise, a node that lags behind would report the missing minutes as idle.
        ReadOutcome[] reads = await Task.WhenAll(
                node.ShardsOf(query.Queue)
                    .Select(shard => node.ReadAsync(shard, consistency, 0, static (_, _, _) => true, cancellationToken).AsTask())
            )
            .ConfigureAwait(false);
        if (!reads.All(static read => read.Decided))
            return (reads, null);
        await _turn.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            var snapshot = new StatisticsSnapshot([], [], 0);
            long backlog = 0;
            reads[0] = await node.ReadStatisticsAsync(node.ShardsOf(query.Queue), (statistics, store) =>
                {
                    snapshot = snapshot.Concat(statistics.Snapshot(query.Queue, caller.Queues, query.Type));
                    backlog = store.BacklogOf(query.Queue);
                })
                .ConfigureAwait(false);
            return (reads, reads[0].Decided ? new StatisticsReport(snapshot, query, backlog, node.Clock.WallUnixMs) : null);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Returns the workers of the last 24 hours, the silent ones first and then the most recent.</summary>
    public async Task<(ReadOutcome Read, IEnumerable<WorkerActivity> Workers)> ReadWorkersAsync(Caller caller)
    {
        List<WorkerActivity> workers = [];
        ReadOutcome read = await node.ReadStatisticsAsync(node.Shards, (part, _) => workers.AddRange(part.Workers(caller.Queues)))
            .ConfigureAwait(false);
        long fromMs = Period.Day(node.Clock.WallUnixMs).FromMs;
        return (
            read,
            workers
                .Where(each => Math.Max(each.LastLeasedMs, each.LastLostMs) >= fromMs)
                .OrderByDescending(static each => (each.IsSilent, each.LastLeasedMs))
                .Take(MaxWorkers)
        );
    }

    public void Dispose() => _turn.Dispose();
}
