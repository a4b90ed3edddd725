using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests enqueuing a job directly in the dead state, which is used to import dead jobs from another system.</summary>
public sealed class ImportedDeadJobTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public async Task AnImportedDeadJobKeepsItsErrorAndCanBeRetried()
    {
        Reply batch = await node.Http.PostAsync(
            "/v1/queues/old/jobs",
            """{"jobs":[{"payload":1,"state":"dead","error":"no such host"},{"payload":2}]}"""
        );
        Assert.Equal(["dead", "ready"], batch.Json["jobs"]!.AsArray().Select(job => job!["state"]!.GetValue<string>()));
        string id = batch.Json["jobs"]![0]!["id"]!.GetValue<string>();
        JsonNode job = (await node.Http.GetReplyAsync($"/v1/jobs/{id}")).Json;
        Assert.Equal(("no such host", 0), (job["error"]!.GetValue<string>(), job["attempt"]!.GetValue<int>()));
        Reply retried = await node.Http.PostAsync($"/v1/jobs/{id}/retry", "{}");
        Assert.Equal("ready", retried.Json["state"]!.GetValue<string>());
    }

    [Theory]
    [InlineData("""{"state":"succeeded"}""", "/state")]
    [InlineData("""{"error":"no such host"}""", "/error")]
    [InlineData("""{"jobs":[{"ref":"a"},{"state":"dead","dependsOn":["#a"]}]}""", "/jobs/1/dependsOn")]
    public async Task InvalidCombinationsAreRejected(string body, string pointer)
    {
        Reply reply = await node.Http.PostAsync("/v1/queues/old/jobs", body);
        Assert.Equal((400, "invalid_request"), (reply.Status, reply.Code));
        Assert.Contains(pointer, reply.Pointers);
    }
}
