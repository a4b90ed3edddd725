using System.Diagnostics;
using System.Net.Sockets;
using System.Text.Json;
using RaftQueue.Bench;

namespace RaftQueue.Harness;

/// <summary>A cluster node that can be started, signalled and queried.</summary>
/// <param name="id">The node id, starting at 1.</param>
/// <param name="address">The address at which the node serves clients.</param>
internal abstract class ClusterNode(int id, Uri address) : IManagedProcess
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);

    public int Id => id;

    public Uri Address => address;

    /// <summary>The address at which the other nodes currently reach this node, or null if it has none.</summary>
    public abstract NodeEndpoints? Endpoints { get; }

    public abstract string DataDirectory { get; }

    public abstract string LogFile { get; }

    public abstract int ProcessId { get; }

    public abstract bool IsRunning { get; }

    public abstract void Start();

    public abstract void Send(int signal);

    public abstract int WaitForExit();

    public abstract void Dispose();

    /// <summary>
    /// Polls until the node reports that it is ready. Returns false if <paramref name="timeout"/> elapses or the process exits.
    /// </summary>
    public bool WaitUntilReady(TimeSpan timeout)
    {
        long start = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(start) < timeout && IsRunning)
        {
            if (TryGet("/healthz/ready", out _))
                return true;
            Thread.Sleep(PollInterval);
        }

        return false;
    }

    /// <summary>Returns the node's view of the cluster, or null if the node does not respond.</summary>
    public ClusterView? Cluster()
    {
        if (!TryGet("/v1/cluster", out byte[] body))
            return null;
        using JsonDocument document = JsonDocument.Parse(body);
        JsonElement shard = document.RootElement.GetProperty("shards")[0];
        JsonElement leader = shard.GetProperty("leader");
        long last = shard.GetProperty("lastIndex").GetInt64();
        bool isCaughtUp =
            shard.GetProperty("role").GetString() == "leader"
            && shard.GetProperty("commitIndex").GetInt64() == last
            && shard
                .GetProperty("members")
                .EnumerateArray()
                .All(member =>
                    member.GetProperty("reachable").GetBoolean() && member.GetProperty("matchIndex").GetInt64() == last
                );
        return new ClusterView(
            leader.ValueKind == JsonValueKind.Number ? leader.GetInt32() : 0,
            shard.GetProperty("term").GetInt64(),
            isCaughtUp
        );
    }

    /// <summary>
    /// Returns the last index, the applied index and the state hash of shard 0, or null if the node does not respond.
    /// </summary>
    public (long Last, long Applied, string Hash)? State() => States()?[0];

    /// <summary>Like <see cref="State"/>, but for every shard.</summary>
    public IReadOnlyList<(long Last, long Applied, string Hash)>? States()
    {
        if (!TryGet("/v1/cluster", out byte[] body))
            return null;
        using JsonDocument document = JsonDocument.Parse(body);
        return
        [
            .. from shard in document.RootElement.GetProperty("shards").EnumerateArray()
            let hash = shard.GetProperty("stateHash")
            select (
                shard.GetProperty("lastIndex").GetInt64(),
                hash.GetProperty("index").GetInt64(),
                hash.GetProperty("hash").GetString()!
            ),
        ];
    }

    /// <summary>Returns the number of jobs of a queue in the given states, or null if the request fails.</summary>
    public long? CountJobs(string queue, params string[] states)
    {
        if (!TryGet($"/v1/queues/{queue}", out byte[] body))
            return null;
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
