using System.Globalization;
using RaftQueue.Checkers;
using RaftQueue.Jobs;

namespace RaftQueue.Harness;

/// <summary>A client that runs a mixed workload against random nodes on its own thread until it is stopped.</summary>
/// <remarks>
/// It enqueues jobs with distinct payloads, some with unique keys and idempotency keys, leases and finishes jobs, and reads. A
/// read-only client instead reads jobs that others have just changed. This is needed because a client that writes to a
/// partitioned node blocks, and so cannot observe what the node returns in the meantime.
/// </remarks>
internal sealed class HistoryClient
{
    private const int MaxTries = 5;
    private const int MaxKnownJobs = 200;
    private const int MaxThinkMs = 20;
    private const int UniqueKeys = 6;
    private const int QueuePageSize = 2; // fewer than the number of queues, so that a listing needs several pages
    private const int ShortTimeoutMs = 150; // short enough to time out and retry while a call is still in progress

    /// <summary>
    /// A short backoff, so that jobs whose lease expired are soon delivered again, including at the end of the run, when all
    /// remaining jobs are finished.
    /// </summary>
    private static readonly RetryPolicy Retry = new(BackoffKind.Fixed, BaseMs: 200, MaxMs: 200, JitterPpm: 500_000);

    private readonly int _number;
    private readonly IReadOnlyList<ClusterNode> _nodes;
    private readonly SharedHistory _history;
    private readonly Random _random;
    private readonly bool _onlyReads;
    private readonly List<JobId> _known = [];
    private readonly Thread _thread;
    private volatile bool _stopping;
    private Exception? _failure;
    private int _enqueued;

    /// <summary>Starts a client.</summary>
    /// <param name="number">A unique client number, which is used in its payloads and keys.</param>
    /// <param name="nodes">The nodes that the client calls.</param>
    /// <param name="history">The history in which calls are recorded.</param>
    /// <param name="seed">The seed for the client's random choices.</param>
    /// <param name="onlyReads">Whether the client is read-only.</param>
    public HistoryClient(int number, IReadOnlyList<ClusterNode> nodes, SharedHistory history, int seed, bool onlyReads = false)
    {
        (_number, _nodes, _history, _onlyReads) = (number, nodes, history, onlyReads);
        _random = new Random(seed);
        _thread = new Thread(Run) { Name = $"client {number}", IsBackground = true };
        _thread.Start();
    }

    /// <summary>The request timeout, which is longer than a node waits for a leader.</summary>
    public static TimeSpan RequestTimeout { get; } = TimeSpan.FromSeconds(4);

    /// <summary>The queues, which are in shard 0 even if there are four shards, because faults target its leader.</summary>
    public static IReadOnlyList<string> Queues { get; } = ["first", "second", "other"];

    /// <summary>Stops the client after its current step, and throws if its thread failed.</summary>
    public void Stop()
    {
        _stopping = true;
        _thread.Join();
        if (_failure is not null)
            throw new InvalidOperationException($"client {_number}: {_failure.Message}", _failure);
    }

    private void Run()
    {
        using var caller = new HistoryCaller(
            _number,
            _history,
            _number % 2 == 0 && !_onlyReads ? RequestTimeout : TimeSpan.FromMilliseconds(ShortTimeoutMs)
        );
        try
        {
            while (!_stopping)
            {
                if (!_onlyReads)
                    Step(caller);
                else if (_history.LastChangedJob is { } job)
                    caller.Read(Node(), job, stale: false);
                Thread.Sleep(_random.Next(MaxThinkMs));
            }
        }
        catch (Exception exception)
        {
            _failure = exception; // rethrown by Stop
        }
    }

    private void Step(HistoryCaller caller)
    {
        int at = _random.Next(100);
        if (at < 48 || _known.Count == 0)
            Enqueue(caller);
        else if (at < 85)
            Work(caller);
        else if (at < 95)
            caller.Read(Node(), RandomKnownJob(), stale: OneIn(4));
        else if (at < 97)
            caller.ListQueues(_nodes, QueuePageSize);
        else
            caller.Cancel(Node(), RandomKnownJob());
    }

    /// <summary>
    /// Enqueues a job. A request with an idempotency key is retried on random nodes until its outcome is known.
    /// </summary>
    private void Enqueue(HistoryCaller caller)
    {
        int number = ++_enqueued;
        string? key = OneIn(2) ? string.Create(CultureInfo.InvariantCulture, $"c{_number}-{number}") : null;
        string queue = Queues[_random.Next(Queues.Count)];
        string? unique = OneIn(4) ? string.Create(CultureInfo.InvariantCulture, $"u{_random.Next(UniqueKeys)}") : null;
        UniqueUntil until = OneIn(3) ? UniqueUntil.Leased : UniqueUntil.Finished;
        ConflictChoice choice = OneIn(3) ? ConflictChoice.Reject : ConflictChoice.Return;
        long? delayMs = OneIn(5) ? 50 + _random.Next(1_500) : null;
        for (int tries = 0; tries < MaxTries; tries++)
        {
            Operation call = caller.Enqueue(
                Node(),
                queue,
                new RequestedJob
                {
                    Payload = string.Create(CultureInfo.InvariantCulture, $"\"job {_number}-{number}\""),
                    UniqueKey = unique,
                    Until = until,
                    OnConflict = choice,
                    DelayMs = delayMs,
                    Retry = Retry,
                },
                key
            );
            if (call.Jobs[0].Job is { } job)
                AddKnown(job);
            if (call.End == OperationEnd.Applied || key is null || _stopping)
                return;
        }
    }

    /// <summary>Leases some jobs and handles each as a worker would: most are acked, and some are abandoned.</summary>
    private void Work(HistoryCaller caller)
    {
        Operation lease = caller.Lease(
            Node(),
            Queues[_random.Next(Queues.Count)],
            1 + _random.Next(4),
            leaseMs: 400 + _random.Next(2_000),
            waitMs: OneIn(2) ? 0 : _random.Next(300)
        );
        foreach (Grant grant in lease.Grants)
        {
            AddKnown(grant.Job);
            int at = _random.Next(100);
            if (at < 10)
                continue;
            if (at < 22)
                caller.OnLease(Node(), OperationKind.Extend, grant, 500 + _random.Next(1_500));
            if (at >= 90)
                caller.OnLease(Node(), OperationKind.Nack, grant, _random.Next(600));
            else if (at >= 86)
                caller.OnLease(Node(), OperationKind.Release, grant, null);
            else if (at >= 82)
                caller.OnLease(Node(), OperationKind.Reschedule, grant, _random.Next(600));
            else
                Ack(caller, grant);
        }
    }

    /// <summary>Retries an ack until its outcome is known. This is safe because a repeated ack gets the same response.</summary>
    private void Ack(HistoryCaller caller, Grant grant)
    {
        for (int tries = 0; tries < MaxTries; tries++)
        {
            if (caller.OnLease(Node(), OperationKind.Ack, grant, null).End == OperationEnd.Applied || _stopping)
                return;
        }
    }

    private void AddKnown(JobId job)
    {
        if (_known.Count < MaxKnownJobs)
            _known.Add(job);
        else
            _known[_random.Next(MaxKnownJobs)] = job;
    }

    private JobId RandomKnownJob() => _known[_random.Next(_known.Count)];

    private ClusterNode Node() => _nodes[_random.Next(_nodes.Count)];

    private bool OneIn(int many) => _random.Next(many) == 0;
}
