using System.Globalization;
using System.Text.Json;
using RaftQueue.Checkers;
using RaftQueue.Primitives;

namespace RaftQueue.Harness;

/// <summary>
/// Checks Raft's safety properties (P10) on running processes: polls every node over HTTP for its role, term and state hash, and
/// passes them to <see cref="RaftChecker"/>. Runs on its own thread.
/// </summary>
internal sealed class ClusterWatcher
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly IReadOnlyList<ClusterNode> _nodes;
    private readonly RaftChecker _raft = new();
    private readonly Thread _thread;
    private volatile bool _stopping;
    private volatile bool _restartsExitedNodes;
    private long _index;
    private int _polls;

    public ClusterWatcher(IReadOnlyList<ClusterNode> nodes)
    {
        _nodes = nodes;
        _thread = new Thread(Run) { Name = "watcher", IsBackground = true };
        _thread.Start();
    }

    /// <summary>The number of times that two nodes' state hashes were compared at the same index.</summary>
    public int Compared { get; private set; }

    /// <summary>The first violation found, or null if there is none.</summary>
    public string? Finding { get; private set; }

    /// <summary>The last log line of each node that exited unexpectedly.</summary>
    public List<string> UnexpectedExits { get; } = [];

    /// <summary>
    /// Restarts nodes that exit from now on, so that the history can still be checked. Call this once no more nodes are stopped
    /// on purpose.
    /// </summary>
    public void EnableRestarts() => _restartsExitedNodes = true;

    public void Stop()
    {
        _stopping = true;
        _thread.Join();
    }

    /// <summary>Checks a response of <c>GET /v1/cluster</c> and returns the number of state hashes in it.</summary>
    /// <exception cref="PropertyViolatedException">The response violates a Raft safety property (P10).</exception>
    public static int Check(RaftChecker raft, ReadOnlyMemory<byte> body)
    {
        int hashes = 0;
        using JsonDocument document = JsonDocument.Parse(body);
        var node = new NodeId(document.RootElement.GetProperty("nodeId").GetInt32());
        foreach (JsonElement shard in document.RootElement.GetProperty("shards").EnumerateArray())
        {
            var id = new ShardId(shard.GetProperty("id").GetUInt16());
            if (shard.GetProperty("role").GetString() == "leader")
                raft.OnElected(id, shard.GetProperty("term").GetInt64(), node);
            if (!shard.TryGetProperty("stateHash", out JsonElement hash))
                continue;
            ulong state = ulong.Parse(
                hash.GetProperty("hash").GetString()!,
                NumberStyles.HexNumber,
                CultureInfo.InvariantCulture
            );
            raft.OnApplied(id, node, hash.GetProperty("index").GetInt64(), state);
            hashes++;
        }

        return hashes;
    }

    private void Run()
    {
        while (!_stopping)
        {
            if (_restartsExitedNodes)
                RestartExitedNodes();
            // Request the hash at an index that one of the nodes has already applied. A node that lags behind that index returns
            // no hash. The shards take turns in providing the index.
            string path = string.Create(CultureInfo.InvariantCulture, $"/v1/cluster?hashAt={_index}");
            int reported = 0;
            foreach (ClusterNode node in _nodes)
            {
                if (node.TryGet(path, out byte[] body))
                    reported += Math.Min(1, Check(body));
            }

            Compared += Math.Max(0, reported - 1);
            if (_nodes.Select(node => node.States()).FirstOrDefault(state => state is not null) is { } next)
                _index = next[_polls++ % next.Count].Applied;
            Thread.Sleep(PollInterval);
        }
    }

    private void RestartExitedNodes()
    {
        foreach (ClusterNode node in _nodes.Where(node => !node.IsRunning))
        {
            UnexpectedExits.Add($"node {node.Id} exited unexpectedly: {File.ReadLines(node.LogFile).Last()}");
            node.Start();
        }
    }

    private int Check(byte[] body)
    {
        try
        {
            return Check(_raft, body);
        }
        catch (PropertyViolatedException violated)
        {
            Finding ??= violated.Message;
            return 0;
        }
    }
}
