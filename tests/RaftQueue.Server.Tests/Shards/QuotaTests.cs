using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Access;

namespace RaftQueue.Server.Tests.Shards;

/// <summary>Tests quotas over all protocols, on queues in four shards. Each test is a team of its own.</summary>
public sealed class QuotaTests(QuotaTests.FourShards cluster) : IClassFixture<QuotaTests.FourShards>
{
    private const int Shards = 4;
    private const string Exceeded = "quota_exceeded";

    private static readonly string Large = $$"""{"payload":"{{new string('x', 10_000)}}"}""";

    private ApiClient Admin => cluster.Admin;

    [Fact]
    public async Task QuotasAreSetReadListedAndDeleted()
    {
        await Admin.OkAsync("POST /v1/queues/crud.a/jobs", """{"payload":1}""");
        Reply created = await Admin.SendAsync("PUT /v1/quotas/crud.*", """{"maxQueues":5,"maxBytes":900}""");
        const string Expected = """{"pattern":"crud.*","maxQueues":5,"maxBytes":900,"used":{"queues":1,"bytes":129}}""";
        Assert.Equal((201, Expected), (created.Status, created.Text));
        Assert.Equal(Expected, (await Admin.SendAsync("GET /v1/quotas/crud.%2A")).Text);
        Reply changed = await Admin.SendAsync("PUT /v1/quotas/crud.*", """{"maxQueues":6}""");
        Assert.Equal((200, null), (changed.Status, changed.Json["maxBytes"]));
        string metrics = (await Admin.SendAsync("GET /metrics")).Text;
        Assert.Contains("""raftqueue_quota_limit{quota="crud.*",resource="queues"} 6""", metrics, StringComparison.Ordinal);
        Assert.Contains("""raftqueue_quota_used{quota="crud.*",resource="bytes"} 129""", metrics, StringComparison.Ordinal);

        await Admin.OkAsync("PUT /v1/quotas/crud.a", """{"maxQueues":1}""");
        IEnumerable<string> listed = (await Admin.ListAsync("/v1/quotas", "quotas", pageSize: 1)).Select(row =>
            $"{row["pattern"]}"
        );
        Assert.Equal(["crud.*", "crud.a"], listed.Where(pattern => pattern.StartsWith("crud", StringComparison.Ordinal)));
        Assert.Equal(204, (await Admin.SendAsync("DELETE /v1/quotas/crud.*")).Status);
        Assert.Equal("not_found", await Admin.OutcomeAsync("DELETE /v1/quotas/crud.*"));
        Assert.DoesNotContain("crud.*", (await Admin.SendAsync("GET /metrics")).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a*b", """{"maxQueues":1}""")]
    [InlineData("bad", "{}")]
    [InlineData("bad", """{"maxBytes":-1}""")]
    [InlineData("bad", """{"maxJobs":1}""")]
    public async Task AnInvalidQuotaIsRejected(string pattern, string body) =>
        Assert.Equal("invalid_request", await Admin.OutcomeAsync($"PUT /v1/quotas/{pattern}", body));

    [Fact]
    public async Task ATokenSeesOnlyTheQuotasThatCanApplyToItsQueues()
    {
        foreach (string pattern in new[] { "see*", "see.a.*", "see.a.x", "see.b.*", "see.a" })
            await Admin.OkAsync($"PUT /v1/quotas/{pattern}", """{"maxQueues":9}""");
        ApiClient team = await Admin.CreateTokenAsync("seeing", "read", "see.a.*");
        Assert.Equal(
            ["see*", "see.a.*", "see.a.x"],
            (await team.ListAsync("/v1/quotas", "quotas")).Select(row => $"{row["pattern"]}")
        );
        Assert.Equal("forbidden", await team.OutcomeAsync("GET /v1/quotas/see.b.*"));
        string metrics = (await team.SendAsync("GET /metrics")).Text;
        Assert.Contains("see.a.x", metrics, StringComparison.Ordinal);
        Assert.DoesNotContain("see.b", metrics, StringComparison.Ordinal);
    }

    [Fact]
    public async Task NothingCreatesAQueueBeyondTheQuotaInAnyShard()
    {
        await Admin.OkAsync("PUT /v1/quotas/many*", """{"maxQueues":2}""");
        (string first, string second) = (QueueIn(0, "many"), QueueIn(1, "many"));
        await Admin.OkAsync($"POST /v1/queues/{first}/jobs", "{}");
        string withTarget = $$"""{"deadLetterQueue":"{{QueueIn(2, "many")}}"}""";
        Assert.Equal(Exceeded, await Admin.OutcomeAsync($"PUT /v1/queues/{second}", withTarget));
        await Admin.OkAsync("PUT /v1/schedules/many", $$$"""{"everyMs":9000000,"queue":"{{{second}}}","job":{}}""");
        foreach (string queue in Enumerable.Range(0, Shards).Select(shard => QueueIn(shard, "many-more")))
        {
            (string Request, string? Body)[] attempts =
            [
                ($"POST /v1/queues/{queue}/jobs", "{}"),
                ($"PUT /v1/queues/{queue}", "{}"),
                ($"POST /v1/queues/{queue}/pause", null),
                ($"PATCH /v1/queues/{first}", $$"""{"deadLetterQueue":"{{queue}}"}"""),
                ("PUT /v1/schedules/many", $$$"""{"everyMs":9000000,"queue":"{{{queue}}}","job":{}}"""),
                ("POST /v1/jobs/bulk", $$"""{"filter":{"queue":"{{first}}"},"action":"move","to":"{{queue}}"}"""),
            ];
            foreach ((string request, string? body) in attempts)
                Assert.Equal((request, Exceeded), (request, await Admin.OutcomeAsync(request, body)));
            Assert.Equal(
                "OverLimit",
                ApiClient.SqsOutcomeOf(await Admin.SqsAsync("CreateQueue", $$"""{"QueueName":"{{queue}}"}"""))
            );
        }

        Assert.Equal(2, (long)(await UsedAsync("many*"))["queues"]!);
    }

    [Fact]
    public async Task BytesCountAcrossShardsAndProtocolsUntilEverythingIsDeleted()
    {
        await Admin.OkAsync("PUT /v1/quotas/big*", """{"maxBytes":35000}""");
        string[] queues = [.. Enumerable.Range(0, Shards).Select(shard => QueueIn(shard, "big"))];
        foreach (string queue in queues[..3])
            await Admin.OkAsync($"POST /v1/queues/{queue}/jobs", Large, ("Idempotency-Key", "k"));
        Reply rejected = await Admin.SendAsync($"POST /v1/queues/{queues[3]}/jobs", Large);
        Assert.Equal((429, Exceeded, "1"), (rejected.Status, rejected.Code, rejected.Header("Retry-After")));
        await Admin.OkAsync($"POST /v1/queues/{queues[0]}/jobs", Large, ("Idempotency-Key", "k"));

        string text = new('x', 10_000);
        Reply sqs = await Admin.SqsAsync("SendMessage", $$"""{"QueueUrl":"{{queues[2]}}","MessageBody":"{{text}}"}""");
        Assert.Equal("RequestThrottled", ApiClient.SqsOutcomeOf(sqs));
        Assert.Contains("history", sqs.Text, StringComparison.Ordinal);
        using var faktory = await Admin.ConnectAsync();
        string push = $$"""PUSH {"jid":"too-large","jobtype":"t","args":["{{text}}"],"queue":"{{queues[3]}}"}""";
        Assert.Matches("quota.*history", $"{await faktory.RequestAsync(push)}");

        foreach (string queue in queues[..3])
            await Admin.OkAsync($"DELETE /v1/queues/{queue}?force=true");
        Assert.Equal("""{"queues":0,"bytes":0}""", (await UsedAsync("big*")).ToJsonString());
        await Admin.OkAsync($"POST /v1/queues/{queues[3]}/jobs", Large);
    }

    [Fact]
    public async Task AnSqsRequestBeyondAQuotaIsNotAuditedAsDenied()
    {
        await Admin.OkAsync("PUT /v1/quotas/closed*", """{"maxQueues":0}""");
        ApiClient creator = await Admin.CreateTokenAsync("closed-creator", "operate", "closed*");
        Reply reply = await creator.SqsAsync("CreateQueue", """{"QueueName":"closed"}""");
        Assert.Equal("OverLimit", ApiClient.SqsOutcomeOf(reply));
        Assert.Equal("OverLimit", (string?)Assert.Single(await Admin.AuditOfAsync("closed-creator"))["outcome"]);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task AMoveStopsAtTheQuotaOfItsTarget(int shard)
    {
        (string source, string target) = (QueueIn(0, $"origin{shard}"), QueueIn(shard, $"moved{shard}"));
        await Admin.OkAsync($"PUT /v1/quotas/{target}", """{"maxBytes":55000}""");
        await Admin.OkAsync(
            $"POST /v1/queues/{source}/jobs",
            $$"""{"jobs":[{{string.Join(',', Enumerable.Repeat(Large, 50))}}]}"""
        );
        string move = $$"""{"filter":{"queue":"{{source}}"},"action":"move","to":"{{target}}"}""";
        string operation = $"GET /v1/operations/{(await Admin.OkAsync("POST /v1/jobs/bulk", move))["operation"]}";
        await Eventually.TrueAsync(async () => $"{(await Admin.OkAsync(operation))["state"]}" == "done");
        JsonNode done = await Admin.OkAsync(operation);
        Assert.Equal((5, 45), ((int)done["changed"]!, (int)done["skipped"]!));
    }

    [Fact]
    public async Task DuplicatesWithinABatchCountOnce()
    {
        await Admin.OkAsync("PUT /v1/quotas/once", """{"maxBytes":15000}""");
        string job = Large.Insert(1, """ "unique":{"key":"k"},""");
        await Admin.OkAsync("POST /v1/queues/once/jobs", $$"""{"jobs":[{{job}},{{job}},{{job}}]}""");
    }

    [Theory]
    [InlineData(0, """{"maxQueues":0}""")]
    [InlineData(1, """{"maxQueues":0}""")]
    public async Task AnAckWithFollowUpsIsRepeatedUntilTheQuotaHasRoom(int shard, string bounds)
    {
        (string source, string target) = (QueueIn(0, $"source{shard}"), QueueIn(shard, $"then{shard}"));
        await Admin.OkAsync($"PUT /v1/quotas/{target}", bounds);
        await Admin.OkAsync($"POST /v1/queues/{source}/jobs", """{"jobs":[{},{}]}""");
        JsonNode jobs = (await Admin.OkAsync("POST /v1/leases", $$"""{"queues":["{{source}}"],"maxJobs":2}"""))["jobs"]!;
        string acks = $$"""
            {"acks":[{"token":"{{jobs[0]!["lease"]!["token"]}}","then":[{"queue":"{{target}}"}]},{"token":"{{jobs[1]!["lease"]![
                "token"
            ]}}"}]}
            """;
        JsonNode results = (await Admin.OkAsync("POST /v1/leases/ack", acks, ("Idempotency-Key", source)))["results"]!;
        Assert.Equal(
            ("not_applied", 1000, Exceeded, "ok"),
            ($"{results[0]!["status"]}", (int)results[0]!["retryAfterMs"]!, $"{results[0]!["code"]}", $"{results[1]!["status"]}")
        );

        await Admin.OkAsync($"PUT /v1/quotas/{target}", """{"maxQueues":1}""");
        foreach (string key in new[] { source, $"{source}-again" })
        {
            results = (await Admin.OkAsync("POST /v1/leases/ack", acks, ("Idempotency-Key", key)))["results"]!;
            Assert.Equal(["ok", "ok"], results.AsArray().Select(result => $"{result!["status"]}"));
            await Eventually.TrueAsync(async () => (long)(await UsedAsync(target))["queues"]! == 1);
        }

        Assert.Single((await Admin.OkAsync($"GET /v1/jobs?queue={target}"))["jobs"]!.AsArray());
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task ARunIsPostponedUntilAnotherShardFreesTheQuota()
    {
        (string hog, string queue) = (QueueIn(0, "late"), QueueIn(1, "late"));
        await Admin.OkAsync($"POST /v1/queues/{hog}/jobs", Large);
        await Admin.OkAsync("PUT /v1/quotas/late*", """{"maxBytes":35000}""");
        await Admin.OkAsync(
            "PUT /v1/schedules/late",
            $$"""{"everyMs":1000,"missed":"all","queue":"{{queue}}","job":{{Large}}}"""
        );
        await Eventually.TrueAsync(async () => (await Admin.OkAsync("GET /v1/schedules/late"))["lastError"] is not null);
        JsonNode schedule = await Admin.OkAsync("GET /v1/schedules/late");
        Assert.Equal(Exceeded, $"{schedule["lastError"]!["code"]}");

        await Admin.OkAsync($"POST /v1/queues/{hog}/purge");
        JsonNode leased = await Admin.OkAsync("POST /v1/leases", $$"""{"queues":["{{queue}}"],"waitMs":50000}""");
        Assert.Equal($"{schedule["nextRuns"]![0]}", $"{leased["jobs"]![0]!["scheduledFor"]}");
    }

    private static string QueueIn(int shard, string prefix) => VirtualNode.QueueIn(shard, Shards, prefix);

    private async Task<JsonNode> UsedAsync(string pattern) => (await Admin.OkAsync($"GET /v1/quotas/{pattern}"))["used"]!;

    public sealed class FourShards : SecuredCluster
    {
        public FourShards() => Settings["Shards"] = $"{QuotaTests.Shards}";
    }
}
