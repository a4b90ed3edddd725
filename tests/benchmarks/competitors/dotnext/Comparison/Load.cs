using System.Globalization;
using RaftQueue.Checkers;
using RaftQueue.Harness;

namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>
/// Generates load until it is disposed. Each node gets several clients that enqueue jobs and one that leases and acks them.
/// </summary>
internal sealed class Load : IDisposable
{
    private const string Queue = "load";
    private const int WritersPerNode = 4;
    private const int MaxThinkMs = 5;
    private const int LeaseMs = 1_000;
    private const int MaxJobs = 4;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(4);

    private readonly Thread[] _threads;
    private volatile bool _stopping;
    private int _clients;
    private int _jobs;

    public Load(IReadOnlyList<ClusterNode> nodes)
    {
        IEnumerable<ClusterNode> writing = Enumerable.Repeat(nodes, WritersPerNode).SelectMany(all => all);
        _threads = [.. writing.Select(node => StartClient(node, Enqueue)), .. nodes.Select(node => StartClient(node, Work))];
    }

    public SharedHistory Calls { get; } = new();

    /// <summary>
    /// Returns the time from <paramref name="ns"/> until the first confirmation of an enqueue that was sent after it, or null if
    /// there is none yet.
    /// </summary>
    public TimeSpan? NextWriteAfter(long ns)
    {
        long next = Calls
            .Calls()
            .Where(call => call.InvokedNs >= ns && call is { Kind: OperationKind.Enqueue, End: OperationEnd.Applied })
            .Select(call => call.ReturnedNs)
            .DefaultIfEmpty(long.MaxValue)
            .Min();
        return next == long.MaxValue ? null : TimeSpan.FromMicroseconds((next - ns) / 1_000.0);
    }

    public void Dispose()
    {
        _stopping = true;
        foreach (Thread thread in _threads)
            thread.Join();
    }

    private Thread StartClient(ClusterNode node, Action<HistoryCaller, ClusterNode, Random> step)
    {
        int number = Interlocked.Increment(ref _clients);
        var thread = new Thread(() =>
        {
            using var caller = new HistoryCaller(number, Calls, RequestTimeout);
            var random = new Random(number);
            while (!_stopping)
            {
                step(caller, node, random);
                Thread.Sleep(random.Next(MaxThinkMs));
            }
        })
        {
            IsBackground = true,
        };
        thread.Start();
        return thread;
    }

    private void Enqueue(HistoryCaller caller, ClusterNode node, Random random)
    {
        string payload = string.Create(CultureInfo.InvariantCulture, $"\"job {Interlocked.Increment(ref _jobs)}\"");
        caller.Enqueue(node, Queue, new RequestedJob { Payload = payload }, key: null);
    }

    /// <summary>Leases jobs and acks them, but abandons one in ten so that it is redelivered when its lease expires.</summary>
    private static void Work(HistoryCaller caller, ClusterNode node, Random random)
    {
        foreach (Grant grant in caller.Lease(node, Queue, MaxJobs, LeaseMs, waitMs: 0).Grants)
        {
            if (random.Next(10) > 0)
                caller.OnLease(node, OperationKind.Ack, grant, delayMs: null);
        }
    }
}
