using RaftQueue.Harness;

namespace RaftQueue.Gray;

/// <summary>A row of the table. If it accepts any <see cref="Trial"/>, it also runs on etcd.</summary>
internal sealed record Row(string Name, Action<QueueTrial> Run);

/// <summary>The faults and their targets. Each fault outlasts its target, so that healing cannot meet the target.</summary>
internal static class Rows
{
    public static IReadOnlyList<Row> All { get; } =
    [
        new("slow-disks", new Action<Trial>(SlowDisks)),
        new("slow-follower", new Action<Trial>(SlowFollower)),
        new("slow-dns", new Action<Trial>(SlowDns)),
        new("silent-node", trial => UnresponsiveNode(trial, freezes: false)),
        new("frozen-node", trial => UnresponsiveNode(trial, freezes: true)),
        new("cut-from-leader", CutFromLeader),
        new("hung-disk", HungDisk),
        new("slow-reads", SlowReads),
        new("large-packets", LargePackets),
        new("very-slow-disks", VerySlowDisks),
    ];

    private static void SlowDisks(Trial trial)
    {
        trial.StartClients();
        (long term, double start) = (trial.Term, Clock.Now);
        trial.DelaySyncs(200, trial.Cluster.All);
        trial.Observe(seconds: 10);
        trial.MeasureWriteGap(start, maxSeconds: 1);
        trial.Result.Elections(trial.Term - term, max: 0);
    }

    private static void SlowFollower(Trial trial)
    {
        trial.StartClients();
        ClusterNode follower = trial.Follower;
        trial.DelaySyncs(500, follower);
        Clock.Sleep(2);
        double start = Clock.Now;
        trial.Kill(trial.Leader);
        trial.Result.Check("the slow node is one of the two that remain", follower.IsRunning);
        trial.Observe(seconds: 7);
        trial.MeasureWriteGap(start, maxSeconds: 6);
    }

    private static void SlowDns(Trial trial)
    {
        trial.StartClients();
        Network network = trial.Network;
        network.Drop([Network.FirstNameServer], Network.Nodes);
        double start = Clock.Now;
        network.Drop(Network.Nodes, Network.Nodes);
        Clock.Await("peer traffic is dropped", () => network.Dropped(Network.Nodes) > 0);
        Clock.Sleep(start + 5 - Clock.Now);
        network.Allow(Network.Nodes, Network.Nodes);
        trial.Observe(seconds: 5);
        trial.MeasureWriteGap(start, maxSeconds: 7);
        trial.Result.Check("the nodes asked the silent name server", network.Dropped(Network.FirstNameServer) > 0);
    }

    private static void UnresponsiveNode(QueueTrial trial, bool freezes)
    {
        foreach (Application application in trial.Applications)
            trial.Leader.Call($"PUT /v1/queues/{application.Queue}", """{"defaults":{"maxAttempts":1}}""");
        ClusterNode node = trial.StartClientsOnFollower();
        ClusterNode leader = trial.Leader;
        double start = Clock.Now;
        if (freezes)
            node.Send(Signals.Stop);
        else
            trial.Network.Cut(node.Id, Network.Clients);
        ObserveClients(trial, leader, start);
        trial.Result.Check(
            "the node did not respond",
            freezes ? node.Cluster() is null : Network.Clients.All(host => trial.Network.Dropped(host) > 0)
        );
        long dead = trial.Applications.Sum(application =>
            (long)leader.Call($"GET /v1/queues/{application.Queue}")["counts"]!["dead"]!
        );
        trial.Result.Count("jobs that lost their only attempt", dead, max: 0);
        node.Send(Signals.Continue);
    }

    private static void CutFromLeader(QueueTrial trial)
    {
        ClusterNode node = trial.StartClientsOnFollower();
        ClusterNode leader = trial.Leader;
        double start = Clock.Now;
        trial.Network.Cut(node.Id, [leader.Id]);
        ObserveClients(trial, leader, start);
        trial.Result.Check("the leader's packets were dropped", trial.Network.Dropped(leader.Id) > 0);
    }

    private static void HungDisk(QueueTrial trial)
    {
        ClusterNode node = trial.StartClientsOnFollower();
        ClusterNode leader = trial.Leader;
        double start = Clock.Now;
        trial.DelaySyncs(int.MaxValue, node);
        ObserveClients(trial, leader, start);
        trial.Result.Check("the node's readiness is 503", Clock.Until(() => node.Readiness() == 503, timeoutSeconds: 30));
    }

    private static void ObserveClients(QueueTrial trial, ClusterNode leader, double start)
    {
        trial.Network.StopRefusing();
        // The leader can grant these jobs to the polls that are still waiting on the sick node.
        foreach (Application application in trial.Applications)
            application.EnqueueThrough(leader);
        trial.Observe(seconds: 7);
        trial.MeasureWaits("producers", application => application.ProducerWait(start), maxSeconds: 5);
        trial.MeasureWaits("workers", application => application.WorkerWait(start), maxSeconds: 5);
        trial.Result.Count("failed enqueues", trial.Enqueues.Count(call => call.EndedAt > start && call.Id is null), max: 0);
    }

    /// <summary>A node loads pages on first use, so after a restart it must read from its disk to cancel old jobs.</summary>
    private static void SlowReads(QueueTrial trial)
    {
        (QueueNode leader, ClusterNode follower) = (trial.Leader, trial.Follower);
        string batch = Http.Batch($$"""{"keepMs":0,"payload":"{{new string('x', 3000)}}"}""", 1000);
        string[] ids = [.. leader.Call("POST /v1/queues/old/jobs", batch)["jobs"]!.AsArray().Select(job => $"{job!["id"]}")];
        leader.Call("POST /v1/cluster/checkpoint", "{}");
        leader.Send(Signals.Terminate);
        leader.WaitForExit();
        Cluster.Start(leader);
        trial.MakeLeader(leader);
        trial.StartClients();
        trial.MakeLeader(leader);
        double start = Clock.Now;
        leader.SetDelays(readMs: 50);
        using (new OpenLoop(100, number => follower.SendAsync($"DELETE /v1/jobs/{ids[number % ids.Length]}")))
            ObserveLeader(trial, leader, start);
        trial.Result.Check($"the leader waited for at least 100 reads ({leader.DelayedCalls})", leader.DelayedCalls >= 100);
    }

    private static void LargePackets(QueueTrial trial)
    {
        foreach (Application application in trial.Applications)
            application.PaddingBytes = 4096;
        trial.StartClients();
        ClusterNode leader = trial.Leader;
        double start = Clock.Now;
        trial.Network.Cut(leader.Id, [.. Network.Nodes.Except([leader.Id]), .. Network.Clients], "-m length --length 1401:65535");
        ObserveLeader(trial, leader, start);
        trial.Result.Check("large packets between the nodes were dropped", trial.Network.Dropped(Network.Nodes) > 0);
    }

    private static void ObserveLeader(QueueTrial trial, ClusterNode leader, double start)
    {
        trial.SickNode = leader;
        trial.Observe(seconds: 12);
        trial.MeasureWaits("producers", application => application.ProducerWait(start), maxSeconds: null);
        trial.MeasureWaits("workers", application => application.WorkerWait(start), maxSeconds: 8);
        bool hasMoved = trial.Leader != leader;
        trial.Result.Measure($"leadership moves from node {leader.Id}", hasMoved ? "yes" : "no", "yes", hasMoved);
    }

    private static void VerySlowDisks(QueueTrial trial)
    {
        trial.StartClients();
        ClusterNode leader = trial.Leader;
        trial.DelaySyncs(2000, trial.Cluster.All);
        bool stayReady = !Clock.Until(() => trial.Cluster.All.Any(node => node.Readiness() != 200), timeoutSeconds: 10);
        trial.Result.Measure("all nodes stay ready before the kill", stayReady ? "yes" : "no", "yes", stayReady);
        double start = Clock.Now;
        trial.Kill(trial.Cluster.Leader() ?? leader);
        trial.CheckProgress(Clock.TimeoutSeconds);
        trial.MeasureWriteGap(start, maxSeconds: null);
        trial.Result.Seconds("time until new jobs finish", Clock.Now - start);
        // The new leader must not stall again after its first jobs.
        trial.CheckProgress(Clock.TimeoutSeconds);
        trial.CheckProgress(Clock.TimeoutSeconds);
    }
}
