using System.Net;
using System.Net.NetworkInformation;
using System.Text.Json.Nodes;
using RaftQueue.TestKit.Nodes;

namespace RaftQueue.Releases;

/// <summary>Three processes of a release's executable.</summary>
internal sealed class ReleasedCluster : IDisposable
{
    private readonly int _port = Scratch.FreePorts(7);
    private readonly Child[] _nodes;
    private readonly Api[] _apis;

    public ReleasedCluster(string program, string directory)
    {
        _nodes = [.. Enumerable.Range(1, 3).Select(node => new Child([program, "serve", .. Arguments(node, directory)]))];
        _apis = [.. Enumerable.Range(_port, 3).Select(port => new Api(port, NowMs))];
    }

    public Api Api => _apis[0];

    public Api SecondApi => _apis[1];

    public int FaktoryPort => _port + 6;

    public void WaitUntilReady()
    {
        Api.WaitUntil("the nodes are listening", () =>
        {
            Array.ForEach(_nodes, node => node.RequireRunning());
            IPEndPoint[] listeners = IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners();
            return Enumerable.Range(_port, 7).All(port => listeners.Any(listener => listener.Port == port));
        });
        foreach (Api api in _apis)
            api.Get("/healthz/ready");
    }

    /// <summary>Returns each shard's checkpoint index, once all nodes have the same.</summary>
    public long[] WaitForCheckpoints()
    {
        long[][] indexes = [];
        Api.WaitUntil("all nodes have the same checkpoints", () =>
        {
            indexes = [.. _apis.Select(api => Shards(api).Select(CheckpointIndex).ToArray())];
            return !indexes[0].Contains(0) && indexes.All(indexes[0].SequenceEqual);
        });
        return indexes[0];

        static long CheckpointIndex(JsonNode shard) => (long?)shard["pages"]!["checkpoint"]?["index"] ?? 0;
    }

    /// <summary>Gives the shards new and different leaders, so that the log has several terms.</summary>
    public void TransferLeadership()
    {
        int leader = (int)Shards(Api).First()["leader"]!;
        for (int shard = 0; shard < SavedState.Shards; shard++)
            Api.Call("POST", "/v1/cluster/leader", $"'shard':{shard},'to':{((leader + shard) % 3) + 1}");
    }

    public SavedState.StateHash[] ReadHashes() =>
        [
            .. from shard in Shards(Api)
            select new SavedState.StateHash((long)shard["stateHash"]!["index"]!, (string)shard["stateHash"]!["hash"]!),
        ];

    /// <summary>Kills all nodes with SIGKILL, and returns the time.</summary>
    public long Kill()
    {
        Array.ForEach(_nodes, node => node.RequireRunning());
        Parallel.ForEach(_nodes, node => node.Kill());
        return NowMs();
    }

    public void Dispose() => Array.ForEach(_nodes, node => node.Dispose());

    private static long NowMs() => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    private static IEnumerable<JsonNode> Shards(Api api) => api.Get("/v1/cluster")["shards"]!.AsArray().Select(shard => shard!);

    private IEnumerable<string> Arguments(int node, string directory)
    {
        Dictionary<string, string?> settings = SavedState.Settings(node, _port, directory);
        settings["RaftQueue:ElectionTimeoutMs"] = "5000";
        settings["RaftQueue:HeartbeatMs"] = "200";
        if (node == 1)
            settings["RaftQueue:Faktory"] = $"127.0.0.1:{FaktoryPort}";
        return settings.Select(setting => $"--{setting.Key}={setting.Value}");
    }
}
