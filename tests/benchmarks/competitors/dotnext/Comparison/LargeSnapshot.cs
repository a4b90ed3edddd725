using System.Diagnostics;
using RaftQueue.Checkers;
using RaftQueue.Harness;

namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>
/// Measures both effects of the request timeout in a three-node cluster: whether a node that needs a snapshot catches up, and how
/// long a failover from a frozen leader takes.
/// </summary>
internal sealed class LargeSnapshot(Contestant contestant, ClusterPlan plan)
{
    private const int ElectionMs = 1_000; // keeps the leader stable on a busy machine
    private const int SnapshotEvery = 50;
    private const int JobsDuringOutage = 120;

    private readonly SharedHistory _calls = new();

    /// <summary>
    /// Runs the trial. Each time is null if the wait timed out. The failover is attempted only if the node has caught up.
    /// </summary>
    public (TimeSpan? CatchUp, TimeSpan? Failover) Run()
    {
        using Cluster cluster = contestant.NewCluster(plan with { SnapshotEvery = SnapshotEvery, ElectionMs = ElectionMs });
        cluster.Start();
        ClusterNode first = Waiting.ForLeader(cluster, cluster.All);
        ClusterNode lagging = cluster.All.First(node => node != first);
        lagging.Send(Signals.Kill);
        lagging.WaitForExit();
        for (int job = 0; job < JobsDuringOutage; job++)
            Waiting.Until(() => TryWrite(cluster, without: lagging), "no write was confirmed");

        lagging.Start();
        Waiting.Until(() => lagging.TryGet("/healthz/live", out _), "the stopped node did not restart");
        if (TimeOf(() => Waiting.ForSameState(cluster.All)) is not { } catchUp)
            return (null, null);

        ClusterNode leader = Waiting.ForLeader(cluster, cluster.All);
        leader.Send(Signals.Stop);
        return (catchUp, TimeOf(() => Waiting.TryWait(() => TryWrite(cluster, without: leader))));
    }

    private static TimeSpan? TimeOf(Func<bool> wait)
    {
        long start = Stopwatch.GetTimestamp();
        return wait() ? Stopwatch.GetElapsedTime(start) : null;
    }

    private bool TryWrite(Cluster cluster, ClusterNode without)
    {
        if (cluster.Leader(cluster.All.Where(node => node != without)) is not { } leader || leader == without)
            return false;
        using var caller = new HistoryCaller(client: 1, _calls, Waiting.DefaultTimeout);
        return caller.Enqueue(leader, "snapshot", new RequestedJob { Payload = "1" }, key: null).End == OperationEnd.Applied;
    }
}
