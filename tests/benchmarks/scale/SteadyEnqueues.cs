using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using RaftQueue.Bench;
using RaftQueue.Harness;

namespace RaftQueue.Scale;

/// <summary>
/// Enqueues single jobs at a fixed rate through all nodes, and records their latencies. A request that starts late is measured
/// from its scheduled time, so a stall counts for every request that it delayed.
/// </summary>
internal sealed class SteadyEnqueues : IDisposable
{
    public const int PerSecond = 300;

    private const int Connections = 12;
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    private readonly ConcurrentQueue<(long Start, double Ms)> _samples = new();
    private readonly long _begin = Stopwatch.GetTimestamp();
    private readonly Thread[] _threads;
    private volatile bool _isStopping;
    private int _failures;

    public SteadyEnqueues(Cluster cluster, string queue)
    {
        _threads =
        [
            .. Enumerable
                .Range(0, Connections)
                .Select(number => new Thread(() => Send(cluster.All[number % cluster.All.Count].Address, queue, number))),
        ];
        foreach (Thread thread in _threads)
            thread.Start();
    }

    /// <summary>Gets the number of requests that were rejected or lost their connection.</summary>
    public int Failures => Volatile.Read(ref _failures);

    /// <summary>Returns the sorted latencies of the requests that started between two timestamps.</summary>
    public double[] LatenciesMs(long from, long to) =>
        [.. _samples.Where(sample => sample.Start >= from && sample.Start < to).Select(sample => sample.Ms).Order()];

    /// <summary>Stops sending, and waits for the requests in flight.</summary>
    public void Dispose()
    {
        _isStopping = true;
        foreach (Thread thread in _threads)
            thread.Join();
    }

    private void Send(Uri node, string queue, int number)
    {
        byte[] body = Encoding.UTF8.GetBytes($$"""{"payload":"{{new string('x', 98)}}"}""");
        byte[] request = HttpSocket.Request(node, "POST", $"/v1/queues/{queue}/jobs", token: null, body);
        try
        {
            using var socket = new HttpSocket(node, RequestTimeout);
            for (long sent = number; !_isStopping; sent += Connections)
            {
                long start = WaitUntil(_begin + (sent * Stopwatch.Frequency / PerSecond));
                if (socket.Exchange(request) != 201)
                    Interlocked.Increment(ref _failures);
                _samples.Enqueue((start, Stopwatch.GetElapsedTime(start).TotalMilliseconds));
            }
        }
        catch (Exception exception) when (exception is SocketException or IOException)
        {
            Console.WriteLine($"  an enqueue at {node} failed: {exception.Message}");
            Interlocked.Increment(ref _failures);
        }
    }

    /// <summary>Waits for a request's scheduled time, and returns the timestamp from which its latency is measured.</summary>
    private static long WaitUntil(long due)
    {
        long now = Stopwatch.GetTimestamp();
        if (due <= now)
            return due;
        Thread.Sleep(Stopwatch.GetElapsedTime(now, due));
        return Stopwatch.GetTimestamp();
    }
}
