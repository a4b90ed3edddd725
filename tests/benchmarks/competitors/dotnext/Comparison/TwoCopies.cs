using System.Globalization;
using RaftQueue.Checkers;
using RaftQueue.Harness;
using RaftQueue.Jobs;

namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>
/// Checks that a five-node cluster tolerates the loss of two nodes. A job is enqueued while one node is catching up after an
/// outage and two others are suspended. Then all nodes are killed, and the leader and the follower that was always up never
/// return. If the job was confirmed, the remaining three nodes must have it.
/// </summary>
internal sealed class TwoCopies(Contestant contestant, ClusterPlan plan)
{
    private const int JobsDuringOutage = 120;

    // After an election, DotNext 5 may leave a write uncommitted until the next one arrives.
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(3);

#if DOTNEXT5
    private static readonly TimeSpan KillSuspendedAfter = TimeSpan.FromSeconds(2);
#else
    private static readonly TimeSpan KillSuspendedAfter = Timeout.InfiniteTimeSpan;
#endif

    private readonly ClusterPlan _plan = plan with { Nodes = 5, SnapshotEvery = 50 };
    private readonly SharedHistory _calls = new();

    /// <summary>
    /// Runs the trial and returns whether the job was confirmed, whether it was lost, and whether the node that was catching up
    /// had received it. The last value distinguishes a commit without a majority from an entry lost in a restart.
    /// </summary>
    public (bool Confirmed, bool Lost, bool ReachedThirdNode) Run()
    {
        bool reachedThirdNode;
        Operation call;
        int[] lost;
        using (Cluster cluster = contestant.NewCluster(_plan with { SlowHeartbeats = true }))
        {
            cluster.Start();
            ClusterNode leader = AwaitWrite(cluster, cluster.All);
            List<ClusterNode> followers = [.. cluster.All.Where(node => node != leader)];
            (ClusterNode lagging, ClusterNode second) = (followers[0], followers[1]);
            lagging.Send(Signals.Kill);
            lagging.WaitForExit();
            for (int job = 0; job < JobsDuringOutage; job++)
                Enqueue(leader);

            // Wait until the follower that stayed up has applied the last job. The follower learns of that commit from a
            // heartbeat, so when the wait ends, a heartbeat has just been sent and the next one is seconds away.
            Waiting.ForSameState([leader, second]);
            lagging.Start();
            Waiting.Until(() => lagging.TryGet("/healthz/live", out _), "the stopped node did not restart");
            long before = LastIndex(leader);
            call = EnqueueWithout(followers[2..], leader);
            leader.Send(Signals.Kill);
            second.Send(Signals.Kill);
            reachedThirdNode = LastIndex(lagging) > before;
            lost = [leader.Id, second.Id];
        }

        using Cluster after = contestant.NewCluster(_plan);
        List<ClusterNode> rest = [.. after.All.Where(node => !lost.Contains(node.Id))];
        foreach (ClusterNode node in rest)
            node.Start();
        AwaitWrite(after, rest);
        bool confirmed = call.End == OperationEnd.Applied;
        return (confirmed, confirmed && !ExistsOnAll(rest, call.Jobs[0]), reachedThirdNode);
    }

    private static long LastIndex(ClusterNode node) =>
        node.State()?.Last ?? throw new IOException($"node {node.Id} did not report its log");

    /// <summary>
    /// Suspends the given nodes and enqueues a job. DotNext 5 commits only after every request has ended, and if it had to wait
    /// for their timeout, the next heartbeat would already be due. For that version, they are killed if the write is waiting.
    /// </summary>
    private Operation EnqueueWithout(List<ClusterNode> suspended, ClusterNode leader)
    {
        suspended.ForEach(node => node.Send(Signals.Stop));
        Task<Operation> call = Task.Run(() => Enqueue(leader));
        if (!call.Wait(KillSuspendedAfter))
            suspended.ForEach(node => node.Send(Signals.Kill));
        return call.GetAwaiter().GetResult();
    }

    /// <summary>Waits until a write is confirmed and returns the leader that confirmed it.</summary>
    private ClusterNode AwaitWrite(Cluster cluster, IReadOnlyCollection<ClusterNode> among)
    {
        ClusterNode? leader = null;
        Waiting.Until(
            () => Enqueue(leader = Waiting.ForLeader(cluster, among), RetryAfter).End == OperationEnd.Applied,
            "no write was confirmed"
        );
        return leader!;
    }

    private Operation Enqueue(ClusterNode node, TimeSpan? timeout = null)
    {
        using var caller = new HistoryCaller(client: 1, _calls, timeout ?? Waiting.DefaultTimeout);
        return caller.Enqueue(
            node,
            "five",
            new RequestedJob { Payload = string.Create(CultureInfo.InvariantCulture, $"\"job {_calls.Calls().Count}\"") },
            key: null
        );
    }

    /// <summary>
    /// Returns whether every node has the job. The payload is compared too, because another job may reuse the id of a lost job.
    /// </summary>
    private bool ExistsOnAll(IReadOnlyCollection<ClusterNode> nodes, RequestedJob job)
    {
        Waiting.ForSameState(nodes);
        using var caller = new HistoryCaller(client: 2, _calls, Waiting.DefaultTimeout);
        JobId id = job.Job!.Value;
        return nodes.All(node =>
            caller.ReadAll(node, [id]).TryGetValue(id with { Slot = 0 }, out JobSnapshot? found) && found.Payload == job.Payload
        );
    }
}
