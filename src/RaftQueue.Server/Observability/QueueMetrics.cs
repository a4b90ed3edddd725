using System.Diagnostics.Metrics;
using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Observability;

/// <summary>Per-queue metrics. Every node reports all queues, based on the log entries that it has applied.</summary>
internal sealed class QueueMetrics : IDisposable
{
    public const string Jobs = "raftqueue.queue.jobs";

    /// <summary>
    /// The maximum number of queues reported. If there are more, they are ranked by the number of jobs ever enqueued, which keeps
    /// the selection stable.
    /// </summary>
    public const int MaxQueues = 1_000;

    /// <summary>
    /// The number of distinct queue labels that each instrument can hold. OpenTelemetry never releases a label, even for a
    /// deleted queue, so the instruments are recreated when this limit is exceeded.
    /// </summary>
    public const int MaxNames = 2 * MaxQueues;

    /// <summary>OpenTelemetry allocates 3 MiB for <see cref="MaxNames"/> labels, which most clusters never need.</summary>
    public const int InitialNames = 100;

    // An application's OpenTelemetry keeps 2,000 series of each instrument by default, and merges the rest into one.
    private const int MaxEmbeddedNames = 2_000 / JobStates.Count;
    private const int MaxEmbeddedQueues = 200;

    private const int QueuesPerRead = 1_000;

    /// <summary>
    /// How long a collection waits to read the queues. The limit lets a node whose disk hangs still report its other metrics.
    /// </summary>
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(1);

    private readonly ServerContext _server;
    private readonly MeterOptions _options;
    private readonly int _maxQueues;
    private readonly int _maxNames;

    // Each exporter collects on its own thread.
    private readonly Lock _gate = new();
    private readonly HashSet<string> _names = [];
    private SizedMeter _meter;
    private List<Row> _rows = [];
    private bool _isDisposed;

    public QueueMetrics(ServerContext server, MeterOptions options)
    {
        _server = server;
        _options = options;
        (_maxQueues, _maxNames) = server.Options.IsEmbedded ? (MaxEmbeddedQueues, MaxEmbeddedNames) : (MaxQueues, MaxNames);
        lock (_gate)
            _meter = NewMeter(server.Options.IsEmbedded ? _maxNames : InitialNames);
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _meter.Dispose();
        }
    }

    /// <summary>
    /// Creates the metric instruments. Their callbacks run in creation order, so the first callback reads the queue statistics
    /// and the others reuse them.
    /// </summary>
    private SizedMeter NewMeter(int capacity)
    {
        var meter = new SizedMeter(_options, capacity);
        meter.CreateObservableGauge(Jobs, ReadJobs, "{job}", "Number of jobs by state.");
        meter.CreateObservableGauge(
            "raftqueue.queue.retrying_jobs",
            () => Each(row => row.Retrying),
            "{job}",
            "Scheduled jobs waiting to be retried after a failed attempt."
        );
        meter.CreateObservableGauge(
            "raftqueue.queue.max_jobs",
            () => Each(row => row.MaxJobs),
            "{job}",
            "Number of unfinished jobs at which the queue refuses further ones. Absent unless maxJobs is set."
        );
        meter.CreateObservableGauge(
            "raftqueue.queue.oldest_ready",
            () => Each(row => row.OldestReadySeconds),
            "s",
            "Time since the oldest ready job became due."
        );
        meter.CreateObservableGauge(
            "raftqueue.queue.oldest_group_blocked",
            () => Each(row => row.OldestGroupBlockedSeconds),
            "s",
            "Longest time for which a job has been blocked by its group."
        );
        meter.CreateObservableGauge(
            "raftqueue.queue.held_groups",
            () => Each(row => row.HeldGroups),
            "{group}",
            "Groups that wait at a dead job, because the queue's onDead setting is hold."
        );
        meter.CreateObservableGauge(
            "raftqueue.queue.jobs_with_unread_messages",
            () => Each(row => row.JobsWithUnreadMessages),
            "{job}",
            "Jobs that succeeded without reading all their messages."
        );
        meter.CreateObservableGauge(
            "raftqueue.queue.paused",
            () => Each(row => row.IsPaused ? 1 : 0),
            null,
            "1 while the queue is paused."
        );
        AddCounters(meter);
        return meter;
    }

    private void AddCounters(Meter meter)
    {
        meter.CreateObservableCounter(
            "raftqueue.queue.enqueued",
            () => Each(row => row.Enqueued),
            "{job}",
            "Total number of enqueued jobs."
        );
        meter.CreateObservableCounter(
            "raftqueue.queue.succeeded",
            () => Each(row => row.Succeeded),
            "{job}",
            "Total number of jobs that succeeded."
        );
        meter.CreateObservableCounter(
            "raftqueue.queue.failed",
            () => Each(row => row.Failed),
            "{attempt}",
            "Total number of failed attempts."
        );
    }

    private IEnumerable<Measurement<double>> Each(Func<Row, double?> value) =>
        _rows
            .Where(row => value(row) is not null)
            .Select(row => new Measurement<double>(value(row)!.Value, new KeyValuePair<string, object?>("queue", row.Queue)));

    private IEnumerable<Measurement<long>> ReadJobs()
    {
        lock (_gate)
            return _isDisposed ? [] : ReadJobsLocked();
    }

    private IEnumerable<Measurement<long>> ReadJobsLocked()
    {
        _rows = Choose(Read(), _server.Node.AccessTokens);
        _names.UnionWith(_rows.Select(row => row.Queue));
        if (_names.Count > _meter.Capacity)
        {
            // The running collection would end after the disposed instruments if no other one followed them.
            using var placeholder = new Meter(_options);
            placeholder.CreateObservableGauge<int>("raftqueue.placeholder", static () => []);
            _names.Clear();
            _meter.Dispose();
            _meter = NewMeter(_maxNames);
            // The new meter has no series of deleted queues. Its instruments report the current values later in this collection.
            return [];
        }

        return _rows.SelectMany(row =>
            row.Counts.Select(
                (count, state) => new Measurement<long>(count, new("queue", row.Queue), new("state", ((JobState)state).Text()))
            )
        );
    }

    /// <summary>
    /// Chooses the busiest queues, but gives one token more than its share only if no others need the space. A queue
    /// belongs to the oldest restricted token that may use it, and the queues without such a token share one owner.
    /// </summary>
    private List<Row> Choose(List<Row> rows, AccessTokenSet tokens)
    {
        if (rows.Count <= _maxQueues)
            return rows;
        AccessToken[] owners =
        [
            .. tokens
                .Tokens.Where(token => !QueuePatterns.IsAll(token.Queues.Span))
                .DistinctBy(token => Encoding.ASCII.GetString(token.Queues.Span), StringComparer.Ordinal),
        ];
        var shares = new TokenShares();
        List<Row> chosen = [];
        List<Row> overShare = [];
        foreach (Row row in rows.OrderByDescending(row => row.Enqueued).TakeWhile(_ => chosen.Count < _maxQueues))
        {
            byte[] queue = Encoding.UTF8.GetBytes(row.Queue);
            string owner = Array.Find(owners, token => QueuePatterns.Match(token.Queues.Span, queue))?.Name ?? "";
            bool isWithinShare = shares.Allows(owner, 1, _maxQueues - chosen.Count);
            (isWithinShare ? chosen : overShare).Add(row);
            shares.Add(owner, isWithinShare ? 1 : 0);
        }

        return [.. chosen.Concat(overShare).Take(_maxQueues)];
    }

    /// <summary>
    /// Reads the statistics of all queues from this node's state machines. Blocking until they respond is acceptable, because
    /// this thread only collects metrics.
    /// </summary>
    private List<Row> Read()
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(_server.Stopping);
        timeout.CancelAfter(ReadTimeout);
        List<Row> rows = [];
        try
        {
            for (int shard = 0; shard < _server.Shards; shard++)
            {
                byte[]? after = [];
                while (after is not null)
                {
                    ReadOutcome read = _server
                        .Node.ReadAsync(
                            new ShardId((ushort)shard),
                            ReadConsistency.Stale,
                            after,
                            static (store, after, into) => store.WriteQueues(after, QueuesPerRead, int.MaxValue, into) > 0,
                            timeout.Token
                        )
                        .AsTask()
                        .GetAwaiter()
                        .GetResult();
                    after = Add(rows, read.Result.Span) == QueuesPerRead ? Encoding.UTF8.GetBytes(rows[^1].Queue) : null;
                }
            }
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            return [];
        }

        return rows;
    }

    private int Add(List<Row> rows, ReadOnlySpan<byte> queues)
    {
        var reader = new MessagePackReader(queues);
        int before = rows.Count;
        while (reader.Position < queues.Length)
        {
            Invariant.That(QueueView.TryRead(ref reader, out QueueView queue), "a queue in a listing can be decoded");
            long[] counts = new long[JobStates.Count];
            for (int state = 0; state < counts.Length; state++)
                counts[state] = queue.CountOf((JobState)state);
            string name = Encoding.UTF8.GetString(queue.Name);
            rows.Add(
                new Row(
                    name,
                    counts,
                    SecondsSince(queue.OldestReadyAtMs),
                    SecondsSince(queue.GroupBlockedSinceMs),
                    queue.EnqueuedTotal,
                    queue.SucceededTotal,
                    queue.FailedTotal,
                    queue.Retrying,
                    queue.HeldGroups,
                    queue.JobsWithUnreadMessages,
                    queue.Paused,
                    QueueSettings.TryParse(queue.Settings, out QueueSettings settings) ? settings.MaxJobs : null
                )
            );
        }

        return rows.Count - before;
    }

    /// <summary>An application's older OpenTelemetry would keep exporting the last age if the series just ended.</summary>
    private double? NoAge => _server.Options.IsEmbedded ? 0 : null;

    private double? SecondsSince(long? unixMs) => unixMs is { } at ? Math.Max(0, _server.Clock.WallUnixMs - at) / 1000.0 : NoAge;

    /// <summary>A meter whose instruments each hold <paramref name="capacity"/> queue labels.</summary>
    internal sealed class SizedMeter(MeterOptions options, int capacity) : Meter(options)
    {
        public int Capacity => capacity;
    }

    private sealed record Row(
        string Queue,
        long[] Counts,
        double? OldestReadySeconds,
        double? OldestGroupBlockedSeconds,
        long Enqueued,
        long Succeeded,
        long Failed,
        long Retrying,
        long HeldGroups,
        long JobsWithUnreadMessages,
        bool IsPaused,
        long? MaxJobs
    );
}
