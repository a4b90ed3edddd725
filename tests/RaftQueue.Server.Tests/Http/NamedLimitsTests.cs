using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests named limits, which are concurrency and rate limits that jobs of any queue can share.</summary>
public sealed class NamedLimitsTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public async Task ALimitAppliesAcrossQueuesAndDoesNotBlockOtherJobs()
    {
        Assert.Equal(201, (await PutAsync("/v1/limits/stripe", """{"concurrency":1}""")).Status);
        foreach (string queue in new[] { "invoices", "refunds" })
            await node.Http.PostAsync($"/v1/queues/{queue}/jobs", """{"limits":["stripe"]}""");
        string free = (await node.Http.PostAsync("/v1/queues/refunds/jobs", "{}")).Json["id"]!.GetValue<string>();
        string token = await LeaseAsync("invoices");
        Reply next = await node.Http.PostAsync("/v1/leases", """{"queues":["refunds"],"maxJobs":9}""");
        Assert.Equal(free, Assert.Single(next.Json["jobs"]!.AsArray())!["id"]!.GetValue<string>());
        JsonNode held = (await node.Http.GetReplyAsync("/v1/jobs?queue=refunds&state=ready")).Json["jobs"]![0]!;
        Assert.Equal(
            ("limit", "stripe", """["stripe"]"""),
            (Text(held, "reason"), Text(held, "limit"), held["limits"]!.ToJsonString())
        );
        Assert.Equal(
            """{"name":"stripe","concurrency":1,"scope":"cluster","running":1}""",
            (await node.Http.GetReplyAsync("/v1/limits/stripe")).Text
        );

        Task<Reply> waiting = node.Http.PostAsync("/v1/leases", """{"queues":["refunds"],"waitMs":20000}""");
        await node.Http.PostAsync("/v1/leases/ack", $$"""{"acks":[{"token":"{{token}}"}]}""");
        Assert.Equal(Text(held, "id"), Text((await waiting).Json["jobs"]![0]!, "id"));
    }

    [Fact]
    public async Task LimitsAreSetListedAndDeleted()
    {
        Reply created = await PutAsync("/v1/limits/customer:*", """{"concurrency":2,"rate":{"permits":100,"perMs":1000}}""");
        Assert.Equal(
            """{"name":"customer:*","concurrency":2,"rate":{"permits":100,"perMs":1000,"burst":10},"scope":"cluster"}""",
            created.Text
        );
        Assert.Equal(200, (await PutAsync("/v1/limits/customer:*", """{"concurrency":3,"scope":"shard"}""")).Status);
        await PutAsync("/v1/limits/customer:42", """{"concurrency":0}""");
        Reply first = await node.Http.GetReplyAsync("/v1/limits?limit=1");
        Assert.Equal("""[{"name":"customer:*","concurrency":3,"scope":"shard"}]""", first.Json["limits"]!.ToJsonString());
        Reply second = await node.Http.GetReplyAsync($"/v1/limits?limit=1&cursor={Text(first.Json, "next")}");
        Assert.Equal("customer:42", Text(second.Json["limits"]![0]!, "name"));
        Assert.Equal(204, (await node.Http.SendAsync(HttpMethod.Delete, "/v1/limits/customer:42", null, null)).Status);
        Assert.Equal((404, "not_found"), await StatusAsync("/v1/limits/customer:42"));
        Assert.Equal(404, (await node.Http.SendAsync(HttpMethod.Delete, "/v1/limits/customer:42", null, null)).Status);
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"concurrency":-1}""")]
    [InlineData("""{"rate":{"permits":5}}""")]
    [InlineData("""{"concurrency":1,"scope":"queue"}""")]
    public async Task AnInvalidLimitIsRejected(string body) =>
        Assert.Equal(400, (await PutAsync("/v1/limits/wrong", body)).Status);

    [Theory]
    [InlineData("""["a","a"]""", "/limits/1")]
    [InlineData("""["customer:*"]""", "/limits/0")]
    [InlineData("""["1","2","3","4","5","6","7","8","9"]""", "/limits")]
    public async Task AnInvalidLimitListOnAJobIsRejected(string limits, string pointer)
    {
        Reply reply = await node.Http.PostAsync("/v1/queues/named/jobs", $$"""{"limits":{{limits}}}""");
        Assert.Equal(400, reply.Status);
        Assert.Equal([pointer], reply.Pointers);
    }

    /// <summary>
    /// A limit that is named in a queue's defaults applies to every job of the queue. This is useful when all of them call the
    /// same external API.
    /// </summary>
    [Fact]
    public async Task AQueueSetsDefaultLimitsForItsJobs()
    {
        await PutAsync("/v1/limits/provider", """{"concurrency":0}""");
        await PutAsync("/v1/queues/calls", """{"defaults":{"limits":["provider"]}}""");
        await node.Http.PostAsync("/v1/queues/calls/jobs", "{}");
        Assert.Empty((await node.Http.PostAsync("/v1/leases", """{"queues":["calls"]}""")).Json["jobs"]!.AsArray());
        await PutAsync("/v1/limits/provider", """{"concurrency":1}""");
        await LeaseAsync("calls");
    }

    [Fact]
    public async Task AQueueShowsTheJobsThatLimitsHoldBack()
    {
        await PutAsync("/v1/limits/stopped", """{"concurrency":0}""");
        await node.Http.PostAsync("/v1/queues/held/jobs", """{"jobs":[{"limits":["anything"]},{"limits":["anything"]}]}""");
        Assert.Equal("[]", (await node.Http.GetReplyAsync("/v1/queues/held")).Json["heldBy"]!.ToJsonString());
        Reply changed = await PutAsync("/v1/queues/held", """{"defaults":{"limits":["stopped"]}}""");
        Assert.Equal("""[{"limit":"stopped","jobs":2}]""", changed.Json["heldBy"]!.ToJsonString());
        Assert.Empty((await node.Http.PostAsync("/v1/leases", """{"queues":["held"]}""")).Json["jobs"]!.AsArray());
        string metrics = (await node.Http.GetReplyAsync("/metrics")).Text;
        Assert.Contains("raftqueue_queue_oldest_ready_seconds{queue=\"held\"} ", metrics, StringComparison.Ordinal);
    }

    private Task<Reply> PutAsync(string address, string body) =>
        node.Http.SendAsync(HttpMethod.Put, address, Encoding.UTF8.GetBytes(body), "application/json");

    private async Task<(int, string?)> StatusAsync(string address)
    {
        Reply reply = await node.Http.GetReplyAsync(address);
        return (reply.Status, reply.Code);
    }

    private async Task<string> LeaseAsync(string queue) =>
        Text((await node.Http.PostAsync("/v1/leases", $$"""{"queues":["{{queue}}"]}""")).Json["jobs"]![0]!["lease"]!, "token");

    private static string Text(JsonNode node, string name) => node[name]!.GetValue<string>();
}
