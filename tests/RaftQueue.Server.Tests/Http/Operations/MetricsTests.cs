using System.Globalization;
using System.Text.Json.Nodes;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Server.Observability;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

public sealed class MetricsTests(TestNode node) : IClassFixture<TestNode>
{
    /// <summary>
    /// Text format 0.0.4 requires each family to appear once, its type to precede its values, and the output to end with LF.
    /// </summary>
    [Fact]
    public async Task MetricsUseThePrometheusTextFormat()
    {
        await node.Http.PostAsync("/v1/queues/measured/jobs", """{"jobs":[{},{"group":"g"},{"group":"g"},{"delayMs":600000}]}""");
        // Poll, because a request is counted only after its response is sent.
        await node.Http.GetContainingAsync("/metrics", "/v1/queues/{queue}/jobs");
        Reply reply = await node.Http.GetContainingAsync("/metrics", "raftqueue_queue_jobs{queue=\"measured\"");
        Assert.Equal("text/plain; version=0.0.4; charset=utf-8", reply.Message.Content.Headers.ContentType!.ToString());
        string page = reply.Text;
        Assert.EndsWith("\n", page, StringComparison.Ordinal);
        string? family = null;
        var families = new HashSet<string>();
        string[] lines = page.TrimEnd('\n').Split('\n');
        foreach (string line in lines)
        {
            if (line.StartsWith("# TYPE ", StringComparison.Ordinal))
            {
                family = line.Split(' ')[2];
                Assert.True(families.Add(family), family);
                Assert.Matches("^# TYPE [a-z_]+ (gauge|counter|histogram)$", line);
            }
            else if (line.StartsWith('#'))
                Assert.StartsWith($"# HELP {family} ", line, StringComparison.Ordinal);
            else
                Assert.Matches(
                    $"^{family}(_bucket|_sum|_count)?\\{{([a-z_]+=\"[^\"]*\",?)*\\}} [0-9]+(\\.[0-9]+)?(E-[0-9]+)?$",
                    family == "raftqueue_cluster_time_offset_seconds" ? line.Replace("} -", "} ", StringComparison.Ordinal) : line
                );
        }

        Assert.Contains("raftqueue_ready{} 1", lines);
        Assert.Contains("raftqueue_queue_jobs{queue=\"measured\",state=\"ready\"} 2", lines);
        Assert.Contains("raftqueue_queue_jobs{queue=\"measured\",state=\"scheduled\"} 1", lines);
        Assert.Contains("raftqueue_queue_enqueued_total{queue=\"measured\"} 4", lines);
        Assert.Contains("raftqueue_queue_oldest_group_blocked_seconds{queue=\"measured\"} ", page, StringComparison.Ordinal);
        Assert.Contains(lines, line =>
            line.StartsWith("raftqueue_queue_oldest_ready_seconds{queue=\"measured\"} ", StringComparison.Ordinal)
        );
        Assert.Contains("raftqueue_shard_leader{shard=\"0\"} 1", lines);
        Assert.Contains("raftqueue_shard_in_doubt{shard=\"0\"} 0", lines);
        Assert.Contains(lines, line =>
            line.StartsWith("raftqueue_loop_longest_turn_seconds{loop=\"log\"} ", StringComparison.Ordinal)
        );
        Assert.Contains("dotnet_process_cpu_time_seconds_total", families);
        Assert.Contains("kestrel_active_connections", families);
        Assert.Contains(lines, line =>
            line.StartsWith("http_server_request_duration_seconds_count{", StringComparison.Ordinal)
            && line.Contains("http_route=\"/v1/queues/{queue}/jobs\"", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task HeldGroupsAndUnreadMessagesAreReported()
    {
        await node.Http.SendAsync(HttpMethod.Put, "/v1/queues/kept", """{"onDead":"hold"}"""u8.ToArray(), "application/json");
        await node.Http.PostAsync("/v1/queues/kept/jobs", """{"jobs":[{},{"group":"a"},{"group":"b"}]}""");
        Reply leased = await node.Http.PostAsync("/v1/leases", """{"queues":["kept"],"maxJobs":3}""");
        foreach (JsonNode? job in leased.Json["jobs"]!.AsArray())
        {
            await node.Http.PostAsync($"/v1/jobs/{job!["id"]}/messages", """{"name":"paid"}""");
            (string verb, string more) = job["group"] is null ? ("ack", "") : ("nack", ""","dead":true""");
            await node.Http.PostAsync(
                $"/v1/leases/{verb}",
                $$"""{"{{verb}}s":[{"token":"{{job["lease"]!["token"]}}"{{more}}}]}"""
            );
        }

        await node.Http.GetContainingAsync("/metrics", "raftqueue_queue_held_groups{queue=\"kept\"} 2");
        await node.Http.GetContainingAsync("/metrics", "raftqueue_queue_jobs_with_unread_messages{queue=\"kept\"} 1");
        Assert.Equal(0, await ValueAsync("raftqueue_failed_jobs_removed_total{shard=\"0\"}"));
    }

    [Fact]
    public async Task VersionsAndDiskSpaceAreReported()
    {
        Assert.Equal(1, await ValueAsync($"raftqueue_build_info{{version=\"{Release.Version}\"}}"));
        Assert.Equal(ClusterVersions.Newest, await ValueAsync("raftqueue_cluster_version{}"));
        Assert.Equal(ClusterVersions.Newest, await ValueAsync("raftqueue_cluster_version_max{}"));
        Assert.InRange(await ValueAsync("raftqueue_disk_free_bytes{}"), 1, await ValueAsync("raftqueue_disk_size_bytes{}") - 1);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task OnlyABackupThatWasSentIsReported()
    {
        const string Series = "raftqueue_backup_completed_timestamp_seconds{}";
        using var head = new HttpRequestMessage(HttpMethod.Head, "/v1/cluster/backup");
        (await node.Http.SendAsync(head)).EnsureSuccessStatusCode().Dispose();
        Assert.Equal(0, await ValueAsync(Series));
        long before = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        await node.Http.GetByteArrayAsync("/v1/cluster/backup");
        Assert.InRange(await ValueAsync(Series), before, DateTimeOffset.UtcNow.ToUnixTimeSeconds() + 1);
    }

    [Fact]
    public async Task TheSyncsOfTheLogAreMeasured()
    {
        const string Series = "raftqueue_log_fsync_duration_seconds_count{}";
        await node.Http.PostAsync("/v1/queues/synced/jobs", "{}");
        double before = await ValueAsync(Series);
        await node.Http.PostAsync("/v1/queues/synced/jobs", "{}");
        Assert.True(await ValueAsync(Series) > before);
    }

    [Fact]
    public async Task APausedQueueIsReported()
    {
        await node.Http.PostAsync("/v1/queues/resting/jobs", "{}");
        Assert.Equal(0, await ValueAsync("raftqueue_queue_paused{queue=\"resting\"}"));
        await node.Http.PostAsync("/v1/queues/resting/pause", "{}");
        Assert.Equal(1, await ValueAsync("raftqueue_queue_paused{queue=\"resting\"}"));
    }

    [Fact]
    public async Task JobWaitAndRunDurationsAreMeasured()
    {
        await node.Http.PostAsync("/v1/queues/timed/jobs", """{"jobs":[{},{},{}]}""");
        await Task.Delay(50);
        JsonArray jobs = (await node.Http.PostAsync("/v1/leases", """{"queues":["timed"],"maxJobs":3}""")).Json[
            "jobs"
        ]!.AsArray();
        await Task.Delay(60);
        string[] tokens = [.. jobs.Select(job => job!["lease"]!["token"]!.GetValue<string>())];
        await node.Http.PostAsync("/v1/leases/ack", $$"""{"acks":[{"token":"{{tokens[0]}}"}]}""");
        // a repeated ack must not be counted
        await node.Http.PostAsync("/v1/leases/ack", $$"""{"acks":[{"token":"{{tokens[0]}}"}]}""");
        await node.Http.PostAsync("/v1/leases/nack", $$"""{"nacks":[{"token":"{{tokens[1]}}"}]}""");
        await node.Http.PostAsync("/v1/leases/release", $$"""{"releases":[{"token":"{{tokens[2]}}"}]}""");
        string page = (await node.Http.GetReplyAsync("/metrics")).Text;
        Assert.Contains("raftqueue_job_wait_duration_seconds_count{queue=\"timed\"} 3\n", page, StringComparison.Ordinal);
        Assert.Contains(
            "raftqueue_job_wait_duration_seconds_bucket{queue=\"timed\",le=\"0.01\"} 0\n",
            page,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "raftqueue_job_wait_duration_seconds_bucket{queue=\"timed\",le=\"7200\"} 3\n",
            page,
            StringComparison.Ordinal
        );
        Assert.Contains("raftqueue_job_run_duration_seconds_count{queue=\"timed\"} 2\n", page, StringComparison.Ordinal);
        Assert.Contains(
            "raftqueue_job_run_duration_seconds_bucket{queue=\"timed\",le=\"0.05\"} 0\n",
            page,
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// OpenTelemetry keeps a time series for every queue name forever. New queues must still appear in the metrics, even if
    /// earlier queues would have exhausted its cardinality limit.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task NewQueuesAreReportedRegardlessOfHowManyExistedBefore()
    {
        var other = new TestNode();
        try
        {
            await other.InitializeAsync();
            var together = new ParallelOptions { MaxDegreeOfParallelism = 100 };
            for (int round = 1; round <= 3; round++)
            {
                // Each round enqueues more jobs per queue than the previous one, so that its queues are the busiest and must be
                // reported.
                string jobs = $$"""{"jobs":[{{string.Join(',', Enumerable.Repeat("{}", round))}}]}""";
                await Parallel.ForAsync(0, QueueMetrics.MaxQueues, together, async (i, _) =>
                    await other.Http.PostAsync($"/v1/queues/{round}-{i}/jobs", jobs)
                );
                string page = (await other.Http.GetContainingAsync("/metrics", $"raftqueue_queue_jobs{{queue=\"{round}-")).Text;
                int reported = page.Split('\n')
                    .Count(line => line.StartsWith($"raftqueue_queue_jobs{{queue=\"{round}-", StringComparison.Ordinal));
                Assert.Equal(QueueMetrics.MaxQueues * JobStates.Count, reported);
                Assert.DoesNotContain("otel_metric_overflow", page, StringComparison.Ordinal);
            }
        }
        finally
        {
            await other.DisposeAsync();
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task NoScrapeMissesAQueueWhileTheInstrumentsGrow()
    {
        var other = new TestNode();
        try
        {
            await other.InitializeAsync();
            for (int queues = 1; queues <= QueueMetrics.InitialNames + 3; queues++)
            {
                await other.Http.PostAsync($"/v1/queues/q{queues}/jobs", "{}");
                string page = await other.Http.GetStringAsync("/metrics");
                Assert.Equal(queues * JobStates.Count, page.Split("\nraftqueue_queue_jobs{queue=").Length - 1);
                Assert.Equal(queues, page.Split("\nraftqueue_queue_enqueued_total{queue=").Length - 1);
            }
        }
        finally
        {
            await other.DisposeAsync();
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task EveryShardIsReported()
    {
        const int Shards = 256;
        var sharded = new TestNode(
            new Dictionary<string, string?> { ["RaftQueue:Shards"] = $"{Shards}", ["RaftQueue:MemoryBudgetMiB"] = "1024" }
        );
        try
        {
            await sharded.InitializeAsync();
            string page = (await sharded.Http.GetContainingAsync("/metrics", "raftqueue_shard_leader{")).Text;
            Assert.Equal(Shards, page.Split("\nraftqueue_shard_leader{shard=").Length - 1);
            Assert.DoesNotContain("otel_metric_overflow", page, StringComparison.Ordinal);
        }
        finally
        {
            await sharded.DisposeAsync();
        }
    }

    private async Task<double> ValueAsync(string series)
    {
        string page = (await node.Http.GetContainingAsync("/metrics", $"\n{series} ")).Text;
        return double.Parse(page.Split($"\n{series} ")[1].Split('\n')[0], CultureInfo.InvariantCulture);
    }
}
