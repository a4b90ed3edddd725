using RaftQueue.Harness;

namespace RaftQueue.Gray;

/// <summary>Three RaftQueue nodes with an application in each language, and the clients that record the history.</summary>
internal sealed class QueueTrial(Network network, RowResult result, bool withTls) : Trial(network, result)
{
    private const string Programs = "tests/integration/conformance";
    private const int MaxFaultSeconds = 40;

    private readonly Verdict _verdict = new();
    private LogArchive? _archive;

    public override Cluster Cluster { get; } =
        new([.. Network.Nodes.Select(id => new QueueNode(result, id, network.Endpoints, withTls))]);

    public override QueueNode Leader
    {
        get
        {
            ClusterNode? leader = null;
            Clock.Await("there is a leader", () => (leader = Cluster.Leader()) is not null);
            return (QueueNode)leader!;
        }
    }

    public override long Term => Cluster.Running.Max(node => (long)node.Call("GET /v1/cluster")["shards"]![0]!["term"]!);

    public Application[] Applications { get; } =
    [
        new("dotnet", network, Network.Clients[0], [$"{Programs}/dotnet/bin/Release/net11.0/RaftQueue.Conformance"]),
        new("python", network, Network.Clients[1], ["/usr/bin/python3", $"{Programs}/python/program.py", "asyncio"]),
        new("typescript", network, Network.Clients[2], ["node", $"{result.Scratch}/typescript/program.mjs"]),
    ];

    public HistoryRun? History { get; private set; }

    /// <summary>The node that the harness does not ask about progress.</summary>
    public ClusterNode? SickNode { get; set; }

    public IEnumerable<Enqueue> Enqueues => Applications.SelectMany(application => application.Enqueues);

    protected override IEnumerable<double> WriteTimes =>
        Enqueues.Where(call => call.Id is not null).Select(call => call.EndedAt!.Value);

    public override void StartNodes()
    {
        base.StartNodes();
        if (Cluster.All.FirstOrDefault(node => !node.WaitUntilReady(TimeSpan.FromSeconds(Clock.TimeoutSeconds))) is { } failed)
            throw new IOException($"Node {failed.Id} did not start.");
    }

    public override void StartClients()
    {
        StartClients(Cluster.All);
        Network.StopRefusing();
    }

    /// <summary>Starts all applications on one follower, which it returns. The other nodes still refuse them.</summary>
    public ClusterNode StartClientsOnFollower()
    {
        ClusterNode leader = Leader;
        ClusterNode node = SickNode = Cluster.All[leader.Id % Cluster.All.Count];
        StartClients([node, node, node]);
        MakeLeader(leader);
        Result.Check($"all clients use node {node.Id}", Clock.Until(() => Applications.All(each => each.UsesOnly(node))));
        return node;
    }

    public void MakeLeader(ClusterNode node)
    {
        if (Leader != node)
            node.Call("POST /v1/cluster/leader", $$"""{"to":{{node.Id}}}""");
    }

    public override void DelaySyncs(int delayMs, params IReadOnlyList<ClusterNode> nodes)
    {
        foreach (QueueNode node in nodes.Cast<QueueNode>())
            node.SetDelays(syncMs: delayMs);
        Clock.Await("syncs are delayed", () => nodes.Cast<QueueNode>().All(node => node.DelayedCalls > 0));
    }

    public override void Observe(int seconds)
    {
        Clock.Sleep(seconds);
        // A single round would accept a cluster that finishes one job and then stalls.
        for (int round = 0; round < (Result.IsShort ? 5 : 1); round++)
            CheckProgress(Result.IsShort ? (int)(2 * Outages.MaxSeconds) : MaxFaultSeconds - seconds);
    }

    public void CheckProgress(int timeoutSeconds)
    {
        double start = Clock.Now;
        ClusterNode node = Cluster.Running.First(node => node != SickNode);
        Result.Check(
            "new jobs are enqueued and finish in every language while the fault lasts",
            Clock.Until(() => Applications.All(application => application.HasFinishedJob(start, node)), timeoutSeconds)
        );
    }

    public void MeasureWaits(string who, Func<Application, double> secondsOf, int? maxSeconds)
    {
        double[] seconds = [.. Applications.Select(secondsOf)];
        Result.Measure(
            $"{who} wait (.NET, Python, TypeScript)",
            $"{string.Join(", ", seconds.Select(each => $"{each:0.0}"))} s",
            maxSeconds is null ? "" : $"at most {maxSeconds} s",
            maxSeconds is null || seconds.Max() <= maxSeconds
        );
    }

    /// <summary>Heals all faults, lets the applications finish, and checks their jobs and the history.</summary>
    public override void Finish()
    {
        Network.Heal();
        foreach (QueueNode node in Cluster.All.Cast<QueueNode>())
        {
            node.SetDelays();
            if (node == KilledNode)
                node.Start();
        }

        foreach (Application application in Applications)
            application.StopProducing();
        Result.CheckNone(
            "every confirmed job exists once, ran and succeeded",
            Applications.SelectMany(application => application.Finish(Leader))
        );
        Result.CheckNone(
            "the history passes all checkers",
            History!.End().Findings.Select(found => found.Finding).OfType<string>().Concat(_verdict.Failures)
        );
    }

    public override void Dispose()
    {
        using (Cluster)
        using (_archive)
        using (History)
        {
            foreach (Application application in Applications)
                application.Dispose();
        }
    }

    /// <summary>A client chooses a node at random and stays with it, so the other nodes refuse it until it has settled.</summary>
    private void StartClients(IReadOnlyList<ClusterNode> nodes)
    {
        double start = Clock.Now;
        foreach ((Application application, ClusterNode node) in Applications.Zip(nodes))
        {
            Network.RefuseOtherNodes(application.Host, node.Id);
            application.Start(Result.Folder);
        }

        _archive = new LogArchive(Cluster);
        _archive.Follow();
        History = new HistoryRun(
            Cluster,
            _verdict,
            Result.Folder,
            Result.Name,
            Random.Shared.Next(),
            [Cluster.All, Cluster.All],
            _archive
        );
        Clock.Await("the clients work", () => Applications.All(application => application.HasFinishedJob(start, nodes[0])));
        Clock.Sleep(1);
    }
}
