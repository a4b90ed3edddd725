using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Jobs;
using RaftQueue.Runtime;
using RaftQueue.Server.Observability;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Access;

public sealed partial class SharedClusterTests : IAsyncLifetime, IAsyncDisposable
{
    private const int Shards = 4;
    private const string TeamRoles = "read enqueue work operate";

    /// <summary>Team A's long polls must outlast the checks, even on a slow machine.</summary>
    private const int GreedyWaitMs = 600_000;

    /// <summary>A value that is large enough to count toward the memory for request bodies.</summary>
    private static readonly string LargeText = new('x', 40_000);

    private readonly SecuredCluster _cluster = new();
    private ApiClient _teamA = null!;
    private ApiClient _teamB = null!;
    private int _round;

    private ApiClient Admin => _cluster.Admin;

    public async Task InitializeAsync()
    {
        _cluster.Settings["Shards"] = $"{Shards}";
        _cluster.Settings["MaxStateMiB"] = $"{MaxStateMiB}";
        _cluster.Settings["MaxQueues"] = $"{MaxQueues}";
        _cluster.Settings["HttpLimits:MaxConnections"] = $"{MaxConnections}";
        _cluster.Settings["HttpLimits:BodyGraceMs"] = "600000";
        _cluster.Settings["MaxPendingRequests"] = $"{MaxPendingRequests}";
        _cluster.Settings["Limits:WaitMs"] = $"{GreedyWaitMs}";
        _cluster.Settings["MaxPendingMiB"] = "1";
        _cluster.Settings["MaxIdempotencyKeys"] = $"{MaxIdempotencyKeys}";
        await _cluster.InitializeAsync();
        _teamA = await Admin.CreateTokenAsync("team-a", TeamRoles, "a.*");
        _teamB = await Admin.CreateTokenAsync("team-b", TeamRoles, "b.*");
        string quota = $$"""{"maxQueues":{{QueueMetrics.MaxQueues + 50}},"maxBytes":{{(MaxStateMiB << 20) / 4}} }""";
        await Admin.OkAsync("PUT /v1/quotas/a.*", quota);
        await _teamB.OkAsync("PUT /v1/queues/b.idle", """{"maxJobs":1}""");
    }

    public Task DisposeAsync() => _cluster.DisposeAsync();

    ValueTask IAsyncDisposable.DisposeAsync() => new(DisposeAsync());

    private static string QueueOf(string prefix, int shard) =>
        Enumerable
            .Range(0, 1000)
            .Select(i => $"{prefix}-{i}")
            .First(name => QueueName.ShardOf(Encoding.ASCII.GetBytes(name), Shards).Value == shard);

    private static (string, string) NewKey() => ("Idempotency-Key", $"{Guid.NewGuid()}");

    private static string LeaseBody(string[] queues, int waitMs = GreedyWaitMs) =>
        JsonSerializer.Serialize(
            new
            {
                queues,
                waitMs,
                leaseMs = 43_200_000,
            }
        );

    private static async Task<JsonNode> LeaseAsync(ApiClient client, string queue) =>
        Assert.Single((await client.OkAsync("POST /v1/leases", LeaseBody([queue], waitMs: 60_000)))["jobs"]!.AsArray())!;

    /// <summary>Acks or nacks a job with a large value in the given field.</summary>
    private static async Task FinishAsync(ApiClient client, string verb, JsonNode job, string field)
    {
        string body = $$"""{"{{verb}}s":[{"token":"{{job["lease"]!["token"]}}","{{field}}":"{{LargeText}}"}]}""";
        Assert.Equal("ok", (string?)(await client.OkAsync($"POST /v1/leases/{verb}", body))["results"]![0]!["status"]);
    }

    private static void AssertRejected(string reason, Reply reply)
    {
        Assert.InRange(reply.Status, 400, 503);
        Assert.Contains(reason, (string?)reply.Json["detail"], StringComparison.Ordinal);
    }

    private HttpClient NewConnections() => new() { BaseAddress = _cluster.HostOf(1).Address };

    private BoundUsage UsageOf(Bound bound) =>
        _cluster.HostOf(1).Node.Capacity([new(Bound.RequestBodyBytes, 0, 1)]).Single(usage => usage.Bound == bound);

    private async Task<RawConnection> BeginUploadAsync(string path, int bytes = 1 << 20)
    {
        RawConnection upload = await RawConnection.OpenAsync(_cluster.HostOf(1).Address);
        await upload.SendAsync(
            Encoding.ASCII.GetBytes(
                $"POST {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {_teamA.Token}\r\n"
                    + $"Content-Type: application/json\r\nContent-Length: {bytes}\r\n\r\n"
            )
        );
        return upload;
    }

    /// <summary>Uses new connections, queues, schedules and limits, so that nothing was reserved before the attempt.</summary>
    private async Task AssertOthersWorkAsync()
    {
        using HttpClient http = NewConnections();
        (ApiClient team, ApiClient admin) = (_teamB with { Http = http }, Admin with { Http = http });
        string name = $"b.{++_round}";
        await team.OkAsync($"PUT /v1/limits/{name}", """{"concurrency":10}""");
        for (int shard = 0; shard < Shards; shard++)
        {
            (string queue, string dead) = (QueueOf(name, shard), QueueOf($"{name}.dead", (shard + 1) % Shards));
            await team.OkAsync($"PUT /v1/queues/{queue}", $$"""{"deadLetterQueue":"{{dead}}"}""");
            string job = $$"""{"payload":"{{LargeText}}","maxAttempts":1,"limits":["{{name}}"]}""";
            await team.OkAsync($"POST /v1/queues/{queue}/jobs", job, NewKey());
            await FinishAsync(team, "nack", await LeaseAsync(team, queue), "error");
            await FinishAsync(team, "ack", await LeaseAsync(team, dead), "result");
            await team.OkAsync($"POST /v1/queues/{queue}/purge");
            await admin.OkAsync($"DELETE /v1/queues/{queue}?force=true");
        }

        string scheduled = QueueOf($"{name}.scheduled", 0);
        await team.OkAsync($"PUT /v1/schedules/{name}", $$"""{"everyMs":1000,"queue":"{{scheduled}}","job":{} }""");
        await LeaseAsync(team, scheduled);
        await admin.OkAsync($"DELETE /v1/schedules/{name}");

        // The alerts depend on these series. A scrape omits all queues if reading them takes too long.
        string metrics = "";
        await Eventually.TrueAsync(async () =>
            (metrics = (await admin.SendAsync("GET /metrics")).Text).Contains("raftqueue_queue_jobs{", StringComparison.Ordinal)
        );
        Assert.Contains("""raftqueue_queue_max_jobs{queue="b.idle"} 1""", metrics, StringComparison.Ordinal);
    }
}
