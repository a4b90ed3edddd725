using System.Text;
using RaftQueue.Client.Administration;
using RaftQueue.Jobs;

namespace RaftQueue.Bench;

/// <summary>
/// Runs the load generator behind <c>raftqueue bench</c>: it starts one thread per connection and collects the results.
/// </summary>
internal static class BenchRun
{
    private const int StackBytes = 256 * 1024;
    private static readonly TimeSpan ProgressPeriod = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Runs the benchmark until it completes or <paramref name="stop"/> is cancelled, and reports what was measured.
    /// </summary>
    /// <param name="cluster">The cluster's status, or null if the token may not read it.</param>
    /// <exception cref="IOException">There is no leader to connect to.</exception>
    public static async Task<BenchReport> RunAsync(BenchOptions options, ClusterInfo? cluster, CancellationToken stop)
    {
        (Uri? leader, Uri[] members) = cluster is null ? (null, []) : Find(cluster, options);
        if (!options.SpreadOverAll && leader is null)
            throw new IOException(
                "The cluster currently has no leader, or the leader's URL has a different scheme than --server. "
                    + "Use --any to connect to the given servers directly."
            );
        // The other members are fallbacks in case the leader fails.
        Uri[] servers = options.SpreadOverAll ? [.. options.Servers] : [leader!, .. members.Where(member => member != leader)];
        ServerLoad?[] before = await Task.WhenAll(servers.Select(options.ReadLoadAsync));
        TimeSpan ownBefore = Environment.CpuUsage.TotalTime;
        var tally = new BenchTally(options);
        BenchConnection[] connections =
        [
            .. Enumerable.Range(0, options.Connections).Select(number => new BenchConnection(tally, options, servers, number)),
        ];
        Run(connections, tally, new BenchProgress(tally, options), stop);
        TimeSpan own = Environment.CpuUsage.TotalTime - ownBefore;
        ServerLoad?[] after = await Task.WhenAll(servers.Select(options.ReadLoadAsync));
        return new BenchReport
        {
            Options = options,
            Durability = cluster?.Durability,
            Target = options.SpreadOverAll
                ? $"{servers.Length} servers"
                : $"the leader {leader!.GetLeftPart(UriPartial.Authority)}",
            Tally = tally,
            Enqueues = LatencyHistogram.Sum(connections.Select(connection => connection.Enqueues)),
            Leases = LatencyHistogram.Sum(connections.Select(connection => connection.Leases)),
            Acks = LatencyHistogram.Sum(connections.Select(connection => connection.Acks)),
            OwnProcessorTime = own,
            Servers =
            [
                .. servers.Select(
                    (server, i) =>
                        new ServerUsage(
                            server,
                            leader is not null && servers.Contains(leader) ? server == leader : null,
                            after[i]?.ProcessorSeconds - before[i]?.ProcessorSeconds,
                            after[i]?.ResidentBytes
                        )
                ),
            ],
        };
    }

    /// <summary>
    /// Returns the leader and all members of the queue's shard. Members with a different URL scheme are excluded, so that an
    /// HTTPS run never sends anything in clear text.
    /// </summary>
    private static (Uri? Leader, Uri[] Members) Find(ClusterInfo cluster, BenchOptions options)
    {
        ShardInfo shard = cluster.Shards[QueueName.ShardOf(Encoding.UTF8.GetBytes(options.Queue), cluster.Shards.Count).Value];
        Dictionary<int, Uri> members = shard
            .Members.Where(member =>
                member.Http?.StartsWith($"{options.Servers[0].Scheme}:", StringComparison.OrdinalIgnoreCase) == true
            )
            .ToDictionary(member => member.Id, member => new Uri(member.Http!));
        return (members.GetValueOrDefault(shard.Leader ?? 0), [.. members.Values]);
    }

    private static void Run(BenchConnection[] connections, BenchTally tally, BenchProgress progress, CancellationToken stop)
    {
        using CancellationTokenRegistration stopping = stop.Register(() => tally.Fail("stopped by a signal"));
        Thread[] threads =
        [
            .. connections.Select(
                (connection, i) => new Thread(connection.Run, StackBytes) { Name = $"bench {i}", IsBackground = true }
            ),
        ];
        foreach (Thread thread in threads)
            thread.Start();
        foreach (Thread thread in threads)
        {
            while (!thread.Join(ProgressPeriod))
                progress.Show();
        }

        tally.Finish();
        progress.End();
    }
}
