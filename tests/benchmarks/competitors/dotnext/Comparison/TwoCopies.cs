using System.Globalization;
using RaftQueue.Checkers;
using RaftQueue.Jobs;
using RaftQueue.Harness;

namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>
/// Five nodes, of which any two may be lost. One was away and is brought up to date, two hang for a moment, and in this moment a job is enqueued. Then
/// all end, and the leader and the other one that was there all the time never come back. If the job was confirmed, the other three must have it.
/// </summary>
internal sealed class TwoCopies(Contestant contestant, ClusterPlan plan)
{
    private const int JobsMeanwhile = 120;

    private readonly ClusterPlan _plan = plan with { Nodes = 5, SnapshotEvery = 50 };
    private readonly SharedHistory _calls = new();

    /// <summary>Whether the job was confirmed, and whether it is lost.</summary>
    public (bool Confirmed, bool Lost) Run()
    {
        Operation call;
        int[] lost;
        using (Cluster cluster = contestant.NewCluster(_plan with { SlowHeartbeats = true }))
        {
            cluster.Start();
            ClusterNode leader = AwaitWrite(cluster, cluster.All);
            List<ClusterNode> followers = [.. cluster.All.Where(node => node != leader)];
            (ClusterNode away, ClusterNode second) = (followers[0], followers[1]);
            away.Send(Signals.Kill);
            away.WaitForEnd();
            for (int job = 0; job < JobsMeanwhile; job++) Enqueue(leader);

            // The other node learns from a heartbeat that the last job is committed. The next heartbeat is far away then.
            Waiting.ForSameState([leader, second]);
            away.Start();
            Waiting.Until(() => away.TryGet("/healthz/live", out _), "the node that was away did not start");
            foreach (ClusterNode node in followers.Skip(2)) node.Send(Signals.Stop);
            call = Enqueue(leader);
            cluster.KillAll();
            lost = [leader.Id, second.Id];
        }

        using Cluster after = contestant.NewCluster(_plan);
        List<ClusterNode> rest = [.. after.All.Where(node => !lost.Contains(node.Id))];
        foreach (ClusterNode node in rest) node.Start();
        AwaitWrite(after, rest);
        bool confirmed = call.End == OperationEnd.Applied;
        return (confirmed, confirmed && !IsThere(rest, call.Jobs[0]));
    }

    /// <summary>Gives the leader that confirmed it.</summary>
    private ClusterNode AwaitWrite(Cluster cluster, IReadOnlyCollection<ClusterNode> among)
    {
        ClusterNode? leader = null;
        Waiting.Until(() => Enqueue(leader = Waiting.ForLeader(cluster, among)).End == OperationEnd.Applied, "no write was confirmed");
        return leader!;
    }

    private Operation Enqueue(ClusterNode node)
    {
        using var caller = new HistoryCaller(client: 1, _calls, Waiting.Patience);
        return caller.Enqueue(node, "five", new AskedJob { Payload = string.Create(CultureInfo.InvariantCulture, $"\"job {_calls.Calls().Count}\"") }, key: null);
    }

    /// <summary>Another job may have the same id, if the first one is lost.</summary>
    private bool IsThere(IReadOnlyCollection<ClusterNode> nodes, AskedJob asked)
    {
        Waiting.ForSameState(nodes);
        using var caller = new HistoryCaller(client: 2, _calls, Waiting.Patience);
        JobId id = asked.Job!.Value;
        return nodes.All(node => caller.ReadAll(node, [id]).TryGetValue(id with { Slot = 0 }, out JobSnapshot? found) && found.Payload == asked.Payload);
    }
}
