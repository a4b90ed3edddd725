using System.Diagnostics;
using System.Text.Json.Nodes;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Harness;
using RaftQueue.Primitives;

namespace RaftQueue.Upgrade;

/// <summary>The steps of the upgrade. After each one, jobs must flow and the nodes must have the same state.</summary>
internal sealed class RollingUpgrade : IDisposable
{
    private const int Port = 18601;
    private const int Shards = 3;
    private const int MaxFetchAttempts = 8;

    private readonly string _previous;
    private readonly string _current;
    private readonly byte _version;
    private readonly Checks _checks;
    private readonly ReleaseNode[] _nodes;
    private readonly Cluster _cluster;
    private readonly Orders _orders;
    private readonly TeamToken _token;
    private readonly RaftQueueClient[] _clients;
    private readonly List<double> _interruptions = [];

    public RollingUpgrade(string previous, string current, byte version, string directory, Checks checks)
    {
        (_previous, _current, _version, _checks) = (previous, current, version, checks);
        NodeEndpoints[] endpoints =
        [
            .. Enumerable.Range(Port, 3).Select(port => new NodeEndpoints("127.0.0.1", port, port + 1000)),
        ];
        _nodes =
        [
            .. Enumerable.Range(1, 3).Select(id => new ReleaseNode(directory, id, endpoints, Shards) { Program = previous }),
        ];
        _cluster = new Cluster(_nodes);
        _orders = new Orders([.. _nodes.Select(node => node.Address)]);
        _token = new TeamToken([.. _nodes.Select(node => node.Address)], Shards, checks);
        _clients =
        [
            .. _nodes.Select(node => new RaftQueueClient(
                new RaftQueueClientOptions { Servers = [node.Address], Token = ReleaseNode.AdminToken }
            )),
        ];
    }

    /// <param name="founder">A program that creates the cluster at version 3, or null if the previous release creates it.</param>
    public async Task RunAsync(string? founder)
    {
        if (founder is not null)
            Found(founder);
        _cluster.Start();
        await _orders.StartAsync();
        await StepAsync("all nodes run the previous release", leader: 2);
        if (founder is not null)
            await ExpectVersionAsync("the cluster begins at version 3", 3);
        int initialVersion = (await Client(2).Administration.GetClusterAsync()).ClusterVersion!.Value;
        await _token.CreateAsync();
        using var earlier = new EarlierWork([.. _nodes.Select(node => node.Address)], _checks);
        await earlier.CreateAsync();
        var waiting = new WaitingOrder(Client(2), _checks);
        await waiting.BeginAsync();
        await ExpectTestCommandAsync("the previous release lacks the new command", via: 1, "404 not_found");

        await UpdateNodesAsync(Math.Max(initialVersion, ClusterVersions.Automatic));
        await ExpectMessagesAndTreesAsync("before the upgrade");
        await earlier.RenewReservationAsync();
        _checks.That("the upgrade succeeds", await Client(1).Administration.UpgradeClusterAsync() == _version);
        await earlier.FinishAsync();
        await waiting.FinishAsync();
        await StepAsync("the cluster version is raised", leader: 1);
        await ExpectVersionAsync("every node has the new cluster version", _version);
        await ExpectTestCommandAsync("after the upgrade, the new command is applied", via: 2, "200");
        await ExpectMessagesAndTreesAsync("after the upgrade");
        await _token.ExpectAccessAsync("after the upgrade");
        _checks.That(
            "no node failed",
            _nodes.All(node => node.IsRunning && !Log(node).Contains("raftqueue: ", StringComparison.Ordinal))
        );

        // Until a release adds a cluster version, the previous release can still read its data.
        if (_version > initialVersion)
        {
            ExpectRejectedRollback(3);
            await ExpectRejectedBackupAsync();
        }

        await StepAsync("node 3 runs this release again", leader: 3);
        await _token.ExpectAccessAsync("after a restart of node 3");
        await _token.RevokeAsync();
        await StepAsync("the nodes agree after the revocation", leader: 3);
        await _orders.FinishAsync(_checks);
        ExpectOneCluster();
        _checks.That(
            "the restarts cause no downtime",
            Outages.CheckMedian(_interruptions) is null && _interruptions.Max() <= Outages.MaxSeconds,
            $"no order was confirmed for {string.Join(", ", _interruptions.Select(seconds => $"{seconds:0.0} s"))}"
        );
    }

    public void PrintLogs()
    {
        foreach (ReleaseNode node in _nodes.Where(node => File.Exists(node.LogFile)))
            Console.WriteLine($"-- node {node.Id}\n{string.Join('\n', Log(node).Split('\n').TakeLast(40))}");
    }

    public void Dispose()
    {
        _cluster.Dispose();
        _orders.Dispose();
        _token.Dispose();
        foreach (RaftQueueClient client in _clients)
            client.Dispose();
    }

    private static string Log(ClusterNode node) => File.ReadAllText(node.LogFile);

    private void Found(string founder)
    {
        Array.ForEach(_nodes, node => node.Program = founder);
        _cluster.Start();
        _cluster.KillAll();
        Array.ForEach(_nodes, node => node.Program = _previous);
    }

    /// <summary>
    /// Updates every node, with a rollback before and after this release has led. Its leader raises the cluster to
    /// <paramref name="version"/> by itself, because the previous release supports that version.
    /// </summary>
    private async Task UpdateNodesAsync(int version)
    {
        Restart(1, _current);
        await StepAsync("node 1 runs this release and follows the previous one", leader: 2);
        Restart(1, _previous);
        int? rolledBackAt = (await Client(2).Administration.GetClusterAsync()).ClusterVersion;
        await StepAsync($"node 1 is rolled back at version {rolledBackAt}", leader: 1);
        Restart(1, _current);
        await StepAsync("node 1 leads the previous release", leader: 1);
        await ExpectVersionAsync($"the mixed cluster has version {version}", version);
        await ExpectRejectedUpgradeAsync(via: 1, blockedBy: [2, 3]);
        await ExpectTestCommandAsync("node 1 rejects the new command", via: 1, "409 upgrade_required");

        await LoseDataAsync(3, _previous, from: 1, "node 3 loses its data and fetches it from this release");
        await LoseDataAsync(2, _current, from: 3, "node 2 loses its data and fetches it from the previous release");
        await ExpectRejectedUpgradeAsync(via: 3, blockedBy: [3]);

        Restart(1, _previous, signal: Signals.Kill);
        await StepAsync($"node 1 is killed and rolled back at version {version}", leader: 1);
        Restart(1, _current);
        Restart(3, _current);
        await StepAsync("all nodes run this release", leader: 2);
        await ExpectVersionAsync($"the cluster version has not risen above {version} by itself", version);
        await ExpectTestCommandAsync("node 3 rejects the new command", via: 3, "409 upgrade_required");
    }

    private void ExpectOneCluster()
    {
        string?[] ids =
        [
            .. _nodes
                .SelectMany(node => Directory.GetFiles($"{node.DataDirectory}/shard-0", "founded-*"))
                .Select(Path.GetFileName),
        ];
        _checks.That("all nodes have one founding id", ids.Length == 3 && ids.Distinct().Count() == 1, string.Join(' ', ids));
        _checks.That(
            "no node reported another cluster",
            !_nodes.Any(node => Log(node).Contains("another cluster", StringComparison.Ordinal))
        );
    }

    private RaftQueueClient Client(int id) => _clients[id - 1];

    private async Task ExpectMessagesAndTreesAsync(string when)
    {
        string id = (await Client(1).EnqueueAsync("trees", 1)).Id;
        await Client(2).SendAsync(id, "paid", 1);
        await Client(2).Administration.ChangeJobsAsync(new() { Tree = id }, BulkAction.Cancel);
        _checks.That(
            $"{when}, a job accepts a message and is cancelled as a tree",
            await Wait.UntilAsync(async () => await Client(1).GetJobAsync(id) is { State: JobState.Cancelled })
        );
    }

    private void Restart(int id, string program, bool losesData = false, int signal = Signals.Terminate)
    {
        ReleaseNode node = _nodes[id - 1];
        double start = Clock.Now;
        node.Send(signal);
        node.WaitForExit();
        // The clients' retries would hide an outage that lasts only until the node is back.
        _checks.That($"orders are shipped without node {id}", _orders.AdvanceAsync().GetAwaiter().GetResult());
        _interruptions.Add(_orders.LongestGapSince(start));
        if (losesData)
            Directory.Delete(node.DataDirectory, recursive: true);
        node.Program = program;
        Cluster.Start(node, Wait.Timeout);
    }

    /// <summary>
    /// Restarts a node without its data until it fetches its state from <paramref name="from"/>. A node prefers a follower, so
    /// the third node leads. The leader is still chosen if the follower has not connected yet.
    /// </summary>
    private async Task LoseDataAsync(int id, string program, int from, string name)
    {
        int third = _nodes.Single(node => node.Id != id && node.Id != from).Id;
        bool hasFetched = false;
        for (int attempt = 0; attempt < MaxFetchAttempts && !hasFetched; attempt++)
        {
            await Wait.UntilAsync(() => TryLeadAsync(third));
            Restart(id, program, losesData: true);
            await StepAsync($"node {id} is a voter again", leader: id);
            hasFetched = Log(_nodes[id - 1]).Contains($"fetching node {from}'s checkpoint", StringComparison.Ordinal);
        }

        _checks.That(name, hasFetched, Log(_nodes[id - 1]));
    }

    /// <summary>
    /// Runs the load under one leader, then takes a checkpoint. The nodes compare the pages of that checkpoint with each other,
    /// and one that differs exits with a message.
    /// </summary>
    private async Task StepAsync(string name, int leader)
    {
        bool leads = await Wait.UntilAsync(() => TryLeadAsync(leader));
        bool advances = await _orders.AdvanceAsync();
        await Client(leader).Administration.CheckpointClusterAsync();
        bool agrees = await HaveSameStateAsync();
        _checks.That(name, leads && advances && agrees, $"leads: {leads}, jobs are done: {advances}, same state: {agrees}");
    }

    private async Task<bool> TryLeadAsync(int id)
    {
        try
        {
            await Client(id).Administration.TransferLeadershipAsync(id);
            return true;
        }
        catch (RaftQueueException exception)
            when (exception.Code is "wrong_state" or "outcome_unknown" or "invalid_request" or "no_leader")
        {
            return false; // the node is still catching up, or is not a voter again yet
        }
    }

    private async Task<bool> HaveSameStateAsync()
    {
        using var http = new HttpClient { DefaultRequestHeaders = { Authorization = new("Bearer", ReleaseNode.AdminToken) } };
        for (int shard = 0; shard < Shards; shard++)
        {
            JsonNode expected = (await StateHashAsync(_nodes[0], shard, query: ""))!;
            foreach (ReleaseNode other in _nodes.Skip(1))
            {
                JsonNode? hash = null;
                await Wait.UntilAsync(async () =>
                    (hash = await StateHashAsync(other, shard, $"?hashAt={expected["index"]}")) is not null
                );
                if (!JsonNode.DeepEquals(hash?["hash"], expected["hash"]))
                    return false;
            }
        }

        return true;

        async Task<JsonNode?> StateHashAsync(ReleaseNode node, int shard, string query)
        {
            string cluster = await http.GetStringAsync(new Uri(node.Address, "v1/cluster" + query));
            return JsonNode.Parse(cluster)!["shards"]![shard]!["stateHash"];
        }
    }

    private async Task ExpectVersionAsync(string name, int version)
    {
        ClusterInfo[] views = [];
        bool isReached = await Wait.UntilAsync(async () =>
        {
            views = await Task.WhenAll(_clients.Select(client => client.Administration.GetClusterAsync()));
            return views.All(view => view.ClusterVersion == version);
        });
        _checks.That(name, isReached, string.Join(", ", views.Select(view => view.ClusterVersion)));
    }

    private async Task ExpectRejectedUpgradeAsync(int via, int[] blockedBy)
    {
        if ((await Client(via).Administration.GetClusterAsync()).ClusterVersion == _version)
            return;
        string response;
        try
        {
            response = $"version {await Client(via).Administration.UpgradeClusterAsync()}";
        }
        catch (RaftQueueException exception)
        {
            response = $"{exception.Code}: {exception.Message}";
        }

        IEnumerable<int> named = Enumerable
            .Range(1, 3)
            .Where(id => response.Contains($"node {id} runs", StringComparison.Ordinal));
        _checks.That(
            $"node {via} rejects the upgrade because of node {string.Join(" and ", blockedBy)}",
            response.StartsWith("wrong_state", StringComparison.Ordinal) && named.SequenceEqual(blockedBy),
            response
        );
    }

    private async Task ExpectTestCommandAsync(string name, int via, string expected)
    {
        if (_version != ClusterVersions.TestOnly)
            return;
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.Authorization = new("Bearer", ReleaseNode.AdminToken);
        string actual = "";
        await Wait.UntilAsync(async () =>
        {
            using HttpResponseMessage response = await http.PostAsync(
                new Uri(_nodes[via - 1].Address, "/v1/cluster/test-only"),
                content: null
            );
            actual =
                $"{(int)response.StatusCode} {JsonNode.Parse(await response.Content.ReadAsStringAsync())!["code"]}".TrimEnd();
            return (int)response.StatusCode is not (503 or 504);
        });
        _checks.That(name, actual == expected, actual);
    }

    private void ExpectRejectedRollback(int id)
    {
        ReleaseNode node = _nodes[id - 1];
        node.Send(Signals.Terminate);
        node.WaitForExit();
        node.Program = _previous;
        node.Start();
        int code = node.WaitForExit();
        string last = Log(node).Split('\n').LastOrDefault(line => line.StartsWith("raftqueue: ", StringComparison.Ordinal)) ?? "";
        _checks.That(
            "after the upgrade, the previous release refuses the data directory and names the version",
            code == 2 && last.Contains($"the data has cluster version {_version}", StringComparison.Ordinal),
            $"exit code {code}: {last}"
        );
        ExpectRejectedCheck("directory", node.DataDirectory);
        node.Program = _current;
        Cluster.Start(node, Wait.Timeout);
    }

    private async Task ExpectRejectedBackupAsync()
    {
        string file = _nodes[0].DataDirectory + ".backup";
        await using (FileStream stream = File.Create(file))
            await Client(1).Administration.BackupClusterAsync(stream);
        ExpectRejectedCheck("backup", file);
    }

    private void ExpectRejectedCheck(string what, string path)
    {
        using Process check = Process.Start(
            new ProcessStartInfo(_previous, ["check", path])
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                UseShellExecute = false,
            }
        )!;
        string output = check.StandardOutput.ReadToEnd();
        check.WaitForExit();
        _checks.That(
            $"'raftqueue check' of the previous release reports the version of the {what}",
            check.ExitCode == 1 && output.Contains($"cluster version {_version}", StringComparison.Ordinal),
            output
        );
    }
}
