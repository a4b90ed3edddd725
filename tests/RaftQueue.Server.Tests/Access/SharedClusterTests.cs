using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Access;

/// <summary>
/// Team A tries to exhaust the resources that docs/guides/shared-cluster.md lists. After each attempt, team B and the
/// administrator must still be able to do everything, without a retry.
/// </summary>
public sealed partial class SharedClusterTests
{
    private const int MaxStateMiB = 64;
    private const int MaxQueues = 1_400;
    private const int MaxConnections = 100;
    private const int MaxPendingRequests = 200;
    private const int MaxIdempotencyKeys = 500;

    [Fact]
    [Trait("Category", "Long")]
    public async Task OneTeamCannotStopAnother()
    {
        await AssertOthersWorkAsync();
        await HoldASharedLimitAsync();
        await TakeBytesAsync();
        await TakeRunningOperationsAsync();
        await TakeIdempotencyKeysAsync();
        await TakePendingRequestsAsync();
        await TakePendingBytesAsync();
        await TakeBodyMemoryAsync();
        await TakeLimitsAsync();
        await TakeQueuesAndMetricSeriesAsync();
        await TakeConnectionsUntilRevokedAsync();
    }

    private async Task HoldASharedLimitAsync()
    {
        await Admin.OkAsync("PUT /v1/limits/shared.api", """{"concurrency":2,"scope":"cluster"}""");
        (string own, string other) = (QueueOf("a.api", 1), QueueOf("b.api", 2));
        foreach (string queue in new[] { own, other })
            await Admin.OkAsync($"PUT /v1/queues/{queue}", """{"defaults":{"limits":["shared.api"]}}""");
        await _teamA.OkAsync($"POST /v1/queues/{own}/jobs", """{"jobs":[{},{}]}""");
        await LeaseAsync(_teamA, own);
        await LeaseAsync(_teamA, own);
        await _teamB.OkAsync($"POST /v1/queues/{other}/jobs", "{}");
        Assert.Empty((await _teamB.OkAsync("POST /v1/leases", LeaseBody([other], waitMs: 0)))["jobs"]!.AsArray());

        JsonArray holders = (await Admin.OkAsync("GET /v1/jobs?holdsLimit=shared.api"))["jobs"]!.AsArray();
        Assert.Equal([own, own], holders.Select(job => (string?)job!["queue"]));
        foreach (JsonNode? job in holders)
            await Admin.OkAsync($"DELETE /v1/jobs/{job!["id"]}?force=true");
        await LeaseAsync(_teamB, other);
    }

    /// <summary>Without the quota, these payloads would fill the state of the first shard.</summary>
    private async Task TakeBytesAsync()
    {
        string queue = QueueOf("a.large", 0);
        string job = $$"""{"payload":"{{new string('x', 1 << 18)}}"}""";
        string outcome = "ok";
        for (int i = 0; i <= 4 * MaxStateMiB && outcome == "ok"; i++)
            outcome = await _teamA.OutcomeAsync($"POST /v1/queues/{queue}/jobs", job);
        await AssertOthersWorkAsync();
        Assert.Equal("quota_exceeded", outcome);
        string schedule = $$"""{"everyMs":1000,"queue":"{{queue}}","job":{{job}} }""";
        Assert.Equal("quota_exceeded", await _teamA.OutcomeAsync("PUT /v1/schedules/a.large", schedule));
        await AssertFollowUpAsync("ok", await LeaseAsync(_teamA, queue), $$"""{"queue":"{{queue}}",{{job[1..]}}""");
        await Admin.OkAsync($"DELETE /v1/queues/{queue}?force=true");
    }

    /// <summary>Team A gets more queues than the metrics report, and each is busier than the idle queue of team B.</summary>
    private async Task TakeQueuesAndMetricSeriesAsync()
    {
        await Parallel.ForAsync(0, MaxQueues * 3 / 2, new ParallelOptions { MaxDegreeOfParallelism = 20 }, async (i, _) =>
            await _teamA.SendAsync($"POST /v1/queues/a.many{i}/jobs", "{}")
        );
        await AssertOthersWorkAsync();
        Assert.Equal("quota_exceeded", await _teamA.OutcomeAsync("POST /v1/queues/a.another/jobs", "{}"));
        await AssertFollowUpAsync("not_applied quota_exceeded", await LeaseAsync(_teamA, "a.many0"), """{"queue":"a.another"}""");
    }

    private async Task AssertFollowUpAsync(string expected, JsonNode job, string followUp)
    {
        string ack = $$"""{"acks":[{"token":"{{job["lease"]!["token"]}}","then":[{{followUp}}]}]}""";
        JsonNode result = (await _teamA.OkAsync("POST /v1/leases/ack", ack))["results"]![0]!;
        Assert.Equal(expected, $"{result["status"]} {result["code"]}".TrimEnd());
    }

    private async Task TakeRunningOperationsAsync()
    {
        string queue = QueueOf("a.scanned", 0);
        string jobs = JsonSerializer.Serialize(new { jobs = Enumerable.Repeat(new { }, 1000) });
        for (int i = 0; i < 20; i++)
            await _teamA.OkAsync($"POST /v1/queues/{queue}/jobs", jobs);
        string scan = $$"""{"action":"cancel","filter":{"queue":"{{queue}}","type":"absent"} }""";
        using var stop = new CancellationTokenSource();
        int rejections = 0;
        Task flood = Task.WhenAll(Enumerable.Range(0, 10).Select(_ => FloodAsync()));
        await Eventually.TrueAsync(() => Volatile.Read(ref rejections) > 0);
        await AssertOthersWorkAsync();
        await stop.CancelAsync();
        await flood;

        async Task FloodAsync()
        {
            while (!stop.IsCancellationRequested)
            {
                if (await _teamA.OutcomeAsync("POST /v1/jobs/bulk", scan) == "too_many_operations")
                    Interlocked.Increment(ref rejections);
            }
        }
    }

    private async Task TakeIdempotencyKeysAsync()
    {
        string enqueue = $"POST /v1/queues/{QueueOf("a.keyed", 0)}/jobs";
        for (int batch = 0; batch < MaxIdempotencyKeys / 10; batch++)
            await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => _teamA.SendAsync(enqueue, "{}", NewKey())));
        await AssertOthersWorkAsync();
        AssertRejected("share of the shard's idempotency keys", await _teamA.SendAsync(enqueue, "{}", NewKey()));
    }

    /// <summary>A lease request becomes one pending request each time that its list of queues changes the shard.</summary>
    private async Task TakePendingRequestsAsync()
    {
        string[] queues = [.. Enumerable.Range(0, 40).Select(i => QueueOf($"a.idle{i}", i % Shards))];
        await PollUntilRejectedAsync(Bound.PendingRequests, queues, polls: 6);
    }

    private async Task TakePendingBytesAsync()
    {
        string[] queues = [.. Enumerable.Range(0, 200).Select(i => QueueOf($"a.{i}".PadRight(120, 'x'), 0))];
        await PollUntilRejectedAsync(Bound.PendingRequestBytes, queues, polls: 45);
    }

    private async Task PollUntilRejectedAsync(Bound bound, string[] queues, int polls)
    {
        using HttpClient http = NewConnections();
        ApiClient greedy = _teamA with { Http = http };
        Task waiting = Task.WhenAll(
            Enumerable.Range(0, polls).Select(_ => greedy.SendAsync("POST /v1/leases", LeaseBody(queues)))
        );
        await Eventually.TrueAsync(() => UsageOf(bound) is { IsReached: true } usage && usage.Used >= 0.75 * usage.Limit);
        await AssertOthersWorkAsync();
        http.CancelPendingRequests();
        await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        await Eventually.TrueAsync(() => UsageOf(Bound.PendingRequests).Used == 0);
    }

    /// <summary>Enqueues and acks announce large bodies and never send them.</summary>
    private async Task TakeBodyMemoryAsync()
    {
        List<RawConnection> uploads = [];
        foreach (string path in Enumerable.Repeat("/v1/leases/ack", 12).Concat(Enumerable.Repeat("/v1/queues/a.slow/jobs", 26)))
            uploads.Add(await BeginUploadAsync(path));
        await Eventually.TrueAsync(() => UsageOf(Bound.RequestBodyBytes).IsReached);
        await AssertOthersWorkAsync();
        uploads.ForEach(static upload => upload.Dispose());
    }

    /// <summary>To save time, most limits are written directly to the first shard, which decides on new names.</summary>
    private async Task TakeLimitsAsync()
    {
        const int Share = JobLimits.MaxLimitSettings / 5 * 4;
        for (int first = 0; first < Share - 100; first += 100)
            await Task.WhenAll(Enumerable.Range(first, 100).Select(i => PutLimitInFirstShardAsync($"a.limit{i:D5}")));
        int limits = Share - 100;
        Reply reply;
        while ((reply = await _teamA.SendAsync($"PUT /v1/limits/a.limit{limits:D5}", """{"concurrency":1}""")).Status == 201)
            Assert.InRange(++limits, 0, Share);
        AssertRejected("share of it", reply);
        await _teamA.OkAsync($"PUT /v1/limits/a.limit{limits - 1:D5}", """{"concurrency":2}""");
        await AssertOthersWorkAsync();
    }

    private async Task TakeConnectionsUntilRevokedAsync()
    {
        JsonNode running = await LeaseAsync(_teamA, "a.many1");
        using RawConnection upload = await BeginUploadAsync("/v1/queues/a.slow/jobs");
        using HttpClient http = NewConnections();
        ApiClient greedy = _teamA with { Http = http };
        using HttpResponseMessage events = await greedy.OpenAsync("GET /v1/events?queue=a.idle", json: null);
        List<Task<Reply>> polls = [];
        for (int i = 0; i < MaxConnections; i++)
        {
            polls.Add(greedy.SendAsync("POST /v1/leases", LeaseBody([QueueOf("a.idle", i % Shards)])));
            await Eventually.TrueAsync(() => UsageOf(Bound.PendingRequests).Used >= polls.Count(poll => !poll.IsCompleted));
        }

        AssertRejected("Too many requests are waiting", await polls[^1]);
        await Task.Delay(1100); // the team's earlier connections become idle, so that the uploads replace them
        using HttpClient further = NewConnections();
        further.DefaultRequestHeaders.ConnectionClose = true;
        ApiClient producer = _teamA with { Http = further };
        await producer.OkAsync("GET /v1/queues/a.many1");
        RawConnection[] uploads = await Task.WhenAll(
            Enumerable.Range(0, MaxConnections / 10).Select(_ => BeginUploadAsync("/v1/queues/a.slow/jobs", bytes: 10))
        );
        await Eventually.TrueAsync(async () =>
            (await producer.SendAsync("GET /v1/queues/a.many1")).Text.Contains("share of the node", StringComparison.Ordinal)
        );
        List<FaktoryClient> workers = [];
        for (int i = 0; i < MaxConnections / 2; i++)
        {
            workers.Add(await greedy.ConnectAsync());
            Assert.Equal("+OK", await workers[^1].RequestAsync("BEAT {}"));
        }

        await AssertOthersWorkAsync();
        Assert.StartsWith("-ERR connection limit", await workers[^1].RequestAsync("FETCH a.idle"), StringComparison.Ordinal);
        Assert.Equal(503, (await greedy.SqsAsync("ReceiveMessage", """{"QueueUrl":"a.idle"}""")).Status);
        await FinishAsync(greedy, "ack", running, "result");

        await Admin.OkAsync("DELETE /v1/tokens/team-a");
        Assert.Equal([401, 503], (await Task.WhenAll(polls)).Select(poll => poll.Status).Distinct().Order());
        Assert.Equal("", await upload.ReceiveAsync());
        await Eventually.TrueAsync(() => _cluster.HostOf(1).Connections.Count < MaxConnections / 5);
        Array.ForEach(uploads, static each => each.Dispose());
        workers.ForEach(static worker => worker.Dispose());
    }

    private async Task PutLimitInFirstShardAsync(string name)
    {
        using var body = new PooledBuffer();
        PutLimitCommand.Write(new MessagePackWriter(body), default, Encoding.ASCII.GetBytes(name), new Limit(1, null, false));
        CommandOutcome outcome = await _cluster.HostOf(1).Node.SubmitAsync(new ShardId(0), CommandType.PutLimit, body);
        Assert.Equal((OutcomeKind.Applied, ResultCode.Ok), (outcome.Kind, outcome.Code));
    }
}
