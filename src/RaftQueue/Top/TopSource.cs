using System.Diagnostics;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Commands;

namespace RaftQueue.Top;

/// <summary>
/// Polls the cluster for <c>raftqueue top</c>, and computes each queue's rates from the difference between successive samples.
/// </summary>
internal sealed class TopSource(ClientCommand run)
{
    private const int MaxJobs = 50;
    private static readonly JobFilter Leased = new() { States = [JobState.Leased] };

    private Dictionary<string, QueueInfo> _before = [];
    private long _sampledAt;

    public async Task<TopSnapshot> ReadAsync()
    {
        IReadOnlyList<QueueInfo> queues = await run.Client.Administration.GetQueuesAsync();
        double seconds = _sampledAt == 0 ? double.PositiveInfinity : Stopwatch.GetElapsedTime(_sampledAt).TotalSeconds;
        _sampledAt = Stopwatch.GetTimestamp();
        QueueRates[] rates =
        [
            .. queues
                .Select(queue => Rates(queue, seconds))
                .OrderByDescending(Activity)
                .ThenBy(queue => queue.Info.Name, StringComparer.Ordinal),
        ];
        _before = queues.ToDictionary(queue => queue.Name, StringComparer.Ordinal);

        IEnumerable<JobInfo> running = queues.Any(queue => queue.Counts.Leased > 0)
            ? await run.Client.Administration.ListJobsAsync(Leased, new() { IncludeContent = false }).Take(MaxJobs).ToListAsync()
            : [];
        ClusterInfo cluster = await run.Client.Administration.GetClusterAsync();
        ShardInfo shard = cluster.Shards[0];
        if (shard.Members.FirstOrDefault(member => member.Id == shard.Leader && member.Id != cluster.NodeId) is { } leader)
            cluster = await run.QueryNodeAsync(leader.Http, node => node.Administration.GetClusterAsync()) ?? cluster;
        return new TopSnapshot(rates, [.. running.OrderBy(job => job.StartedAt)], cluster);
    }

    private static double Activity(QueueRates queue) =>
        queue.Enqueued + queue.Succeeded + queue.Failed + queue.Info.Counts.Leased + (queue.Info.Counts.Ready > 0 ? 0.5 : 0);

    private QueueRates Rates(QueueInfo now, double seconds)
    {
        QueueInfo before = _before.GetValueOrDefault(now.Name, now);
        return new QueueRates(
            now,
            PerSecond(info => info.EnqueuedTotal),
            PerSecond(info => info.SucceededTotal),
            PerSecond(info => info.FailedTotal)
        );

        // The totals restart from zero if a queue was removed between two samples.
        double PerSecond(Func<QueueInfo, long> total) => Math.Max(0, total(now) - total(before)) / seconds;
    }
}
