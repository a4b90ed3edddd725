using System.Diagnostics;
using System.Globalization;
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
    private readonly ClusterWatcher _watcher;
    private readonly List<HistoryClient> _clients;

    /// <summary>Starts the clients.</summary>
    /// <param name="cluster">A cluster whose nodes are all running.</param>
    /// <param name="verdict">Receives the checks that are not properties of the history.</param>
    /// <param name="directory">The cluster's directory.</param>
    /// <param name="name">The prefix of every line that this run prints.</param>
    /// <param name="seed">The seed for the clients' random choices.</param>
    /// <param name="nodesOf">For each client, the nodes that it calls. In addition, each node gets a read-only client.</param>
    public HistoryRun(
        Cluster cluster,
        Verdict verdict,
        string directory,
        string name,
        int seed,
        IEnumerable<IReadOnlyList<ClusterNode>> nodesOf
    )
    {
        (_cluster, _verdict, _directory, _name, _seed) = (cluster, verdict, directory, name, seed);
        _watcher = new ClusterWatcher(cluster.All);
        var random = new Random(seed);
        _clients = [.. nodesOf.Select((nodes, index) => new HistoryClient(index + 1, nodes, Calls, random.Next()))];
        foreach (ClusterNode node in cluster.All)
            _clients.Add(new HistoryClient(_clients.Count + 1, [node], Calls, random.Next(), onlyReads: true));
    }

    public SharedHistory Calls { get; } = new();

    /// <summary>Whether the log is replayed on the reference model, which is too slow for millions of jobs.</summary>
    public bool ReplaysLog { get; set; } = true;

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
        foreach (HistoryClient client in _clients)
            client.Stop();
        using var caller = new HistoryCaller(_clients.Count + 1, Calls, HistoryClient.RequestTimeout);
        Drain(caller);
        WaitForConvergence();
        IReadOnlySet<JobId> jobs = HistoryVerifier.JobsOf(Calls.Calls());
        var finalJobs = _cluster.All.ToDictionary(
            node => node.Id,
            node => (IReadOnlyDictionary<JobId, JobSnapshot>)caller.ReadAll(node, jobs)
        );
        (long last, ulong? hash) = WaitForConvergence();
        _watcher.Stop();
        foreach (string exit in _watcher.UnexpectedExits)
            _verdict.Check($"{_name}: {exit}", false);
        _verdict.Check($"{_name}: two nodes reported their state hash at the same index", _watcher.Compared > 0);
        _cluster.KillAll();
        return CheckHistory(finalJobs, healedNs, last, hash);
    }

    /// <summary>Stops all calls to the nodes, even if the run did not complete.</summary>
    public void Dispose()
    {
        _watcher.Stop();
        foreach (HistoryClient client in _clients)
            client.Stop();
    }

    /// <summary>Leases and acks all remaining jobs, including those that are currently leased or scheduled.</summary>
    private void Drain(HistoryCaller caller)
    {
        long start = Stopwatch.GetTimestamp();
        int turn = 0;
        foreach (string queue in HistoryClient.Queues)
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

    /// <summary>
    /// Waits for the nodes to converge and returns the last index and their common state hash. The hash is null if they did not
    /// converge in time.
    /// </summary>
    private (long Last, ulong? Hash) WaitForConvergence()
    {
        _cluster.WaitUntilCaughtUp();
        long start = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(start) < Timeout)
        {
            List<(long Last, long Applied, string Hash)?> states = [.. _cluster.All.Select(node => node.State())];
            bool isConverged = states.TrueForAll(state =>
                state is { } known && known.Applied == known.Last && known == states[0]
            );
            if (isConverged)
                return (
                    states[0]!.Value.Last,
                    ulong.Parse(states[0]!.Value.Hash, NumberStyles.HexNumber, CultureInfo.InvariantCulture)
                );
            Thread.Sleep(20);
        }

        return (0, null);
    }

    private (History History, IReadOnlyList<(string Property, string? Finding)> Findings) CheckHistory(
        Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>> finalJobs,
        long healedNs,
        long last,
        ulong? hash
    )
    {
        string file = Path.Combine(_directory, "history.jsonl");
        using (var into = new StreamWriter(file))
            HistoryFile.Write(into, Calls.Calls());
        using var from = new StreamReader(file);
        History history = HistoryFile.Read(from);
        var logs = new Dictionary<int, IReadOnlyList<LogEntry>>();
        foreach (ClusterNode node in _cluster.All)
        {
            // Skip a node whose log no longer starts at index 1, because a checkpoint has replaced its beginning.
            if (!ReplaysLog || LogFiles.Read(node.DataDirectory) is not { } log)
                continue;
            _verdict.Check($"{_name}: the log of node {node.Id} contains every entry up to {last}", log.Count >= last);
            logs.Add(node.Id, [.. log.TakeWhile(entry => entry.Index.Value <= last)]);
        }

        if (logs.Count == 0)
            Console.WriteLine($"{_name}: the log is incomplete or too large to replay, so responses are checked without it");
        PrintSummary(history.Operations, finalJobs, last);
        IReadOnlyList<(string Property, string? Finding)> findings =
        [
            ("P10", hash is null ? "P10: the nodes did not converge to the same state" : null),
            ("P10", _watcher.Finding),
            .. HistoryVerifier.Verify(history, finalJobs, healedNs, logs, hash),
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
