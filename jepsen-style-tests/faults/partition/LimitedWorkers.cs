using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using RaftQueue.Harness;

namespace RaftQueue.Partition;

/// <summary>Runs one worker per shard, whose jobs compete for the two permits of a cluster-wide limit.</summary>
internal sealed class LimitedWorkers(Cluster cluster) : IDisposable
{
    private const string Limit = "shared";
    private const int Permits = 2;
    private const int LeaseMs = 2_000;
    private const int HandlerMs = 200;
    private const int RecoveryMs = 90_000;

    private static readonly string[] QueueOfShard = ["billing", "north", "mail", "east"];

    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(3) };
    private readonly Stopwatch _clock = Stopwatch.StartNew();

    // The times during which a job certainly held a permit: after the response, and before its ack or its earliest expiry.
    private readonly ConcurrentQueue<(string Queue, long FromMs, long UntilMs)> _runs = [];
    private Task[] _workers = [];
    private volatile bool _isStopping;

    public (string What, int Count)[] Evidence =>
        [("jobs that took the last permit of a cluster-wide limit", _runs.Count(run => RunningAt(run.FromMs) == Permits))];

    public void Start()
    {
        while (SendAsync(HttpMethod.Put, $"limits/{Limit}", new { concurrency = Permits, scope = "cluster" }).Result is null)
        {
            if (_clock.ElapsedMilliseconds > RecoveryMs)
                throw new IOException("the cluster-wide limit cannot be set");
        }

        _workers = [.. QueueOfShard.Select(WorkAsync)];
    }

    /// <summary>Stops once every shard has run another job. Call this after the last fault.</summary>
    public void Finish(Verdict verdict)
    {
        long healedMs = _clock.ElapsedMilliseconds;
        bool AllRanAgain() => QueueOfShard.All(queue => _runs.Any(run => run.Queue == queue && run.FromMs > healedMs));
        verdict.Check("a shard gets no permit of the cluster-wide limit", SpinWait.SpinUntil(AllRanAgain, RecoveryMs));
        Dispose();
        verdict.Check("the cluster-wide limit was exceeded", _runs.All(run => RunningAt(run.FromMs) <= Permits));
    }

    public void Dispose()
    {
        _isStopping = true;
        Task.WaitAll(_workers);
        _http.Dispose();
    }

    private int RunningAt(long ms) => _runs.Count(run => run.FromMs <= ms && ms < run.UntilMs);

    private async Task WorkAsync(string queue)
    {
        while (!_isStopping)
        {
            await SendAsync(HttpMethod.Post, $"queues/{queue}/jobs", new { limits = (string[])[Limit] });
            // A queue's view reads what the limit's shard publishes from another thread.
            await SendAsync(HttpMethod.Get, $"queues/{queue}", body: null);
            long sentMs = _clock.ElapsedMilliseconds;
            var request = new
            {
                queues = (string[])[queue],
                leaseMs = LeaseMs,
                waitMs = 1_000,
            };
            if ((await SendAsync(HttpMethod.Post, "leases", request))?["jobs"] is not (JsonArray and [{ } job]))
                continue;
            long fromMs = _clock.ElapsedMilliseconds;
            await Task.Delay(HandlerMs);
            _runs.Enqueue((queue, fromMs, Math.Min(_clock.ElapsedMilliseconds, sentMs + LeaseMs)));
            await SendAsync(HttpMethod.Post, "leases/ack", new { acks = new[] { new { token = job["lease"]!["token"] } } });
        }
    }

    /// <summary>Calls a random node. Returns null if the call fails, which faults make normal.</summary>
    private async Task<JsonNode?> SendAsync(HttpMethod method, string path, object? body)
    {
        ClusterNode node = cluster.All[Random.Shared.Next(cluster.All.Count)];
        using var request = new HttpRequestMessage(method, new Uri(node.Address, $"/v1/{path}"));
        request.Content = body is null ? null : JsonContent.Create(body);
        try
        {
            using HttpResponseMessage response = await _http.SendAsync(request);
            return await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonNode>();
        }
        catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException)
        {
            await Task.Delay(HandlerMs);
            return null;
        }
    }
}
