using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using RaftQueue.Harness;

namespace RaftQueue.Gray;

/// <summary>Three etcd nodes with default settings, which take turns to receive 50 writes per second.</summary>
internal sealed class EtcdTrial(Network network, RowResult result) : Trial(network, result)
{
    private readonly ConcurrentQueue<double> _writeTimes = [];
    private readonly List<Process> _tracers = [];
    private OpenLoop? _writer;

    public override Cluster Cluster { get; } =
        new([.. Network.Nodes.Select(id => new Node(result.Folder, id, network.Endpoints))]);

    public override ClusterNode Leader
    {
        get
        {
            ClusterNode? leader = null;
            Clock.Await("etcd has a leader", () => (leader = Cluster.Running.FirstOrDefault(IsLeader)) is not null);
            return leader!;
        }
    }

    public override long Term =>
        Cluster.Running.Max(node => long.Parse($"{Status(node)["raftTerm"]}", CultureInfo.InvariantCulture));

    protected override IEnumerable<double> WriteTimes => _writeTimes;

    public override void StartClients()
    {
        foreach (ClusterNode node in Cluster.All)
            Status(node);
        _writer = new OpenLoop(50, WriteAsync);
        Clock.Await("etcd confirms writes", () => _writeTimes.Count > 50);
    }

    /// <summary>Uses strace, because a Go program makes system calls without the C library, and so bypasses the shim.</summary>
    public override void DelaySyncs(int delayMs, params IReadOnlyList<ClusterNode> nodes)
    {
        string[] options = ["-fqq", "--trace=fsync,fdatasync", $"--inject=fsync,fdatasync:delay_enter={delayMs}ms"];
        foreach (ClusterNode node in nodes)
            _tracers.Add(Process.Start("strace", [.. options, "-o", $"{node.LogFile}.syncs", "-p", $"{node.ProcessId}"]));
        foreach (string file in nodes.Select(node => $"{node.LogFile}.syncs"))
            Clock.Await("a sync is delayed", () =>
                File.Exists(file) && File.ReadAllText(file).Contains("DELAYED", StringComparison.Ordinal)
            );
    }

    public override void Observe(int seconds)
    {
        Clock.Sleep(seconds);
        int before = _writeTimes.Count;
        Result.Check("writes are confirmed while the fault lasts", Clock.Until(() => _writeTimes.Count > before));
    }

    public override void Dispose()
    {
        foreach (Process tracer in _tracers)
        {
            tracer.Kill();
            tracer.Dispose();
        }

        Cluster.Dispose();
        _writer?.Dispose();
    }

    private static JsonNode Status(ClusterNode node) => node.Call("POST /v3/maintenance/status", "{}");

    private static bool IsLeader(ClusterNode node)
    {
        JsonNode status = Status(node);
        return JsonNode.DeepEquals(status["leader"], status["header"]!["member_id"]);
    }

    private async Task WriteAsync(int number)
    {
        ClusterNode node = Cluster.All[number % Cluster.All.Count];
        if ((await node.SendAsync("POST /v3/kv/put", """{"key":"a2V5","value":"am9i"}""")).Status == 200)
            _writeTimes.Enqueue(Clock.Now);
    }

    private sealed class Node(string directory, int id, NodeEndpoints[] endpoints)
        : ProcessNode("etcd", directory, id, endpoints, "")
    {
        protected override IReadOnlyList<string> Command() =>
            [
                "etcd",
                $"--name={Id}",
                $"--data-dir={DataDirectory}",
                $"--listen-client-urls={Endpoints.Http}",
                $"--advertise-client-urls={Endpoints.Http}",
                $"--listen-peer-urls=http://{Endpoints.Peer}",
                $"--initial-advertise-peer-urls=http://{Network.PeerName(Id)}",
                $"--initial-cluster={string.Join(',', Network.Nodes.Select(node => $"{node}=http://{Network.PeerName(node)}"))}",
            ];
    }
}
