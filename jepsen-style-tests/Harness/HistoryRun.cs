using System.Diagnostics;
using RaftQueue.Checkers;
using RaftQueue.Consensus;
using RaftQueue.Jobs;

namespace RaftQueue.Harness;

/// <summary>
/// Runs clients with a mixed workload while the caller injects faults. Afterwards it drains the queues and passes the history,
/// each node's final jobs and the nodes' logs to the simulator's checkers.
/// </summary>
internal sealed class HistoryRun : IDisposable
{
    private const int DrainLeaseMs = 60_000;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan SettleTime = TimeSpan.FromMilliseconds(400);

    private readonly Cluster _cluster;
    private readonly Verdict _verdict;
    private readonly string _directory;
    private readonly string _name;
    private readonly int _seed;
    private readonly LogArchive? _archive;
    private readonly ClusterWatcher _watcher;
    private readonly List<HistoryClient> _clients;
    private readonly List<FlowClient> _flowClients = [];

    /// <summary>Starts the clients.</summary>
    /// <param name="cluster">A cluster whose nodes are all running.</param>
    /// <param name="verdict">Receives the checks that are not properties of the history.</param>
    /// <param name="directory">The cluster's directory.</param>
    /// <param name="name">The prefix of every line that this run prints.</param>
    /// <param name="seed">The seed for the clients' random choices.</param>
    /// <param name="nodesOf">For each client, the nodes that it calls. In addition, each node gets a read-only client.</param>
    /// <param name="archive">
    /// The entries that the nodes have discarded. Null turns off the comparison of the logs and their replay on the model.
    /// </param>
    /// <param name="flowClients">The number of clients that use groups, dependencies, follow-up jobs and waits.</param>
    public HistoryRun(
        Cluster cluster,
        Verdict verdict,
        string directory,
        string name,
        int seed,
        IEnumerable<IReadOnlyList<ClusterNode>> nodesOf,
        LogArchive? archive,
        int flowClients = 0
    )
    {
        (_cluster, _verdict, _directory, _name, _seed, _archive) = (cluster, verdict, directory, name, seed, archive);
        MachineStalls.Start();
        _watcher = new ClusterWatcher(cluster.All);
        var random = new Random(seed);
        _clients = [.. nodesOf.Select((nodes, index) => new HistoryClient(index + 1, nodes, Calls, random.Next()))];
        foreach (ClusterNode node in cluster.All)
            _clients.Add(new HistoryClient(NextClient, [node], Calls, random.Next(), onlyReads: true));
        for (int i = 0; i < flowClients; i++)
            _flowClients.Add(new FlowClient(NextClient, cluster.All, Calls, random.Next()));
    }

    public SharedHistory Calls { get; } = new();

    /// <summary>The queues whose jobs <see cref="End"/> finishes. A suite adds those of its own recorded calls.</summary>
    public List<string> DrainedQueues { get; } = [.. HistoryClient.Queues];

    /// <summary>The calls and jobs of the flow clients. Null before <see cref="End"/>, and if there are none.</summary>
    public RunRecord? Flows { get; private set; }

    private int NextClient => _clients.Count + _flowClients.Count + 1;

    /// <summary>
    /// Stops the clients, drains the queues, kills the nodes and checks the history. Call this after the last fault.
    /// </summary>
    /// <returns>
    /// The history, with unknown outcomes resolved from the log, and each checker's finding, which is null if its property holds.
    /// </returns>
    public (History History, IReadOnlyList<(string Property, string? Finding)> Findings) End()
    {
        long healedNs = Calls.NowNs();
        _watcher.EnableRestarts();
        Thread.Sleep(SettleTime);
        _flowClients.ForEach(client => client.BeginDrain());
        foreach (HistoryClient client in _clients)
            client.Stop();
        using var caller = new HistoryCaller(NextClient, Calls, HistoryClient.RequestTimeout);
        Drain(caller);
        DrainFlows();
        WaitForConvergence();
        Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>> finalJobs = ReadFinalJobs(caller);
        IReadOnlyList<(long Last, ulong Hash)> shards = WaitForConvergence();
        _watcher.Stop();
        foreach (string exit in _watcher.UnexpectedExits)
            _verdict.Check($"{_name}: {exit}", false);
        if (_cluster.All.Count > 1)
            _verdict.Check($"{_name}: two nodes reported their state hash at the same index", _watcher.Compared > 0);
        _cluster.KillAll();
        return CheckHistory(finalJobs, healedNs, shards);
    }

    /// <summary>Stops all calls to the nodes, even if the run did not complete.</summary>
    public void Dispose()
    {
        _watcher.Stop();
        _flowClients.ForEach(client => client.Dispose());
        foreach (HistoryClient client in _clients)
            client.Stop();
    }

    /// <summary>Leases and acks all remaining jobs, including those that are currently leased or scheduled.</summary>
    private void Drain(HistoryCaller caller)
    {
        long start = Stopwatch.GetTimestamp();
        int turn = 0;
        foreach (string queue in DrainedQueues)
        {
            while (Stopwatch.GetElapsedTime(start) < Timeout)
            {
                ClusterNode node = _cluster.All[turn++ % _cluster.All.Count];
                Operation lease = caller.Lease(node, queue, 1000, DrainLeaseMs, waitMs: 200);
                foreach (Grant grant in lease.Grants)
                    caller.OnLease(node, OperationKind.Ack, grant, null);
                if (lease.Grants.Count == 0 && node.CountJobs(queue, "ready", "scheduled", "leased") == 0)
                    break;
            }
        }
    }

    /// <summary>Waits until the flow clients have finished all their jobs. The checkers report any that remain.</summary>
    private void DrainFlows()
    {
        long start = Stopwatch.GetTimestamp();
        while (_flowClients.Count > 0 && Stopwatch.GetElapsedTime(start) < Timeout)
        {
            if (
                _flowClients.TrueForAll(client => client.HasStoppedProducing)
                && FlowQueues.AreDrained(_cluster.All[0], Calls.Calls())
            )
                break;
            Thread.Sleep(100);
        }

        _flowClients.ForEach(client => client.Stop(Timeout));
    }

    private Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>> ReadFinalJobs(HistoryCaller caller)
    {
        Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>> OnEachNode(
            Func<ClusterNode, IReadOnlyDictionary<JobId, JobSnapshot>> read
        ) => _cluster.All.ToDictionary(node => node.Id, read);
        IReadOnlySet<JobId> plain = HistoryVerifier.JobsOf(Calls.Calls().Where(call => !FlowQueues.Includes(call)));
        if (_flowClients.Count == 0)
            return OnEachNode(node => caller.ReadAll(node, plain));
        Flows = HistoryVerifier.FlowsOf(Calls.Calls(), OnEachNode(FlowQueues.ListJobs));
        return OnEachNode(node => caller.ReadAll(node, plain).UnionBy(Flows.FinalJobs[node.Id], job => job.Key).ToDictionary());
    }

    /// <summary>
    /// Waits for the nodes to converge, and returns the last index and the state hash of each shard. The list is empty if they
    /// did not converge in time.
    /// </summary>
    private IReadOnlyList<(long Last, ulong Hash)> WaitForConvergence()
    {
        _cluster.WaitUntilCaughtUp();
        long start = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(start) < Timeout)
        {
            if (
                _cluster.All[0].States() is { } shards
                && shards.All(shard => shard.Applied == shard.Last)
                && _cluster.All.Skip(1).All(node => node.States()?.SequenceEqual(shards) == true)
            )
                return [.. shards.Select(shard => (shard.Last, Convert.ToUInt64(shard.Hash, fromBase: 16)))];
            Thread.Sleep(20);
        }

        return [];
    }

    /// <summary>Returns no logs if the replay is turned off, or if the nodes did not converge, which is a finding.</summary>
    private List<ShardLogs> ReadLogs(IReadOnlyList<(long Last, ulong Hash)> shards)
    {
        if (_archive is null || shards.Count == 0)
            return [];
        _archive.ReadAll();
        var stored = _cluster.All.ToDictionary(
            node => node.Id,
            node => LogFiles.Read(node.DataDirectory, shards.Count, _archive)
        );
        var logs = new List<ShardLogs>();
        foreach ((int shard, (long last, ulong hash)) in shards.Index())
        {
            var byNode = new Dictionary<int, IReadOnlyList<LogEntry>>();
            foreach (int node in stored.Keys)
            {
                List<LogEntry> log = stored[node][shard];
                _verdict.Check($"{_name}: node {node} has every entry of shard {shard} up to {last}", log.Count >= last);
                byNode.Add(node, [.. log.TakeWhile(entry => entry.Index.Value <= last)]);
            }

            logs.Add(new ShardLogs(byNode, hash));
        }

        return logs;
    }

    private (History History, IReadOnlyList<(string Property, string? Finding)> Findings) CheckHistory(
        Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>> finalJobs,
        long healedNs,
        IReadOnlyList<(long Last, ulong Hash)> shards
    )
    {
        var history = new History(Calls.Calls());
        string file = Path.Combine(_directory, "history.jsonl");
        using (var into = new StreamWriter(file))
            HistoryFile.Write(into, history.Operations);
        List<ShardLogs> logs = ReadLogs(shards);
        if (_archive is null)
            Console.WriteLine($"{_name}: the comparison and the replay of the logs are turned off");
        PrintSummary(history.Operations, finalJobs, shards.Sum(shard => shard.Last));
        IReadOnlyList<(string Property, string? Finding)> findings =
        [
            ("P10", shards.Count == 0 ? "P10: the nodes did not converge to the same state" : null),
            ("P10", _watcher.Finding ?? _archive?.Finding),
            .. Flows is null ? [] : HistoryVerifier.VerifyFlows(Flows),
            .. HistoryVerifier.Verify(history, finalJobs, healedNs, logs),
        ];
        if (findings.All(found => found.Finding is null))
            return (history, findings);
        string kept = Path.Combine(Path.GetTempPath(), $"raftqueue-history-{_seed}.jsonl");
        File.Copy(file, kept, overwrite: true);
        Console.WriteLine($"the history of the {_name} was saved to {kept}");
        return (history, findings);
    }

    private void PrintSummary(
        IReadOnlyList<Operation> calls,
        Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>> finalJobs,
        long entries
    )
    {
        IEnumerable<string> kinds = calls
            .GroupBy(call => call.Kind)
            .OrderBy(kind => kind.Key)
            .Select(kind => $"{kind.Key} {kind.Count()}");
        Console.WriteLine(
            $"{_name}: {calls.Count:N0} calls ({string.Join(", ", kinds)}), "
                + $"{calls.Count(call => call.Type == "info"):N0} of them with an unknown outcome, "
                + $"{calls.Count(call => call.Type == "fail"):N0} rejected, {calls.Count(call => call.Replayed):N0} "
                + $"replays, {entries:N0} entries, {finalJobs.Values.First().Count:N0} jobs on every node"
        );
    }
}
