using System.Diagnostics;
using System.Net.Sockets;
using System.Text.Json;
using RaftQueue.Bench;

namespace RaftQueue.Harness;

/// <summary>One node of a cluster, which can be started, signalled and asked.</summary>
/// <param name="id">Its number, from 1.</param>
/// <param name="address">Where it answers clients.</param>
internal abstract class ClusterNode(int id, Uri address) : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(5);

    public int Id => id;

    public Uri Address => address;

    /// <summary>Where the other nodes find it now; null for nowhere.</summary>
    public abstract NodePlace? Place { get; }

    public abstract string DataDirectory { get; }

    public abstract string LogFile { get; }

    public abstract int ProcessId { get; }

    public abstract bool IsRunning { get; }

    public abstract void Start();

    public abstract void Send(int signal);

    /// <summary>Waits for the end of the process and gives its exit code.</summary>
    public abstract int WaitForEnd();

    public abstract void Dispose();

    /// <summary>Polls until the node says that it is ready; false after <paramref name="patience"/>, or when it ended.</summary>
    public bool WaitUntilReady(TimeSpan patience)
    {
        long start = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(start) < patience && IsRunning)
        {
            if (TryGet("/healthz/ready", out _)) return true;
            Thread.Sleep(Poll);
        }

        return false;
    }

    /// <summary>Null when the node does not answer.</summary>
    public ClusterView? Cluster()
    {
        if (!TryGet("/v1/cluster", out byte[] body)) return null;
        using JsonDocument document = JsonDocument.Parse(body);
        JsonElement shard = document.RootElement.GetProperty("shards")[0];
        JsonElement leader = shard.GetProperty("leader");
        long last = shard.GetProperty("lastIndex").GetInt64();
        bool even = shard.GetProperty("role").GetString() == "leader" && shard.GetProperty("commitIndex").GetInt64() == last
            && shard.GetProperty("members").EnumerateArray().All(member =>
                member.GetProperty("reachable").GetBoolean() && member.GetProperty("matchIndex").GetInt64() == last);
        return new ClusterView(leader.ValueKind == JsonValueKind.Number ? leader.GetInt32() : 0, even);
    }

    /// <summary>Its last entry, how far it has applied, and the state hash there, of shard 0; null when the node does not answer.</summary>
    public (long Last, long Applied, string Hash)? State()
    {
        if (!TryGet("/v1/cluster", out byte[] body)) return null;
        using JsonDocument document = JsonDocument.Parse(body);
        JsonElement shard = document.RootElement.GetProperty("shards")[0];
        JsonElement hash = shard.GetProperty("stateHash");
        return (shard.GetProperty("lastIndex").GetInt64(), hash.GetProperty("index").GetInt64(), hash.GetProperty("hash").GetString()!);
    }

    /// <summary>How many jobs of a queue are in one of these states; null when the node does not tell.</summary>
    public long? CountJobs(string queue, params string[] states)
    {
        if (!TryGet($"/v1/queues/{queue}", out byte[] body)) return null;
        using JsonDocument document = JsonDocument.Parse(body);
        JsonElement counts = document.RootElement.GetProperty("counts");
        return states.Sum(state => counts.GetProperty(state).GetInt64());
    }

    public bool TryGet(string path, out byte[] body)
    {
        body = [];
        try
        {
            using var socket = new HttpSocket(Address, Timeout);
            int status = socket.Exchange(HttpSocket.Request(Address, "GET", path, token: null, []));
            body = socket.Body.ToArray();
            return status == 200;
        }
        catch (Exception exception) when (exception is SocketException or IOException)
        {
            return false;
        }
    }
}
