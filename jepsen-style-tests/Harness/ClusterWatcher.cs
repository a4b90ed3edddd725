using System.Globalization;
using System.Text.Json;
using RaftQueue.Checkers;
using RaftQueue.Primitives;

namespace RaftQueue.Harness;

/// <summary>
/// P10 from outside: asks every node again and again who leads which term and what its state hashes to, for <see cref="RaftChecker"/>. A
/// thread of its own.
/// </summary>
internal sealed class ClusterWatcher
{
    private static readonly TimeSpan Gap = TimeSpan.FromMilliseconds(20);

    private readonly IReadOnlyList<ClusterNode> _nodes;
    private readonly RaftChecker _raft = new();
    private readonly Thread _thread;
    private volatile bool _stopping;
    private volatile bool _startsFallen;
    private long _index;

    public ClusterWatcher(IReadOnlyList<ClusterNode> nodes)
    {
        _nodes = nodes;
        _thread = new Thread(Run) { Name = "watcher", IsBackground = true };
        _thread.Start();
    }

    /// <summary>How often two nodes told their state hash at one index.</summary>
    public int Compared { get; private set; }

    /// <summary>What was found; null when all is well.</summary>
    public string? Finding { get; private set; }

    /// <summary>Of each node that ended by itself its last words.</summary>
    public List<string> Fallen { get; } = [];

    /// <summary>
    /// Nobody ends nodes on purpose any more: one that ended by itself is started again, so that what clients were told is judged also then.
    /// </summary>
    public void StartFallen() => _startsFallen = true;

    public void Stop()
    {
        _stopping = true;
        _thread.Join();
    }

    /// <summary>
    /// An answer of <c>GET /v1/cluster</c>; throws <see cref="PropertyViolatedException"/> for what must not be. Gives how many hashes it tells.
    /// </summary>
    public static int Judge(RaftChecker raft, ReadOnlyMemory<byte> body)
    {
        int hashes = 0;
        using JsonDocument document = JsonDocument.Parse(body);
        var node = new NodeId(document.RootElement.GetProperty("nodeId").GetInt32());
        foreach (JsonElement shard in document.RootElement.GetProperty("shards").EnumerateArray())
        {
            var id = new ShardId(shard.GetProperty("id").GetUInt16());
            if (shard.GetProperty("role").GetString() == "leader") raft.Leads(id, shard.GetProperty("term").GetInt64(), node);
            if (!shard.TryGetProperty("stateHash", out JsonElement hash)) continue;
            ulong state = ulong.Parse(hash.GetProperty("hash").GetString()!, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
            raft.Applied(id, node, hash.GetProperty("index").GetInt64(), state);
            hashes++;
        }

        return hashes;
    }

    private void Run()
    {
        while (!_stopping)
        {
            if (_startsFallen) StartWhoEnded();
            // At where one of them was before: a node that is behind says nothing of it.
            string path = string.Create(CultureInfo.InvariantCulture, $"/v1/cluster?hashAt={_index}");
            int told = 0;
            foreach (ClusterNode node in _nodes)
            {
                if (node.TryGet(path, out byte[] body)) told += Judge(body);
            }

            Compared += Math.Max(0, told - 1);
            if (_nodes.Select(node => node.State()).FirstOrDefault(state => state is not null) is { } next) _index = next.Applied;
            Thread.Sleep(Gap);
        }
    }

    private void StartWhoEnded()
    {
        foreach (ClusterNode node in _nodes.Where(node => !node.IsRunning))
        {
            Fallen.Add($"node {node.Id} ended by itself: {File.ReadLines(node.LogFile).Last()}");
            node.Start();
        }
    }

    private int Judge(byte[] body)
    {
        try
        {
            return Judge(_raft, body);
        }
        catch (PropertyViolatedException violated)
        {
            Finding ??= violated.Message;
            return 0;
        }
    }
}
