using System.IO.Compression;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftQueue.Releases;

/// <summary>What a release's cluster returned and did, up to its backup or up to its kill.</summary>
/// <param name="KilledAtMs">The time of the kill, in Unix milliseconds.</param>
/// <param name="Exchanges">The requests to repeat, in order.</param>
/// <param name="Names">Job ids, queue names, lease tokens and secrets, by their stage and label.</param>
/// <param name="Effects">The lines that the release's workers printed.</param>
/// <param name="Hashes">Each shard's last state hash. It is empty for a backup, whose restore changes the state.</param>
internal sealed record SavedState(
    int ClusterVersion,
    long KilledAtMs,
    Exchange[] Exchanges,
    Dictionary<string, string> Names,
    string[] Effects,
    SavedState.StateHash[] Hashes
)
{
    public const string ClusterId = "saved";
    public const int Shards = 2;

    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    };

    public static SavedState Read(string path)
    {
        using var content = new BrotliStream(File.OpenRead(path), CompressionMode.Decompress);
        return JsonSerializer.Deserialize<SavedState>(content, Options)!;
    }

    /// <summary>Returns a node's settings. Three HTTP ports begin at the given one, and three peer ports follow.</summary>
    public static Dictionary<string, string?> Settings(int node, int port, string directory)
    {
        var settings = new Dictionary<string, string?>
        {
            ["RaftQueue:ClusterId"] = ClusterId,
            ["RaftQueue:Shards"] = $"{Shards}",
            ["RaftQueue:NodeId"] = $"{node}",
            ["RaftQueue:DataDirectory"] = Path.Combine(directory, $"node{node}"),
            ["RaftQueue:Http"] = $"http://127.0.0.1:{port + node - 1}",
            ["RaftQueue:Peer"] = $"127.0.0.1:{port + node + 2}",
            ["RaftQueue:AdminToken"] = Api.AdminToken,
            ["RaftQueue:LeaderWaitMs"] = "60000",
            ["RaftQueue:RequestTimeoutMs"] = "60000",
        };
        for (int i = 0; i < 3; i++)
        {
            settings[$"RaftQueue:Members:{i}:Id"] = $"{i + 1}";
            settings[$"RaftQueue:Members:{i}:Http"] = $"http://127.0.0.1:{port + i}";
            settings[$"RaftQueue:Members:{i}:Peer"] = $"127.0.0.1:{port + i + 3}";
        }

        return settings;
    }

    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this, Options);

    internal sealed record StateHash(long Index, string Hash);
}
