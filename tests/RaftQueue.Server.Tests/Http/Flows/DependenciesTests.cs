using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

public sealed class DependenciesTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public async Task AJobStartsAfterItsDependenciesAndReceivesTheirResults()
    {
        string other = await EnqueueAsync("parts", "{}");
        Reply batch = await node.Http.PostAsync(
            "/v1/queues/whole/jobs",
            $$"""{"jobs":[{"ref":"a"},{"dependsOn":["#a","{{other}}"]}]}"""
        );
        string[] ids = [.. batch.Json["jobs"]!.AsArray().Select(job => job!["id"]!.GetValue<string>())];
        JsonNode waiting = await JobAsync(ids[1]);
        Assert.Equal(("blocked", "dependency"), (Text(waiting, "state"), Text(waiting, "reason")));
        Assert.Equal(
            $$"""[{"id":"{{ids[0]}}","state":"ready","open":true},{"id":"{{other}}","state":"ready","open":true}]""",
            waiting["dependencies"]!.ToJsonString()
        );
        Assert.Equal($$"""["{{ids[1]}}"]""", (await JobAsync(other))["dependents"]!.ToJsonString());

        await AckAsync("whole", ""","result":[ 1.0 ]""");
        Assert.Equal("blocked", Text(await JobAsync(ids[1]), "state"));
        await AckAsync("parts");
        Reply leased = await node.Http.PostAsync("/v1/leases", """{"queues":["whole"]}""");
        Assert.Contains(
            $$"""[{"id":"{{ids[0]}}","state":"succeeded","result":[ 1.0 ]},{"id":"{{other}}","state":"succeeded"}]""",
            leased.Text,
            StringComparison.Ordinal
        );
        Assert.Null((await JobAsync(other))["dependents"]);
        foreach (JsonNode? job in (await node.Http.GetReplyAsync("/v1/jobs?queue=whole")).Json["jobs"]!.AsArray())
            Assert.Null(job!["dependencies"]);
    }

    [Theory]
    [InlineData("", "cancelled", "dependency")]
    [InlineData(""","onDependencyFailure":"run" """, "ready", null)]
    public async Task AFailurePropagatesUnlessOnDependencyFailureIsRun(string field, string state, string? reason)
    {
        string queue = $"after-{state}";
        string first = await EnqueueAsync($"first-{state}", "{}");
        string next = await EnqueueAsync(queue, $$"""{"dependsOn":["{{first}}"]{{field}}}""");
        await node.Http.SendAsync(HttpMethod.Delete, $"/v1/jobs/{first}", null, null);
        JsonNode job = await JobAsync(next);
        Assert.Equal((state, reason), (Text(job, "state"), job["reason"]?.GetValue<string>()));
    }

    [Theory]
    [InlineData("""{"dependsOn":["ID"]}""", "/dependsOn")]
    [InlineData("""{"jobs":[{},{"dependsOn":["ID"]}]}""", "/jobs/1/dependsOn")]
    public async Task AnExpiredDependencyRejectsTheRequest(string body, string pointer)
    {
        string gone = await EnqueueAsync("gone", """{"keepMs":0}""");
        await AckAsync("gone");
        Reply reply = await node.Http.PostAsync("/v1/queues/refused/jobs", body.Replace("ID", gone, StringComparison.Ordinal));
        Assert.Equal((404, "job_not_found", gone), (reply.Status, reply.Code, Text(reply.Json, "jobId")));
        Assert.Equal([pointer], reply.Pointers);
        Assert.Contains(gone, Text(reply.Json["errors"]![0]!, "detail"), StringComparison.Ordinal);
        Assert.Equal(404, (await node.Http.GetReplyAsync("/v1/queues/refused")).Status);

        string token = await TokenAsync("ends");
        string then = body.Contains("jobs", StringComparison.Ordinal) ? "nothing" : gone;
        Reply ack = await node.Http.PostAsync(
            "/v1/leases/ack",
            $$"""{"acks":[{"token":"{{token}}","then":[{"queue":"next","dependsOn":["{{then}}"]}]}]}"""
        );
        JsonNode result = ack.Json["results"]![0]!;
        Assert.Equal(("invalid", "job_not_found"), (Text(result, "status"), Text(result, "code")));
        Assert.StartsWith("/then/0/dependsOn", Text(result, "detail"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"queue":"q","job":{"dependsOn":["a"]},"cron":"@daily"}""", "/job/dependsOn")]
    [InlineData("""{"queue":"q","job":{"onDependencyFailure":"run"},"cron":"@daily"}""", "/job/onDependencyFailure")]
    [InlineData("""{"queue":"q","job":{"ref":"a"},"cron":"@daily"}""", "/job/ref")]
    public async Task AScheduledJobCannotHaveDependencies(string body, string pointer)
    {
        Reply reply = await node.Http.SendAsync(
            HttpMethod.Put,
            "/v1/schedules/s",
            Encoding.UTF8.GetBytes(body),
            "application/json"
        );
        Assert.Equal(400, reply.Status);
        Assert.Equal([pointer], reply.Pointers);
    }

    private async Task<string> EnqueueAsync(string queue, string job) =>
        Text((await node.Http.PostAsync($"/v1/queues/{queue}/jobs", job)).Json, "id");

    private async Task<JsonNode> JobAsync(string id) => (await node.Http.GetReplyAsync($"/v1/jobs/{id}")).Json;

    private async Task<string> TokenAsync(string queue)
    {
        await EnqueueAsync(queue, "{}");
        return await LeaseAsync(queue);
    }

    private async Task<string> LeaseAsync(string queue) =>
        Text((await node.Http.PostAsync("/v1/leases", $$"""{"queues":["{{queue}}"]}""")).Json["jobs"]![0]!["lease"]!, "token");

    private async Task AckAsync(string queue, string fields = "")
    {
        Reply reply = await node.Http.PostAsync(
            "/v1/leases/ack",
            $$"""{"acks":[{"token":"{{await LeaseAsync(queue)}}"{{fields}}}]}"""
        );
        Assert.Equal("ok", Text(reply.Json["results"]![0]!, "status"));
    }

    private static string Text(JsonNode node, string name) => node[name]!.GetValue<string>();
}
