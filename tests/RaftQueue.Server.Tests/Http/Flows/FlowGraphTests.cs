using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests a job's <c>parent</c> and <c>GET /v1/jobs/{id}/flow</c>.</summary>
public sealed class FlowGraphTests(TwoShardNode node) : IClassFixture<TwoShardNode>
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task EveryJobOfAFlowLeadsToAllOthers(int shard)
    {
        (string first, string parts) = (node.NewQueue(0), node.NewQueue(shard));
        string root = await node.EnqueueAsync(first, """{"type":"Split"}""");
        await node.FinishAsync(first, "ack", $$""" "then":[{"queue":"{{parts}}"}] """);
        JsonNode leased = await node.LeaseAsync(parts);
        string part = (string)leased["id"]!;
        string join = await node.EnqueueAsync(node.NewQueue(0), "{}", part);
        await node.Http.PostAsync("/v1/leases/nack", $$"""{"nacks":[{"token":"{{leased["lease"]!["token"]}}","dead":true}]}""");
        await node.AwaitAsync(join, "dead");

        Assert.Equal(root, (string?)leased["parent"]);
        Assert.Null((await node.GetAsync(root))["parent"]);
        Reply listed = await node.Http.GetReplyAsync($"/v1/jobs?queue={parts}&fields=parent");
        Assert.Equal(root, (string?)listed.Json["jobs"]![0]!["parent"]);
        foreach (string start in new[] { root, part, join })
        {
            JsonNode flow = (await node.Http.GetReplyAsync($"/v1/jobs/{start}/flow")).Json;
            var jobs = flow["jobs"]!.AsArray().ToDictionary(job => (string)job!["id"]!, job => job!.ToJsonString());
            Assert.Equal(3, jobs.Count);
            Assert.Equal($$"""{"id":"{{root}}","queue":"{{first}}","type":"Split","state":"succeeded"}""", jobs[root]);
            Assert.EndsWith($$""","state":"dead","reason":"nacked","parent":"{{root}}"}""", jobs[part], StringComparison.Ordinal);
            Assert.EndsWith($$""","reason":"dependency","dependsOn":["{{part}}"]}""", jobs[join], StringComparison.Ordinal);
            Assert.Null(flow["truncated"]);
        }
    }

    [Fact]
    public async Task AFlowIsTruncatedOnlyIfItHasMoreThanAThousandJobs()
    {
        string root = await node.EnqueueAsync(node.NewQueue(0));
        string queue = node.NewQueue(1);
        string batch = string.Join(',', Enumerable.Repeat($$"""{"dependsOn":["{{root}}"]}""", 999));
        await node.Http.PostAsync($"/v1/queues/{queue}/jobs", $$"""{"jobs":[{{batch}}]}""");
        JsonNode flow = (await node.Http.GetReplyAsync($"/v1/jobs/{root}/flow")).Json;
        Assert.Equal((1000, null), (flow["jobs"]!.AsArray().Count, (bool?)flow["truncated"]));

        string last = await node.EnqueueAsync(queue, "{}", root);
        flow = (await node.Http.GetReplyAsync($"/v1/jobs/{last}/flow")).Json;
        Assert.Equal((1000, true), (flow["jobs"]!.AsArray().Count, (bool?)flow["truncated"]));
        Assert.Contains(flow["jobs"]!.AsArray(), job => (string?)job!["id"] == last);
    }

    [Fact]
    public async Task ARemovedJobHasNoFlow()
    {
        string queue = node.NewQueue(1);
        string job = await node.EnqueueAsync(queue, """{"keepMs":0}""");
        await node.SucceedAsync(queue);
        Reply reply = await node.Http.GetReplyAsync($"/v1/jobs/{job}/flow");
        Assert.Equal((404, "job_not_found"), (reply.Status, reply.Code));
    }
}
