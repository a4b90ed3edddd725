using System.Collections.Concurrent;
using RaftQueue.Harness;

namespace RaftQueue.Failover;

/// <summary>
/// Records when leaders of shard 0 take over. Each node has a thread, because a frozen node blocks its request.
/// </summary>
internal sealed class LeaderWatcher : IDisposable
{
    private readonly ConcurrentDictionary<long, double> _firstSeenByTerm = new();
    private volatile bool _stopping;

    public LeaderWatcher(Cluster cluster)
    {
        foreach (ClusterNode node in cluster.All)
            new Thread(() => Watch(node)) { Name = $"leader of node {node.Id}", IsBackground = true }.Start();
    }

    /// <summary>The times of <see cref="Clock"/> at which the leaders after the first were seen.</summary>
    public IReadOnlyList<double> NewLeaders => [.. _firstSeenByTerm.Values.Order().Skip(1)];

    public void Dispose() => _stopping = true;

    private void Watch(ClusterNode node)
    {
        for (; !_stopping; Clock.Sleep(0.25))
        {
            if (node.Cluster() is { Leader: > 0 } view)
                _firstSeenByTerm.TryAdd(view.Term, Clock.Now);
        }
    }
}
