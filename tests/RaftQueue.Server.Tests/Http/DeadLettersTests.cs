using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>
/// Tests the queue setting <c>deadLetterQueue</c>, which names the queue that dead jobs move to, and the <c>origin</c> and
/// <c>movedTo</c> fields of a moved job.
/// </summary>
public sealed class DeadLettersTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public async Task TheJobIsInTheDeadLetterQueueWhenTheNackReturns()
    {
        Assert.Contains(
            "\"deadLetterQueue\":\"mail-dead\"",
            (await PatchAsync("mail", """{"deadLetterQueue":"mail-dead"}""")).Text,
            StringComparison.Ordinal
        );
        string id = (await node.Http.PostAsync("/v1/queues/mail/jobs", """{"payload":{"to":"bob"},"tags":["red"]}""")).Json[
            "id"
        ]!.GetValue<string>();
        JsonNode leased = (await node.Http.PostAsync("/v1/leases", """{"queues":["mail"]}""")).Json["jobs"]![0]!;
        string token = leased["lease"]!["token"]!.GetValue<string>();
        await node.Http.PostAsync(
            "/v1/leases/nack",
            $$"""{"nacks":[{"token":"{{token}}","error":"no such address","dead":true}]}"""
        );

        JsonNode letter = Assert.Single((await node.Http.GetReplyAsync("/v1/jobs?queue=mail-dead")).Json["jobs"]!.AsArray())!;
        Assert.Equal(
            ("ready", "nacked", "no such address", 0),
            (Text(letter, "state"), Text(letter, "reason"), Text(letter, "error"), letter["attempt"]!.GetValue<int>())
        );
        Assert.Equal("""{"to":"bob"}""", letter["payload"]!.ToJsonString());
        Assert.Equal($$"""{"id":"{{id}}","queue":"mail"}""", letter["origin"]!.ToJsonString());
        JsonNode old = (await node.Http.GetReplyAsync($"/v1/jobs/{id}")).Json;
        Assert.Equal("cancelled", Text(old, "state"));
        Assert.Equal($$"""{"id":"{{Text(letter, "id")}}","queue":"mail-dead"}""", old["movedTo"]!.ToJsonString());
        Assert.Equal(1, (await node.Http.GetReplyAsync("/v1/queues/mail")).Json["failedTotal"]!.GetValue<int>());

        Reply retried = await node.Http.PostAsync($"/v1/jobs/{id}/retry", "{}");
        Assert.Equal((409, "wrong_state"), (retried.Status, retried.Code));
        Assert.Contains("movedTo", retried.Json["detail"]!.GetValue<string>(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task AQueueIsNotItsOwnDeadLetterQueue()
    {
        Reply reply = await PatchAsync("own", """{"deadLetterQueue":"own"}""");
        Assert.Equal((400, "invalid_request"), (reply.Status, reply.Code));
        Assert.Equal(["/deadLetterQueue"], reply.Pointers);
    }

    private Task<Reply> PatchAsync(string queue, string settings) =>
        node.Http.SendAsync(HttpMethod.Patch, $"/v1/queues/{queue}", Encoding.UTF8.GetBytes(settings), "application/json");

    private static string Text(JsonNode job, string name) => job[name]!.GetValue<string>();
}
