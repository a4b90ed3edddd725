using System.Globalization;
using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests changing a job with <c>PATCH /v1/jobs/{id}</c>.</summary>
public sealed class JobChangesTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public async Task OmittedFieldsAreUnchanged()
    {
        string id = await EnqueueAsync(
            "stays",
            """{"payload":{"a": 1.0},"priority":3,"tags":["x","y"],"delayMs":3600000,"type":"mail"}"""
        );
        JsonObject before = await JobAsync(id);
        Reply changed = await PatchAsync(id, """{"priority":5}""");
        Assert.Equal(200, changed.Status);
        Assert.Matches("^0:[0-9]+$", changed.Header("RaftQueue-Index")!);
        before["priority"] = 5;
        before["version"] = Number(before, "version") + 1;
        Assert.Equal(before.ToJsonString(), changed.Json.ToJsonString());
        Assert.Equal(before.ToJsonString(), (await JobAsync(id)).ToJsonString());
    }

    [Fact]
    public async Task PriorityTimePayloadAndTagsAreChanged()
    {
        string id = await EnqueueAsync("all", """{"payload":1,"tags":["x"]}""");
        Reply changed = await PatchAsync(
            id,
            """{"priority":9,"runAt":"2999-01-01T01:00:00+01:00","payload":{ "b":1.0 },"tags":[]}"""
        );
        Assert.Equal((200, "scheduled", 9), (changed.Status, Text(changed.Json, "state"), Number(changed.Json, "priority")));
        Assert.Equal("2999-01-01T00:00:00.000Z", Text(changed.Json, "runAt"));
        Assert.Contains("\"payload\":{ \"b\":1.0 },", changed.Text, StringComparison.Ordinal);
        Assert.Empty(changed.Json["tags"]!.AsArray());
        changed = await PatchAsync(id, """{"delayMs":0,"payloadBase64":"AP+A","contentType":"image/png"}""");
        Assert.Equal(
            ("ready", "AP+A", "image/png"),
            (Text(changed.Json, "state"), Text(changed.Json, "payloadBase64"), Text(changed.Json, "contentType"))
        );
        Assert.Equal(9, Number(changed.Json, "priority"));
    }

    [Fact]
    public async Task NullResetsAFieldToItsDefault()
    {
        await node.Http.SendAsync(
            HttpMethod.Put,
            "/v1/queues/nulls",
            """{"defaults":{"priority":4,"tags":["d"]}}"""u8.ToArray(),
            "application/json"
        );
        string id = await EnqueueAsync("nulls", """{"payload":1,"priority":7,"tags":["x"],"delayMs":3600000}""");
        Reply changed = await PatchAsync(
            id,
            """{"payload":null,"priority":null,"tags":null,"runAt":null}""",
            "application/merge-patch+json"
        );
        Assert.Equal(
            ("ready", 4, "d"),
            (Text(changed.Json, "state"), Number(changed.Json, "priority"), changed.Json["tags"]![0]!.GetValue<string>())
        );
        Assert.Null(changed.Json["payload"]);
    }

    [Fact]
    public async Task APatchHonorsIfMatch()
    {
        string id = await EnqueueAsync("version", "{}");
        long version = Number(await JobAsync(id), "version");
        Reply other = await PatchAsync(id, """{"priority":1}""", version: version + 1);
        Assert.Equal((412, "version_mismatch"), (other.Status, other.Code));
        Reply same = await PatchAsync(id, """{"priority":1}""", version: version);
        Assert.Equal((200, version + 1), (same.Status, Number(same.Json, "version")));
    }

    [Fact]
    public async Task ChangingALeasedJobIsRejectedWithAHint()
    {
        string id = await EnqueueAsync("leased", "{}");
        await node.Http.PostAsync("/v1/leases", """{"queues":["leased"]}""");
        foreach (string body in new[] { """{"priority":1}""", """{"delayMs":1}""" })
        {
            Reply rejected = await PatchAsync(id, body);
            Assert.Equal((409, "wrong_state"), (rejected.Status, rejected.Code));
            Assert.Contains("when its lease has ended", Text(rejected.Json, "detail"), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("""{"maxAttempts":3,"priority":1}""", "/maxAttempts")]
    [InlineData("""{"state":"ready","queue":"b"}""", "/state", "/queue")]
    [InlineData("""{"unique":{"key":"k"}}""", "/unique")]
    [InlineData("""{"priority":10}""", "/priority")]
    [InlineData("""{"priority":1,"priority":2}""", "/priority")]
    [InlineData("""{"delayMs":1,"runAt":"2030-01-01T00:00:00Z"}""", "/runAt")]
    [InlineData("""{"payload":1,"payloadBase64":"AA=="}""", "/payload")]
    [InlineData("""{"contentType":"image/png"}""", "/contentType")]
    [InlineData("{}", "")]
    [InlineData("[]", "")]
    public async Task AnInvalidChangeIsRejectedWithAPointerToTheField(string body, params string[] pointers)
    {
        string id = await EnqueueAsync("wrong", "{}");
        Reply rejected = await PatchAsync(id, body);
        Assert.Equal((400, "invalid_request"), (rejected.Status, rejected.Code));
        Assert.Equal(pointers, rejected.Pointers);
        Assert.Equal(1, Number(await JobAsync(id), "version"));
    }

    [Fact]
    public async Task ADeadJobIsCorrectedAndRetried()
    {
        string id = await EnqueueAsync("edited", """{"payload":"bad"}""");
        Reply leased = await node.Http.PostAsync("/v1/leases", """{"queues":["edited"]}""");
        string token = Text(leased.Json["jobs"]![0]!["lease"]!, "token");
        await node.Http.PostAsync("/v1/leases/nack", $$"""{"nacks":[{"token":"{{token}}","dead":true}]}""");
        Reply timed = await PatchAsync(id, """{"payload":"good","delayMs":0}""");
        Assert.Equal((409, "wrong_state"), (timed.Status, timed.Code));
        Assert.Contains("/retry", Text(timed.Json, "detail"), StringComparison.Ordinal);
        Reply corrected = await PatchAsync(id, """{"payload":"good","priority":2,"tags":["edited"]}""");
        Assert.Equal((200, "dead", "good"), (corrected.Status, Text(corrected.Json, "state"), Text(corrected.Json, "payload")));
        await node.Http.PostAsync($"/v1/jobs/{id}/retry", "{}");
        leased = await node.Http.PostAsync("/v1/leases", """{"queues":["edited"]}""");
        Assert.Equal((id, "good"), (Text(leased.Json["jobs"]![0]!, "id"), Text(leased.Json["jobs"]![0]!, "payload")));
    }

    [Fact]
    public async Task ARepeatedKeyedPatchIsAppliedOnce()
    {
        string id = await EnqueueAsync("keyed", "{}");
        Reply first = await PatchAsync(id, """{"delayMs":60000}""", key: "once");
        Reply again = await PatchAsync(id, """{"delayMs":60000}""", key: "once");
        Assert.Equal((first.Text, "true"), (again.Text, again.Header("Idempotency-Replayed")));
        Assert.Equal(Number(first.Json, "version"), Number(await JobAsync(id), "version"));
    }

    [Fact]
    public async Task AnUnknownOrMalformedIdIsNotFound()
    {
        foreach (string id in new[] { "nonsense", "00000000000000000000000000" })
        {
            Reply reply = await PatchAsync(id, """{"priority":1}""");
            Assert.Equal((404, "job_not_found"), (reply.Status, reply.Code));
        }
    }

    private async Task<string> EnqueueAsync(string queue, string job) =>
        Text((await node.Http.PostAsync($"/v1/queues/{queue}/jobs", job)).Json, "id");

    private async Task<JsonObject> JobAsync(string id) => (await node.Http.GetReplyAsync($"/v1/jobs/{id}")).Json.AsObject();

    private Task<Reply> PatchAsync(
        string id,
        string body,
        string type = "application/json",
        long? version = null,
        string? key = null
    )
    {
        var headers = new List<(string, string)>();
        if (version is { } number)
            headers.Add(("If-Match", number.ToString(CultureInfo.InvariantCulture)));
        if (key is not null)
            headers.Add(("Idempotency-Key", key));
        return node.Http.SendAsync(HttpMethod.Patch, $"/v1/jobs/{id}", Encoding.UTF8.GetBytes(body), type, [.. headers]);
    }

    private static string Text(JsonNode node, string name) => node[name]!.GetValue<string>();

    private static long Number(JsonNode node, string name) => node[name]!.GetValue<long>();
}
