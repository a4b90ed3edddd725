using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>
/// Tests the HTTP endpoints that purge a queue, redrive (requeue) its dead jobs, retry a job and change jobs in bulk.
/// </summary>
public sealed class OperationsTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public async Task APurgeDeletesAllJobsThatAreNotLeased()
    {
        string[] ids = await EnqueueAsync("purged", """{"jobs":[{"priority":1},{},{"delayMs":60000},{"unique":{"key":"k"}}]}""");
        Reply leased = await node.Http.PostAsync("/v1/leases", """{"queues":["purged"]}""");
        Reply accepted = await SendAsync("/v1/queues/purged/purge");
        Assert.Equal(202, accepted.Status);
        Assert.Equal(["operation"], accepted.Json.AsObject().Select(member => member.Key));
        Assert.Matches("^0:[0-9]+$", accepted.Header("RaftQueue-Index")!);
        Reply done = await WaitUntilDoneAsync(accepted);
        Assert.Equal("""{"state":"done","matched":3,"changed":3,"skipped":0}""", done.Text);
        Assert.Matches("^0:[0-9]+$", done.Header("RaftQueue-Index")!);

        Assert.Equal(ids[0], leased.Json["jobs"]![0]!["id"]!.GetValue<string>());
        Assert.Equal(200, (await node.Http.GetReplyAsync($"/v1/jobs/{ids[0]}")).Status);
        foreach (string id in ids[1..])
            Assert.Equal("job_not_found", (await node.Http.GetReplyAsync($"/v1/jobs/{id}")).Code);
        JsonNode counts = (await node.Http.GetReplyAsync("/v1/queues/purged")).Json["counts"]!;
        Assert.Equal((1, 1), (counts.AsObject().Sum(count => count.Value!.GetValue<int>()), counts["leased"]!.GetValue<int>()));
        Assert.Equal(201, (await node.Http.PostAsync("/v1/queues/purged/jobs", """{"unique":{"key":"k"}}""")).Status);
    }

    [Fact]
    public async Task AReadWaitingForAPurgedJobReturnsNotFound()
    {
        string id = (await EnqueueAsync("waited", """{"jobs":[{}]}""")).Single();
        Task<Reply> waiting = node.Http.GetReplyAsync($"/v1/jobs/{id}?waitMs=60000");
        await WaitUntilDoneAsync(await SendAsync("/v1/queues/waited/purge"));
        Assert.Equal("job_not_found", (await waiting).Code);
    }

    [Fact]
    public async Task ARedriveMakesDeadJobsReady()
    {
        string[] ids = await EnqueueAsync("redriven", """{"jobs":[{"unique":{"key":"k"}},{}]}""");
        await KillAsync("redriven");
        await EnqueueAsync("redriven", """{"jobs":[{"unique":{"key":"k"}}]}""");
        Reply done = await WaitUntilDoneAsync(await SendAsync("/v1/queues/redriven/redrive"));
        Assert.Equal("""{"state":"done","matched":2,"changed":1,"skipped":1,"skippedBy":{"uniqueConflict":1}}""", done.Text);
        Assert.Equal("dead", (await node.Http.GetReplyAsync($"/v1/jobs/{ids[0]}")).Json["state"]!.GetValue<string>());
        JsonObject job = (await node.Http.GetReplyAsync($"/v1/jobs/{ids[1]}")).Json.AsObject();
        Assert.Equal(("ready", 0), (job["state"]!.GetValue<string>(), job["attempt"]!.GetValue<int>()));
        Assert.False(job.ContainsKey("finishedAt") || job.ContainsKey("reason"));
    }

    [Fact]
    public async Task ARetryMakesOneFinishedJobReady()
    {
        string[] ids = await EnqueueAsync("retried", """{"jobs":[{"unique":{"key":"k"}},{}]}""");
        Assert.Equal((409, "wrong_state"), StatusOf(await SendAsync($"/v1/jobs/{ids[0]}/retry")));
        await KillAsync("retried");
        Reply retried = await SendAsync($"/v1/jobs/{ids[1]}/retry", key: "again");
        Assert.Equal(
            (200, "ready", 0),
            (retried.Status, retried.Json["state"]!.GetValue<string>(), retried.Json["attempt"]!.GetValue<int>())
        );
        Reply repeated = await SendAsync($"/v1/jobs/{ids[1]}/retry", key: "again");
        Assert.Equal((retried.Text, "true"), (repeated.Text, repeated.Header("Idempotency-Replayed")));
        await EnqueueAsync("retried", """{"jobs":[{"unique":{"key":"k"}}]}""");
        Assert.Equal((409, "unique_conflict"), StatusOf(await SendAsync($"/v1/jobs/{ids[0]}/retry")));
        Assert.Equal((404, "job_not_found"), StatusOf(await SendAsync("/v1/jobs/nothing/retry")));
    }

    [Fact]
    public async Task MovedJobsContinueInTheTargetQueue()
    {
        string[] ids = await EnqueueAsync("moved-from", """{"jobs":[{"payload":1,"tags":["a"]},{"delayMs":60000}]}""");
        Assert.Equal(
            """{"state":"done","matched":2,"changed":2,"skipped":0}""",
            (
                await WaitUntilDoneAsync(await BulkAsync("""{"filter":{"queue":"moved-from"},"action":"move","to":"moved-to"}"""))
            ).Text
        );
        Assert.Equal(["cancelled", "cancelled"], await StatesAsync(ids));
        JsonNode there = (await node.Http.PostAsync("/v1/leases", """{"queues":["moved-to"]}""")).Json["jobs"]![0]!;
        Assert.Equal(
            ("1", "[\"a\"]", ids[0]),
            (there["payload"]!.ToJsonString(), there["tags"]!.ToJsonString(), there["origin"]!["id"]!.GetValue<string>())
        );
        JsonNode movedTo = (await node.Http.GetReplyAsync($"/v1/jobs/{ids[0]}")).Json["movedTo"]!;
        Assert.Equal(
            (there["id"]!.GetValue<string>(), "moved-to"),
            (movedTo["id"]!.GetValue<string>(), movedTo["queue"]!.GetValue<string>())
        );
        Assert.Equal(400, (await BulkAsync("""{"filter":{"queue":"moved-from"},"action":"move"}""")).Status);
    }

    [Fact]
    public async Task ABulkChangeAffectsOnlyMatchingJobs()
    {
        string[] ids = await EnqueueAsync(
            "bulk",
            """{"jobs":[{"priority":1},{"tags":["a","b"]},{"tags":["a"]},{"type":"t","tags":["b","a"]}]}"""
        );
        await node.Http.PostAsync("/v1/leases", """{"queues":["bulk"]}""");
        Reply accepted = await BulkAsync(
            """{"filter":{"queue":"bulk","tag":["a","b"],"state":["ready","leased"]},"action":"cancel"}"""
        );
        Assert.Equal(202, accepted.Status);
        Assert.Matches("^0:[0-9]+$", accepted.Header("RaftQueue-Index")!);
        Assert.Equal("""{"state":"done","matched":2,"changed":2,"skipped":0}""", (await WaitUntilDoneAsync(accepted)).Text);
        Assert.Equal(["leased", "cancelled", "ready", "cancelled"], await StatesAsync(ids));
        await WaitUntilDoneAsync(
            await BulkAsync("""{"filter":{"queue":"bulk","type":"t","state":"cancelled"},"action":"retry"}""")
        );
        await WaitUntilDoneAsync(await BulkAsync("""{"filter":{"queue":"bulk"},"action":"delete"}"""));
        Assert.Equal(["leased", "gone", "ready", "ready"], await StatesAsync(ids));
        await WaitUntilDoneAsync(await BulkAsync("""{"filter":{"queue":"bulk"},"action":"cancel"}"""));
        Assert.Equal(["leased", "gone", "cancelled", "cancelled"], await StatesAsync(ids));
        Assert.True((await node.Http.GetReplyAsync($"/v1/jobs/{ids[0]}")).Json["cancelRequested"]!.GetValue<bool>());
    }

    [Fact]
    public async Task ABulkChangeIsDoneOnceUnderOneKey()
    {
        const string Body = """{"filter":{"queue":"bulk-keyed"},"action":"cancel"}""";
        await EnqueueAsync("bulk-keyed", """{"jobs":[{}]}""");
        Reply first = await BulkAsync(Body, key: "b");
        await EnqueueAsync("bulk-keyed", """{"jobs":[{}]}""");
        Reply second = await BulkAsync(Body, key: "b");
        Assert.Equal((202, first.Text, "true"), (second.Status, second.Text, second.Header("Idempotency-Replayed")));
        Assert.Equal(first.Header("RaftQueue-Index"), second.Header("RaftQueue-Index"));
        Assert.Equal(
            (409, "idempotency_conflict"),
            StatusOf(await BulkAsync(Body.Replace("cancel", "delete", StringComparison.Ordinal), key: "b"))
        );
    }

    [Fact]
    public async Task AnInvalidBulkChangeIsRejectedWithItsReason()
    {
        Assert.Equal((404, "queue_not_found"), StatusOf(await BulkAsync("""{"filter":{"queue":"absent"},"action":"cancel"}""")));
        Assert.Equal((400, "invalid_request"), StatusOf(await BulkAsync("""{"filter":{},"action":"cancel"}""")));
        Assert.Equal(415, (await node.Http.SendAsync(HttpMethod.Post, "/v1/jobs/bulk", [0x80], "application/msgpack")).Status);
    }

    [Theory]
    [InlineData("purge")]
    [InlineData("redrive")]
    public async Task AnIdempotencyKeyReplaysTheFirstOperation(string verb)
    {
        await EnqueueAsync($"keyed-{verb}", """{"jobs":[{}]}""");
        Reply first = await SendAsync($"/v1/queues/keyed-{verb}/{verb}", key: "k");
        await EnqueueAsync($"keyed-{verb}", """{"jobs":[{}]}""");
        Reply second = await SendAsync($"/v1/queues/keyed-{verb}/{verb}", key: "k");
        Assert.Equal((202, first.Text, "true"), (second.Status, second.Text, second.Header("Idempotency-Replayed")));
        Assert.Equal(first.Header("RaftQueue-Index"), second.Header("RaftQueue-Index"));
        Assert.Equal(
            verb == "purge" ? 1 : 2,
            (await node.Http.GetReplyAsync($"/v1/queues/keyed-{verb}")).Json["counts"]!["ready"]!.GetValue<int>()
        );
    }

    [Fact]
    public async Task UnknownTargetsAreNotFoundAndUnknownFieldsAreRejected()
    {
        Reply unknown = await SendAsync("/v1/queues/absent/purge");
        Assert.Equal((404, "queue_not_found"), StatusOf(unknown));
        Assert.NotNull(unknown.Header("RaftQueue-Index"));
        Assert.Equal((404, "queue_not_found"), StatusOf(await SendAsync("/v1/queues/absent/redrive")));
        Assert.Equal((404, "operation_not_found"), StatusOf(await node.Http.GetReplyAsync("/v1/operations/nothing")));
        Assert.Equal(
            (404, "operation_not_found"),
            StatusOf(await node.Http.GetReplyAsync("/v1/operations/00000000000000000000000001"))
        );
        await EnqueueAsync("fields", """{"jobs":[{}]}""");
        Reply rejected = await node.Http.PostAsync("/v1/queues/fields/purge", """{"state":"dead"}""");
        Assert.Equal((400, "invalid_request"), StatusOf(rejected));
        Assert.Equal(["/state"], rejected.Pointers);
        Assert.Equal(202, (await node.Http.PostAsync("/v1/queues/fields/redrive", "{}")).Status);
        Assert.Equal(202, (await node.Http.PostAsync("/v1/queues/fields/purge", "")).Status);
    }

    private static (int, string?) StatusOf(Reply reply) => (reply.Status, reply.Code);

    private Task<Reply> SendAsync(string path, string? key = null) =>
        node.Http.SendAsync(HttpMethod.Post, path, null, null, key is null ? [] : [("Idempotency-Key", key)]);

    private Task<Reply> BulkAsync(string body, string? key = null) =>
        node.Http.PostAsync("/v1/jobs/bulk", body, key is null ? [] : [("Idempotency-Key", key)]);

    private async Task<string[]> StatesAsync(string[] ids)
    {
        var states = new string[ids.Length];
        for (int i = 0; i < ids.Length; i++)
        {
            Reply reply = await node.Http.GetReplyAsync($"/v1/jobs/{ids[i]}");
            states[i] = reply.Status == 404 ? "gone" : reply.Json["state"]!.GetValue<string>();
        }

        return states;
    }

    private async Task<string[]> EnqueueAsync(string queue, string jobs)
    {
        Reply reply = await node.Http.PostAsync($"/v1/queues/{queue}/jobs", jobs);
        Assert.True(reply.Status == 201, reply.Text);
        return [.. reply.Json["jobs"]!.AsArray().Select(job => job!["id"]!.GetValue<string>())];
    }

    /// <summary>Leases all ready jobs of a queue and nacks them as dead.</summary>
    private async Task KillAsync(string queue)
    {
        Reply leased = await node.Http.PostAsync("/v1/leases", $"{{\"queues\":[\"{queue}\"],\"maxJobs\":100}}");
        IEnumerable<string> nacks = leased.Json["jobs"]!
            .AsArray()
            .Select(job => $"{{\"token\":\"{job!["lease"]!["token"]}\",\"dead\":true}}");
        Assert.Equal(200, (await node.Http.PostAsync("/v1/leases/nack", $"{{\"nacks\":[{string.Join(',', nacks)}]}}")).Status);
    }

    private async Task<Reply> WaitUntilDoneAsync(Reply accepted)
    {
        while (true)
        {
            Reply reply = await node.Http.GetReplyAsync($"/v1/operations/{accepted.Json["operation"]}");
            Assert.True(reply.Status == 200, reply.Text);
            if (reply.Json["state"]!.GetValue<string>() == "done")
                return reply;
        }
    }
}
