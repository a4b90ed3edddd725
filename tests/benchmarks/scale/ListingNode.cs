using System.Diagnostics;
using System.Text;
using System.Text.Json;
using RaftQueue.Bench;
using RaftQueue.Harness;

namespace RaftQueue.Scale;

/// <summary>A single node whose CPU time per HTTP call is measured.</summary>
internal class ListingNode : IDisposable
{
    private const int Rounds = 5;
    private static readonly TimeSpan Sample = TimeSpan.FromSeconds(0.3);
    private static int s_started;

    private readonly ProcessNode _node;
    private HttpSocket _socket;
    private long _usedAt = Stopwatch.GetTimestamp();

    public ListingNode(ScaleOptions options, string program, string name)
    {
        int port = options.Port + s_started++;
        string directory = Directory.CreateDirectory(Path.Combine(options.Directory, "lists", name)).FullName;
        _node = new ProcessNode(program, directory, 1, [new NodeEndpoints("127.0.0.1", port, port + 1000)], "");
        Cluster.Start(_node);
        _socket = Connect();
    }

    public long ResidentBytes
    {
        get
        {
            using var process = Process.GetProcessById(_node.ProcessId);
            return process.WorkingSet64;
        }
    }

    /// <summary>Returns each node's CPU time per call, as the median of several rounds in turn.</summary>
    public static double[] MedianCpuMs<TNode>(TNode[] nodes, Action<TNode> call)
        where TNode : ListingNode
    {
        double[][] rounds =
        [
            .. Enumerable.Range(0, Rounds).Select(_ => Array.ConvertAll(nodes, node => node.CpuMs(() => call(node)))),
        ];
        return [.. nodes.Select((_, i) => rounds.Select(round => round[i]).Order().ElementAt(Rounds / 2))];
    }

    public void Dispose()
    {
        _socket.Dispose();
        _node.Dispose();
    }

    /// <summary>Reads a page of jobs or schedules, which must be full.</summary>
    public void List(string resource, string query, int limit)
    {
        if (Call("GET", $"/v1/{resource}?{query}&limit={limit}", "").GetProperty(resource).GetArrayLength() != limit)
            throw new IOException($"The page of {query} is not full.");
    }

    protected HttpSocket Connect() => new(_node.Address, TimeSpan.FromMinutes(1));

    /// <param name="socket">The connection of another thread, if any.</param>
    protected JsonElement Call(string method, string path, string body, HttpSocket? socket = null)
    {
        socket ??= OwnSocket();
        int status = socket.Exchange(HttpSocket.Request(_node.Address, method, path, token: null, Encoding.UTF8.GetBytes(body)));
        return status < 300
            ? JsonElement.Parse(socket.Body.Length == 0 ? "{}"u8 : socket.Body)
            : throw new IOException($"{method} {path} returned {status}: {Encoding.UTF8.GetString(socket.Body)}");
    }

    /// <summary>The node closes a connection that stays idle while a node is filled.</summary>
    private HttpSocket OwnSocket()
    {
        if (Stopwatch.GetElapsedTime(_usedAt) > TimeSpan.FromSeconds(5))
        {
            _socket.Dispose();
            _socket = Connect();
        }

        _usedAt = Stopwatch.GetTimestamp();
        return _socket;
    }

    private double CpuMs(Action call)
    {
        using var process = Process.GetProcessById(_node.ProcessId);
        TimeSpan start = process.TotalProcessorTime;
        for (int calls = 1; ; calls++)
        {
            call();
            process.Refresh();
            if (process.TotalProcessorTime - start >= Sample)
                return (process.TotalProcessorTime - start).TotalMilliseconds / calls;
        }
    }
}
