using System.Text;
using RaftQueue.Bench;
using RaftQueue.Checkers;
using RaftQueue.Harness;

namespace RaftQueue.PowerLoss;

/// <summary>Sends the requests that lead up to a cut, in addition to the harness's mixed workload.</summary>
internal sealed class Producer(Cluster cluster, SharedHistory history, int seed) : IDisposable
{
    public const string Queue = "kept";

    private const int Client = 100; // above the numbers of the harness's clients

    private static readonly byte[] Filler = Encoding.UTF8.GetBytes(
        $$$"""{"payload":"{{{new string('x', 1_000_000)}}}","unique":{"key":"filler","onConflict":"reject"}}"""
    );

    private readonly HistoryCaller _caller = new(Client, history, Wait.Timeout);
    private readonly Random _random = new(seed);

    /// <summary>
    /// Enqueues a job of up to 64 KiB, and returns whether it was confirmed. These jobs are leased only after the last
    /// cut, so the checkers cannot take a lost one for a finished one.
    /// </summary>
    public bool Enqueue()
    {
        var job = new RequestedJob { Payload = $"\"{_random.GetHexString(32 << _random.Next(12))}\"" };
        return _caller.Enqueue(cluster.All[_random.Next(cluster.All.Count)], Queue, job, key: null).IsOk;
    }

    /// <summary>Adds a megabyte to the log. The unique key keeps the state from growing with it.</summary>
    public void FillLog() => Post("/v1/queues/filler/jobs", Filler);

    /// <summary>Requests a checkpoint on all nodes, and returns whether it was written.</summary>
    public bool Checkpoint() => Post("/v1/cluster/checkpoint", []) == 200;

    public void Dispose() => _caller.Dispose();

    private int Post(string path, byte[] body) =>
        _caller.Exchange(cluster.All[0], HttpSocket.Request(cluster.All[0].Address, "POST", path, null, body)).Status;
}
