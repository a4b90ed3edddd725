using System.Globalization;
using System.Text.Json.Nodes;
using RaftQueue.Jobs;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests requests that span several shards.</summary>
public sealed class ShardsTests : IAsyncLifetime
{
    private const int Shards = 4;
    private readonly TestNode _node = new(
        new Dictionary<string, string?> { ["RaftQueue:Shards"] = Shards.ToString(CultureInfo.InvariantCulture) }
    );

    public Task InitializeAsync() => _node.InitializeAsync();

    public Task DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task ResultsForTokensOfSeveralShardsAreInRequestOrder()
    {
        List<string> tokens = [];
        foreach (int shard in new[] { 2, 0, 3, 0 })
            tokens.Add(await TokenAsync(QueueOf(shard)));
        string acks = string.Join(',', tokens.Append("garbage").Select(token => $"{{\"token\":\"{token}\"}}"));
        Reply reply = await _node.Http.PostAsync("/v1/leases/ack", $"{{\"acks\":[{acks}]}}");
        Assert.Equal(
            tokens.Append("garbage"),
            reply.Json["results"]!.AsArray().Select(result => result!["token"]!.GetValue<string>())
        );
        Assert.Equal(
            ["ok", "ok", "ok", "ok", "lease_lost"],
            reply.Json["results"]!.AsArray().Select(result => result!["status"]!.GetValue<string>())
        );
        Assert.Matches("^0:[0-9]+,2:[0-9]+,3:[0-9]+$", reply.Header("RaftQueue-Index")!);
    }

    [Fact]
    public async Task ALimitShowsThePermitsInUseInAllShards()
    {
        foreach (int shard in new[] { 1, 3 })
        {
            await _node.Http.PostAsync($"/v1/queues/{QueueOf(shard)}/jobs", """{"limits":["api"]}""");
            await _node.Http.PostAsync("/v1/leases", $$"""{"queues":["{{QueueOf(shard)}}"]}""");
        }

        const string Shown = """{"name":"api","concurrency":5,"scope":"cluster","running":2}""";
        Reply put = await _node.Http.SendAsync(
            HttpMethod.Put,
            "/v1/limits/api",
            """{"concurrency":5}"""u8.ToArray(),
            "application/json"
        );
        Assert.Equal(Shown, put.Text);
        Assert.Equal(Shown, (await _node.Http.GetReplyAsync("/v1/limits/api")).Text);
        Assert.Equal($$"""{"limits":[{{Shown}}]}""", (await _node.Http.GetReplyAsync("/v1/limits")).Text);
    }

    [Fact]
    public async Task AFollowUpJobIsDeliveredToAnotherShard()
    {
        string far = QueueOf(3, "far");
        Reply reply = await _node.Http.PostAsync(
            "/v1/leases/ack",
            $$"""{"acks":[{"token":"{{await TokenAsync(QueueOf(0))}}","then":[{"queue":"{{far}}","payload":7}]}]}"""
        );
        Assert.Equal("[null]", reply.Json["results"]![0]!["then"]!.ToJsonString());
        Reply leased = await _node.Http.PostAsync("/v1/leases", $$"""{"queues":["{{far}}"],"waitMs":60000}""");
        Assert.Equal(7, leased.Json["jobs"]![0]!["payload"]!.GetValue<int>());
    }

    [Fact]
    public async Task AJobWaitsForDependenciesInOtherShards()
    {
        string[] parts = [QueueOf(0, "part"), QueueOf(2, "part"), QueueOf(3, "part")];
        var ids = new List<string>();
        foreach (string queue in parts)
            ids.Add((await _node.Http.PostAsync($"/v1/queues/{queue}/jobs", "{}")).Json["id"]!.GetValue<string>());
        string whole = QueueOf(2, "whole");
        Reply last = await _node.Http.PostAsync(
            $"/v1/queues/{whole}/jobs",
            $$"""{"dependsOn":["{{string.Join("\",\"", ids)}}"]}"""
        );
        Assert.Equal("blocked", last.Json["state"]!.GetValue<string>());
        for (int i = 0; i < parts.Length; i++)
        {
            string token = (await _node.Http.PostAsync("/v1/leases", $$"""{"queues":["{{parts[i]}}"]}""")).Json["jobs"]![0]![
                "lease"
            ]!["token"]!.GetValue<string>();
            await _node.Http.PostAsync("/v1/leases/ack", $$"""{"acks":[{"token":"{{token}}","result":{{i}}}]}""");
        }

        JsonNode leased = (await _node.Http.PostAsync("/v1/leases", $$"""{"queues":["{{whole}}"],"waitMs":60000}""")).Json[
            "jobs"
        ]![0]!;
        Assert.Equal(
            ids.Select((id, i) => $$"""{"id":"{{id}}","state":"succeeded","result":{{i}}}"""),
            leased["dependencies"]!.AsArray().Select(one => one!.ToJsonString())
        );
    }

    [Fact]
    public async Task AClusterScopedLimitAppliesAcrossShards()
    {
        Reply set = await _node.Http.SendAsync(
            HttpMethod.Put,
            "/v1/limits/one",
            """{"concurrency":1,"scope":"cluster"}"""u8.ToArray(),
            "application/json"
        );
        Assert.Equal(201, set.Status);
        string[] queues = [QueueOf(0, "one"), QueueOf(1, "one"), QueueOf(2, "one"), QueueOf(3, "one")];
        foreach (string queue in queues)
            await _node.Http.PostAsync($"/v1/queues/{queue}/jobs", """{"limits":["one"]}""");
        int running = 0;
        await Task.WhenAll(
            queues.Select(async queue =>
            {
                string token = (await _node.Http.PostAsync("/v1/leases", $$"""{"queues":["{{queue}}"],"waitMs":60000}""")).Json[
                    "jobs"
                ]![0]!["lease"]!["token"]!.GetValue<string>();
                Assert.Equal(1, Interlocked.Increment(ref running));
                await Task.Delay(50);
                Interlocked.Decrement(ref running);
                await _node.Http.PostAsync("/v1/leases/ack", $$"""{"acks":[{"token":"{{token}}"}]}""");
            })
        );
    }

    /// <summary>
    /// A dependency in another shard that no longer exists is treated like one in the same shard: the request is rejected only if
    /// it would create a job that depends on it.
    /// </summary>
    [Fact]
    public async Task AnExpiredDependencyInAnotherShardRejectsTheRequest()
    {
        string near = (await _node.Http.PostAsync($"/v1/queues/{QueueOf(1)}/jobs", "{}")).Json["id"]!.GetValue<string>();
        string gone = QueueOf(0, "gone");
        string far = (await _node.Http.PostAsync($"/v1/queues/{gone}/jobs", """{"keepMs":0}""")).Json["id"]!.GetValue<string>();
        string path = $"/v1/queues/{QueueOf(1)}/jobs";
        string body = $$"""{"jobs":[{},{"dependsOn":["{{near}}","{{far}}"]}]}""";
        string held = $$"""{"dependsOn":["{{far}}"],"unique":{"key":"k"} }""";
        await _node.Http.PostAsync(path, """{"unique":{"key":"k"}}""");
        Reply first = await _node.Http.PostAsync(path, body, ("Idempotency-Key", "k"));
        Assert.Equal(201, first.Status);
        await _node.Http.SendAsync(HttpMethod.Delete, $"/v1/jobs/{far}", null, null);
        Assert.Equal(404, (await _node.Http.GetReplyAsync($"/v1/jobs/{far}")).Status);
        foreach ((string, string)[] key in new (string, string)[][] { [], [("Idempotency-Key", "other")] })
        {
            Reply rejected = await _node.Http.PostAsync(path, body, key);
            Assert.Equal(
                (404, "job_not_found", far),
                (rejected.Status, rejected.Code, rejected.Json["jobId"]!.GetValue<string>())
            );
            Assert.Equal(["/jobs/1/dependsOn"], rejected.Pointers);
        }

        Assert.Equal(200, (await _node.Http.PostAsync(path, held)).Status);
        Reply again = await _node.Http.PostAsync(path, body, ("Idempotency-Key", "k"));
        Assert.Equal((first.Text, "true"), (again.Text, again.Header("Idempotency-Replayed")));
    }

    [Theory]
    [InlineData("k")]
    [InlineData(null)]
    public async Task ALeaseRequestFinishesJobsOfAnyShard(string? key)
    {
        List<string> tokens = [];
        foreach (int shard in new[] { 2, 0, 3 })
            tokens.Add(await TokenAsync(QueueOf(shard)));
        string queue = QueueOf(1, "next");
        await _node.Http.PostAsync($"/v1/queues/{queue}/jobs", "{}");
        string acks = string.Join(',', tokens.Select(token => $"{{\"token\":\"{token}\"}}"));
        string body =
            $"{{\"queues\":[\"{queue}\"{(key is null ? $",\"{QueueOf(3, "empty")}\"" : "")}],\"finish\":{{\"acks\":[{acks}]}}}}";
        Reply reply = await _node.Http.PostAsync("/v1/leases", body, key is null ? [] : [("Idempotency-Key", key)]);
        Assert.Equal(
            ["ok", "ok", "ok"],
            reply.Json["results"]!.AsArray().Select(result => result!["status"]!.GetValue<string>())
        );
        Assert.Equal([queue], reply.Json["jobs"]!.AsArray().Select(job => job!["queue"]!.GetValue<string>()));
        Assert.Matches("^0:[0-9]+,1:[0-9]+,2:[0-9]+,3:[0-9]+$", reply.Header("RaftQueue-Index")!);
    }

    [Fact]
    public async Task ALeaseReturnsJobsOfOneShardAndAKeyedRequestMayTargetOnlyOne()
    {
        string first = QueueOf(1);
        string second = QueueOf(2);
        foreach (string queue in new[] { first, second })
            await _node.Http.PostAsync($"/v1/queues/{queue}/jobs", "{}");
        string body = $"{{\"queues\":[\"{first}\",\"{second}\"],\"maxJobs\":10,\"waitMs\":5000}}";
        Reply keyed = await _node.Http.PostAsync("/v1/leases", body, ("Idempotency-Key", "k"));
        Assert.Equal(400, keyed.Status);
        Assert.Equal(["/queues"], keyed.Pointers);
        Reply one = await _node.Http.PostAsync("/v1/leases", body);
        Reply two = await _node.Http.PostAsync("/v1/leases", body);
        Assert.Equal([first], one.Json["jobs"]!.AsArray().Select(job => job!["queue"]!.GetValue<string>()));
        Assert.Equal([second], two.Json["jobs"]!.AsArray().Select(job => job!["queue"]!.GetValue<string>()));
        Assert.StartsWith("2:", two.Header("RaftQueue-Index"), StringComparison.Ordinal);
    }

    /// <summary>
    /// A waiting request receives only the first grant, so the others must be revoked even if they arrive at the same time. This
    /// race needs real threads: the simulator runs continuations inline.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task JobsThatBecomeReadyInSeveralShardsAtOnceAllReachAWaitingWorker()
    {
        string[] queues = [.. Enumerable.Range(0, 24).Select(i => QueueOf(i % 2, $"race{i}"))];
        for (int round = 0; round < 30; round++)
        {
            string job = $$"""{"runAt":"{{DateTime.UtcNow.AddMilliseconds(80):O}}"}""";
            await Task.WhenAll(queues.Select(queue => _node.Http.PostAsync($"/v1/queues/{queue}/jobs", job)));
            string first = await LeaseFirstAttemptAsync(queues);
            await Task.WhenAll(queues.Except([first]).Select(queue => LeaseFirstAttemptAsync(queue)));
        }

        async Task<string> LeaseFirstAttemptAsync(params string[] names)
        {
            string body = $$"""{"queues":["{{string.Join("\",\"", names)}}"],"waitMs":30000,"leaseMs":3600000}""";
            JsonNode job = Assert.Single((await _node.Http.PostAsync("/v1/leases", body)).Json["jobs"]!.AsArray())!;
            Assert.Equal(1, job["attempt"]!.GetValue<int>());
            return job["queue"]!.GetValue<string>();
        }
    }

    [Fact]
    public async Task AListingCoversAllShards()
    {
        List<string> queues = [.. Enumerable.Range(0, Shards).Select(shard => QueueOf(shard, "list"))];
        foreach (string queue in queues)
            await _node.Http.PostAsync($"/v1/queues/{queue}/jobs", "{}");
        var names = new List<string>();
        string? next = null;
        do
        {
            Reply page = await _node.Http.GetReplyAsync($"/v1/queues?limit=2{(next is null ? "" : $"&cursor={next}")}");
            Assert.Matches("^0:[0-9]+,1:[0-9]+,2:[0-9]+,3:[0-9]+$", page.Header("RaftQueue-Index")!);
            names.AddRange(page.Json["queues"]!.AsArray().Select(queue => queue!["name"]!.GetValue<string>()));
            next = page.Json["next"]?.GetValue<string>();
        } while (next is not null);
        Assert.Equal(queues.Order(StringComparer.Ordinal), names.Where(queues.Contains));
    }

    [Fact]
    public async Task ABulkChangeWithoutAQueueRunsInAllShards()
    {
        foreach (int shard in new[] { 0, 1, 3 })
            await _node.Http.PostAsync(
                $"/v1/queues/{QueueOf(shard, "bulk")}/jobs",
                """{"jobs":[{"type":"bulk"},{"type":"bulk"},{}]}"""
            );
        const string Body = """{"filter":{"type":"bulk"},"action":"cancel"}""";
        Reply accepted = await _node.Http.PostAsync("/v1/jobs/bulk", Body, ("Idempotency-Key", "k"));
        Assert.Equal(202, accepted.Status);
        Assert.Matches("^0:[0-9]+,1:[0-9]+,2:[0-9]+,3:[0-9]+$", accepted.Header("RaftQueue-Index")!);
        Reply again = await _node.Http.PostAsync("/v1/jobs/bulk", Body, ("Idempotency-Key", "k"));
        Assert.Equal((accepted.Text, "true"), (again.Text, again.Header("Idempotency-Replayed")));

        string id = accepted.Json["operation"]!.GetValue<string>();
        Reply reply;
        do reply = await _node.Http.GetReplyAsync($"/v1/operations/{id}");
        while (reply.Json["state"]?.GetValue<string>() == "running");
        Assert.Equal("""{"state":"done","matched":6,"changed":6,"skipped":0}""", reply.Text);
        string[] parts = id.Split('~');
        Assert.Equal(Shards, parts.Length);
        Assert.Equal(200, (await _node.Http.GetReplyAsync($"/v1/operations/{parts[3]}")).Status);
        foreach (
            string invalidId in new[]
            {
                $"{parts[1]}~{parts[0]}",
                $"{parts[1]}~{parts[1]}",
                $"{id}~{parts[0]}",
                $"{id}~",
                $"~{id}",
            }
        )
            Assert.Equal("operation_not_found", (await _node.Http.GetReplyAsync($"/v1/operations/{invalidId}")).Code);
    }

    /// <summary>Users cannot choose the shard of a queue, so its dead letter queue may be in any shard.</summary>
    [Fact]
    public async Task ADeadJobMovesToADeadLetterQueueInAnotherShard()
    {
        (string queue, string letters) = (QueueOf(1), QueueOf(2, "dead"));
        byte[] settings = Encoding.UTF8.GetBytes($$"""{"deadLetterQueue":"{{letters}}"}""");
        await _node.Http.SendAsync(HttpMethod.Put, $"/v1/queues/{queue}", settings, "application/json");
        string token = await TokenAsync(queue);
        await _node.Http.PostAsync("/v1/leases/nack", $$"""{"nacks":[{"token":"{{token}}","error":"boom","dead":true}]}""");
        JsonNode letter = (await _node.Http.PostAsync("/v1/leases", $$"""{"queues":["{{letters}}"],"waitMs":60000}""")).Json[
            "jobs"
        ]![0]!;
        Assert.Equal(
            ("boom", "nacked", queue),
            (
                letter["error"]!.GetValue<string>(),
                letter["reason"]!.GetValue<string>(),
                letter["origin"]!["queue"]!.GetValue<string>()
            )
        );

        JsonNode old;
        do old = (await _node.Http.GetReplyAsync($"/v1/jobs/{letter["origin"]!["id"]}")).Json;
        while (old["state"]!.GetValue<string>() == "dead");
        Assert.Equal(
            ("cancelled", letter["id"]!.GetValue<string>()),
            (old["state"]!.GetValue<string>(), old["movedTo"]!["id"]!.GetValue<string>())
        );
    }

    [Fact]
    public async Task AScheduleMovesWithItsQueueWithoutBeingDuplicated()
    {
        foreach (int shard in new[] { 3, 1, 1, 0 })
        {
            string queue = QueueOf(shard);
            byte[] body = Encoding.UTF8.GetBytes($$"""{"cron":"@yearly","queue":"{{queue}}"}""");
            Reply put = await _node.Http.SendAsync(HttpMethod.Put, "/v1/schedules/s", body, "application/json");
            Assert.Equal(shard == 3 ? 201 : 200, put.Status);
            JsonArray all = (await _node.Http.GetReplyAsync("/v1/schedules")).Json["schedules"]!.AsArray();
            Assert.Equal([queue], all.Select(schedule => schedule!["queue"]!.GetValue<string>()));
            Reply run = await _node.Http.PostAsync("/v1/schedules/s/run", "{}");
            Assert.Equal(queue, run.Json["queue"]!.GetValue<string>());
        }

        Assert.Equal(204, (await _node.Http.SendAsync(HttpMethod.Delete, "/v1/schedules/s", null, null)).Status);
        Assert.Empty((await _node.Http.GetReplyAsync("/v1/schedules")).Json["schedules"]!.AsArray());
    }

    [Fact]
    public async Task ConcurrentPutsToDifferentShardsLeaveExactlyOneSchedule()
    {
        string[] names = [.. Enumerable.Range(0, 8).Select(i => $"s{i}")];
        foreach (string name in names)
        {
            Reply[] puts = await Task.WhenAll(Enumerable.Range(0, 2 * Shards).Select(i => PutScheduleAsync(name, i % Shards)));
            Assert.All(puts, put => Assert.True(put.Status is 200 or 201, put.Text));
        }

        JsonArray all = (await _node.Http.GetReplyAsync("/v1/schedules")).Json["schedules"]!.AsArray();
        Assert.Equal(names, all.Select(schedule => schedule!["name"]!.GetValue<string>()));
    }

    [Fact]
    public async Task APausedScheduleStaysPausedWhenItMovesToAnotherShard()
    {
        await PutScheduleAsync("s", 0);
        await _node.Http.PostAsync("/v1/schedules/s/pause", "{}");
        Reply moved = await PutScheduleAsync("s", 1);

        Assert.Equal((200, true), (moved.Status, moved.Json["paused"]!.GetValue<bool>()));
        Assert.True((await _node.Http.GetReplyAsync("/v1/schedules/s")).Json["paused"]!.GetValue<bool>());
    }

    private Task<Reply> PutScheduleAsync(string name, int shard) =>
        _node.Http.SendAsync(
            HttpMethod.Put,
            $"/v1/schedules/{name}",
            Encoding.UTF8.GetBytes($$"""{"cron":"@yearly","queue":"{{QueueOf(shard)}}"}"""),
            "application/json"
        );

    private static string QueueOf(int shard, string prefix = "q")
    {
        for (int i = 0; ; i++)
        {
            string name = string.Create(CultureInfo.InvariantCulture, $"{prefix}-{i}");
            if (QueueName.ShardOf(Encoding.UTF8.GetBytes(name), Shards).Value == shard)
                return name;
        }
    }

    private async Task<string> TokenAsync(string queue)
    {
        await _node.Http.PostAsync($"/v1/queues/{queue}/jobs", "{}");
        JsonNode leased = (await _node.Http.PostAsync("/v1/leases", $"{{\"queues\":[\"{queue}\"]}}")).Json;
        return leased["jobs"]![0]!["lease"]!["token"]!.GetValue<string>();
    }
}
