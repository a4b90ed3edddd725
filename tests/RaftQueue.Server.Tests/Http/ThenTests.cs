using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests follow-up jobs (<c>then</c>), which are enqueued when another job finishes.</summary>
public sealed class ThenTests(TestNode node) : IClassFixture<TestNode>
{
    [Theory]
    [InlineData("ack", "")]
    [InlineData("nack", "")]
    [InlineData("reschedule", ""","delayMs":60000,"payloadBase64":"/w==" """)]
    public async Task TheResponseContainsTheIdsOfFollowUpJobs(string verb, string fields)
    {
        string token = await TokenAsync("one");
        string next = $"next-{verb}";
        Reply reply = await FinishAsync(
            verb,
            $$"""{"token":"{{token}}"{{fields}},"then":[{"queue":"{{next}}","payload":{"a" : 1.0},"priority":3},{"queue":"{{next}}","payloadBase64":"AP8="}]}"""
        );
        JsonNode result = reply.Json["results"]![0]!;
        Assert.Equal("ok", result["status"]!.GetValue<string>());
        string[] ids = [.. result["then"]!.AsArray().Select(id => id!.GetValue<string>())];
        Assert.Contains("""{"a" : 1.0}""", (await node.Http.GetReplyAsync($"/v1/jobs/{ids[0]}")).Text, StringComparison.Ordinal);
        Assert.Equal("AP8=", (await node.Http.GetReplyAsync($"/v1/jobs/{ids[1]}")).Json["payloadBase64"]!.GetValue<string>());
    }

    /// <summary>
    /// Repeating an ack never enqueues its follow-up jobs again. With the same idempotency key, the repeat also gets the original
    /// response.
    /// </summary>
    [Fact]
    public async Task ARepeatEnqueuesNothing()
    {
        string ack = $$"""{"acks":[{"token":"{{await TokenAsync("repeat")}}","then":[{"queue":"repeated"}]}]}""";
        Reply first = await node.Http.PostAsync("/v1/leases/ack", ack, ("Idempotency-Key", "then"));
        Assert.Equal(first.Text, (await node.Http.PostAsync("/v1/leases/ack", ack, ("Idempotency-Key", "then"))).Text);
        Assert.Equal("""["token","status"]""", Keys(await node.Http.PostAsync("/v1/leases/ack", ack)));
        Assert.Equal(1, (await node.Http.GetReplyAsync("/v1/queues/repeated")).Json["enqueuedTotal"]!.GetValue<int>());
    }

    [Theory]
    [InlineData("""{"queue":"r","delayMs":-1}""", "invalid_request", "/then/1/delayMs")]
    [InlineData("""{"queue":"r","quue":1}""", "invalid_request", "/then/1/quue")]
    [InlineData("""{"payload":1}""", "invalid_request", "/then/1/queue")]
    [InlineData("""{"queue":"a b"}""", "invalid_request", "/then/1/queue")]
    [InlineData("""{"queue":"taken","unique":{"key":"k","onConflict":"reject"}}""", "unique_conflict", "/then/1/unique")]
    public async Task ARejectedFollowUpInvalidatesTheItemAndKeepsTheLease(string job, string code, string pointer)
    {
        await node.Http.PostAsync("/v1/queues/taken/jobs", """{"unique":{"key":"k"}}""");
        string token = await TokenAsync("refused");
        Reply reply = await FinishAsync("ack", $$"""{"token":"{{token}}","then":[{"queue":"never"},{{job}}]}""");
        JsonNode result = reply.Json["results"]![0]!;
        Assert.Equal(("invalid", code), (result["status"]!.GetValue<string>(), result["code"]!.GetValue<string>()));
        Assert.StartsWith(pointer + ":", result["detail"]!.GetValue<string>(), StringComparison.Ordinal);
        Assert.Equal(404, (await node.Http.GetReplyAsync("/v1/queues/never")).Status);
        Assert.Equal(
            "ok",
            (await FinishAsync("ack", $$"""{"token":"{{token}}"}""")).Json["results"]![0]!["status"]!.GetValue<string>()
        );
    }

    private async Task<string> TokenAsync(string queue)
    {
        await node.Http.PostAsync($"/v1/queues/{queue}/jobs", "{}");
        return (await node.Http.PostAsync("/v1/leases", $$"""{"queues":["{{queue}}"]}""")).Json["jobs"]![0]!["lease"]![
            "token"
        ]!.GetValue<string>();
    }

    private Task<Reply> FinishAsync(string verb, string item) =>
        node.Http.PostAsync($"/v1/leases/{verb}", $$"""{"{{verb}}s":[{{item}}]}""");

    private static string Keys(Reply reply) =>
        new JsonArray([.. reply.Json["results"]![0]!.AsObject().Select(member => JsonValue.Create(member.Key))]).ToJsonString();
}
