using System.Text.Json.Nodes;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests what a node does and reports when one of its bounds is reached.</summary>
public sealed class CapacityTests : IAsyncLifetime
{
    private readonly RecordedLog _log = new();
    private TestNode? _node;

    private HttpClient Http => _node!.Http;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _node!.DisposeAsync();
        _log.Dispose();
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AFullStateIsReportedOnceAndPostponesASchedule()
    {
        await StartAsync(("MaxStateMiB", "16"));
        await AssertMetricsAsync("""limit{bound="state_bytes"} 16777216""", """reached{bound="state_bytes"} 0""");
        string big = $$"""{"payload":"{{new string('x', 1_000_000)}}"}""";
        for (int rejected = 0; rejected < 5; )
            rejected += (await Http.PostAsync("/v1/queues/big/jobs", big)).Status == 503 ? 1 : 0;
        Assert.Equal(201, (await PutAsync("/v1/schedules/s", """{"everyMs":1000,"missed":"all","queue":"a","job":{}}""")).Status);
        Reply schedule = await Http.GetContainingAsync("/v1/schedules/s", "lastError");
        await AssertMetricsAsync("""reached{bound="state_bytes"} 1""");
        JsonNode state = await BoundAsync("state_bytes");
        Assert.True(state["reached"]!.GetValue<bool>() && state["used"]!.GetValue<long>() > 16 << 20);
        await Eventually.TrueAsync(() => LinesAbout("MaxStateMiB") > 0);

        Assert.Equal(200, (await PutAsync("/v1/queues/big", """{"maxJobs":1}""")).Status);
        Assert.Contains("""raftqueue_queue_max_jobs{queue="big"} 1""", await MetricsAsync(), StringComparison.Ordinal);
        Assert.Equal(202, (await Http.PostAsync("/v1/queues/big/purge", "{}")).Status);

        Reply leased = await Http.PostAsync("/v1/leases", """{"queues":["a"],"waitMs":50000}""");
        Assert.Contains($"\"scheduledFor\":\"{schedule.Json["nextRuns"]![0]}\"", leased.Text, StringComparison.Ordinal);
        await AssertMetricsAsync("""reached{bound="state_bytes"} 0""");
        Assert.Equal(1, LinesAbout("MaxStateMiB"));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task ARejectionIsReportedAlthoughTheUsageIsBackToZero()
    {
        await StartAsync(("MaxPendingRequests", "16"));
        Task<Reply>[] leases =
        [
            .. Enumerable.Range(0, 17).Select(_ => Http.PostAsync("/v1/leases", """{"queues":["q"],"waitMs":50000}""")),
        ];
        Assert.Equal(503, (await await Task.WhenAny(leases)).Status);
        _node!.Host.Node.EndWaits();
        await Task.WhenAll(leases);

        await AssertMetricsAsync("""used{bound="pending_requests"} 0""", """reached{bound="pending_requests"} 1""");
        await Eventually.TrueAsync(() => LinesAbout("MaxPendingRequests") == 1);
    }

    [Fact]
    public async Task EveryBoundIsExportedAndTheFullestShardCounts()
    {
        await StartAsync(("Shards", "2"), ("MaxQueues", "2"));
        await FillShardAsync(1);

        JsonNode queues = await BoundAsync("queues");
        Assert.Equal("1 2 2 true", $"{queues["shard"]} {queues["used"]} {queues["limit"]} {queues["reached"]}");
        JsonArray bounds = (await Http.GetReplyAsync("/v1/cluster")).Json["capacity"]!.AsArray();
        Assert.Equal(21, bounds.Count);
        await AssertMetricsAsync([.. bounds.Select(bound => $$"""limit{bound="{{bound!["bound"]}}"} {{bound["limit"]}}""")]);
    }

    [Fact]
    public async Task ADeadLetterQueueInAnotherShardIsCreatedWithTheSettingOrRejectsIt()
    {
        await StartAsync(("Shards", "2"), ("MaxQueues", "2"));
        (string source, string target) = (QueueOf(0, "source"), QueueOf(1, "dead"));
        string settings = $$"""{"deadLetterQueue":"{{target}}"}""";
        await FillShardAsync(1);
        Assert.Equal("too_many_queues", (await PutAsync($"/v1/queues/{source}", settings)).Code);
        Assert.Equal(404, (await Http.GetReplyAsync($"/v1/queues/{source}")).Status);

        await Http.SendAsync(HttpMethod.Delete, $"/v1/queues/{QueueOf(1, "x")}?force=true", null, null);
        Assert.Equal(201, (await PutAsync($"/v1/queues/{source}", settings)).Status);
        Assert.Equal(200, (await Http.GetReplyAsync($"/v1/queues/{target}")).Status);

        await PutAsync($"/v1/queues/{source}", "{}");
        await Eventually.TrueAsync(async () => (await Http.GetReplyAsync($"/v1/queues/{target}")).Status == 404);
    }

    [Fact]
    public async Task AScheduleThatCannotMoveToAFullShardStaysWhereItIs()
    {
        await StartAsync(("Shards", "2"), ("MaxQueues", "2"));
        await FillShardAsync(1);
        Task<Reply> Put(string queue) => PutAsync("/v1/schedules/s", $$$"""{"everyMs":3600000,"queue":"{{{queue}}}","job":{}}""");
        Assert.Equal(201, (await Put(QueueOf(0, "old"))).Status);

        Assert.Equal("too_many_queues", (await Put(QueueOf(1, "new"))).Code);

        Assert.Equal(QueueOf(0, "old"), (await Http.GetReplyAsync("/v1/schedules/s")).Json["queue"]!.GetValue<string>());
    }

    private static string QueueOf(int shard, string prefix) =>
        Enumerable
            .Range(0, 100)
            .Select(i => $"{prefix}{i}")
            .First(name => QueueName.ShardOf(Encoding.UTF8.GetBytes(name), 2).Value == shard);

    private async Task StartAsync(params (string Name, string Value)[] settings)
    {
        _node = new TestNode(settings.ToDictionary(setting => $"RaftQueue:{setting.Name}", string? (setting) => setting.Value));
        await _node.InitializeAsync();
        _node.Host.Logging.AddProvider(_log);
        foreach (ShardId shard in _node.Host.Node.Shards)
            await Eventually.TrueAsync(async () => (await ReadSettingsAsync(shard)).Found);
    }

    /// <summary>The result is found once the leader has replicated the node's limits.</summary>
    private ValueTask<ReadOutcome> ReadSettingsAsync(ShardId shard) =>
        _node!.Host.Node.ReadAsync(shard, ReadConsistency.Linearizable, 0, static (store, _, _) => store.Settings.Shards > 0);

    private async Task FillShardAsync(int shard)
    {
        foreach (string prefix in new[] { "x", "y" })
            Assert.Equal(201, (await Http.PostAsync($"/v1/queues/{QueueOf(shard, prefix)}/jobs", "{}")).Status);
        await Http.GetReplyAsync("/v1/queues");
    }

    private Task<Reply> PutAsync(string path, string json) =>
        Http.SendAsync(HttpMethod.Put, path, Encoding.UTF8.GetBytes(json), "application/json");

    private int LinesAbout(string text) => _log.Lines.Count(line => line.Contains(text, StringComparison.Ordinal));

    private async Task<JsonNode> BoundAsync(string name) =>
        (await Http.GetReplyAsync("/v1/cluster")).Json["capacity"]!.AsArray().Single(row => $"{row!["bound"]}" == name)!;

    private async Task<string> MetricsAsync() => (await Http.GetReplyAsync("/metrics")).Text;

    private async Task AssertMetricsAsync(params string[] samples)
    {
        string metrics = await MetricsAsync();
        Assert.All(samples, sample => Assert.Contains($"raftqueue_capacity_{sample}", metrics, StringComparison.Ordinal));
    }
}
