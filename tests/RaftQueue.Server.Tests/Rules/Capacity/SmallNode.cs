using System.Diagnostics.Metrics;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Server.Observability;
using RaftQueue.Server.Tests.Shards;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>A virtual node with little capacity, and the calls of its producers and workers.</summary>
internal sealed class SmallNode : IDisposable
{
    private readonly SynchronizationContext? _context = SynchronizationContext.Current;
    private readonly int _shards;

    public SmallNode(int shards, int maxStateMiB = 64, int maxQueues = 100)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        _shards = shards;
        Node = new VirtualNode(shards, configure: options => options with { MaxStateMiB = maxStateMiB, MaxQueues = maxQueues });
        Pass(0);
    }

    public VirtualNode Node { get; }

    public static string Text(int bytes) => new('x', bytes);

    public static string TokenOf(JsonNode job) => $"{job["lease"]!["token"]}";

    /// <summary>Returns a queue of this shard, or of the only one.</summary>
    public string Queue(string prefix, int shard = 0) => VirtualNode.QueueIn(shard % _shards, _shards, prefix);

    public JsonNode Ok(string request, object? body = null) =>
        Node.Ok(request, body is null ? null : JsonSerializer.Serialize(body)).Json;

    public Reply TryEnqueue(string queue, object job) =>
        Node.Send($"POST /v1/queues/{queue}/jobs", JsonSerializer.Serialize(job));

    public string Enqueue(string queue, object job) => $"{Ok($"POST /v1/queues/{queue}/jobs", job)["id"]}";

    public void Enqueue(string queue, object job, int count) => Enqueue(queue, new { jobs = Enumerable.Repeat(job, count) });

    public JsonNode[] Lease(string queue, int maxJobs = 1_000) =>
        [
            .. Ok(
                "POST /v1/leases",
                new
                {
                    queues = new[] { queue },
                    maxJobs,
                    leaseMs = 3_600_000,
                }
            )["jobs"]!.AsArray()!,
        ];

    /// <summary>Returns the item's status and, if it must be repeated later, its code.</summary>
    public string Ack(JsonNode job, params object[] then)
    {
        JsonNode result = Ok("POST /v1/leases/ack", new { acks = new[] { new { token = TokenOf(job), then } } })["results"]![0]!;
        return result["retryAfterMs"] is null ? $"{result["status"]}" : $"{result["status"]} {result["code"]}";
    }

    /// <summary>Acks all ready jobs with the result 7, and returns their ids in that order.</summary>
    public List<string> Drain(string queue)
    {
        List<string> ids = [];
        while (Lease(queue) is { Length: > 0 } jobs)
        {
            Ok("POST /v1/leases/ack", new { acks = jobs.Select(job => new { token = TokenOf(job), result = 7 }) });
            ids.AddRange(jobs.Select(job => $"{job["id"]}"));
        }

        return ids;
    }

    public bool Exists(string id) => Node.Send($"GET /v1/jobs/{id}").Status == 200;

    public int Count(string queue, string state) => (int?)Node.Send($"GET /v1/queues/{queue}").Json["counts"]?[state] ?? 0;

    /// <summary>Advances the cluster time, and lets the leaders work for a virtual second without any request.</summary>
    public void Pass(long milliseconds)
    {
        Node.Time.WallUnixMs += milliseconds;
        for (long end = Node.Time.MonotonicMicroseconds + 1_000_000; Node.Time.MonotonicMicroseconds < end; )
            Node.Time.Step();
    }

    /// <summary>Returns the sum of a metric over all shards.</summary>
    public double Metric(string name)
    {
        using var meter = new Meter(nameof(SmallNode));
        NodeMetrics.Add(meter, () => Node.Status);
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter == meter && instrument.Name == name)
                listener.EnableMeasurementEvents(instrument);
        };
        double sum = 0;
        listener.SetMeasurementEventCallback<double>((_, value, _, _) => sum += value);
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => sum += value);
        listener.Start();
        listener.RecordObservableInstruments();
        return sum;
    }

    public void Dispose()
    {
        Node.Dispose();
        SynchronizationContext.SetSynchronizationContext(_context);
    }
}
