using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

public sealed class GroupsTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public async Task FinishingAJobGrantsTheNextOfItsGroupToAWaitingWorker()
    {
        await node.Http.PostAsync("/v1/queues/turns/jobs", """{"jobs":[{"group":"a"},{"group":"a"},{}]}""");
        JsonArray first = Jobs(await node.Http.PostAsync("/v1/leases", """{"queues":["turns"],"maxJobs":10}"""));
        Assert.Equal(["a", null], first.Select(job => job!["group"]?.GetValue<string>()));
        Reply blocked = await node.Http.GetReplyAsync("/v1/jobs?queue=turns&group=a&state=blocked");
        Assert.Equal("a", Assert.Single(blocked.Json["jobs"]!.AsArray())!["group"]!.GetValue<string>());
        Assert.Equal(1, (await node.Http.GetReplyAsync("/v1/queues/turns")).Json["counts"]!["blocked"]!.GetValue<int>());

        Task<Reply> waiting = node.Http.PostAsync("/v1/leases", """{"queues":["turns"],"waitMs":60000}""");
        await node.Http.PostAsync("/v1/leases/ack", $$"""{"acks":[{"token":"{{first[0]!["lease"]!["token"]}}"}]}""");
        Assert.Single(Jobs(await waiting));
    }

    [Fact]
    public async Task AQueueSetsTheGroupConcurrencyAndTheDefaultGroup()
    {
        Reply put = await node.Http.SendAsync(
            HttpMethod.Put,
            "/v1/queues/pairs",
            """{"groupConcurrency":2,"defaults":{"group":"all"}}"""u8.ToArray(),
            "application/json"
        );
        Assert.Equal(201, put.Status);
        await node.Http.PostAsync("/v1/queues/pairs/jobs", """{"jobs":[{},{},{}]}""");
        JsonArray jobs = Jobs(await node.Http.PostAsync("/v1/leases", """{"queues":["pairs"],"maxJobs":10}"""));
        Assert.Equal(["all", "all"], jobs.Select(job => job!["group"]!.GetValue<string>()));
    }

    [Fact]
    public async Task GroupsTakeTurnsAtTheHighestGroupConcurrencyAndTheirJobsAreReady()
    {
        Reply put = await node.Http.SendAsync(
            HttpMethod.Put,
            "/v1/queues/fair",
            """{"groupConcurrency":1000000}"""u8.ToArray(),
            "application/json"
        );
        Assert.Equal(201, put.Status);
        await node.Http.PostAsync(
            "/v1/queues/fair/jobs",
            """{"jobs":[{"group":"a"},{"group":"a"},{"group":"a"},{"group":"b"}]}"""
        );
        Assert.Equal(4, (await node.Http.GetReplyAsync("/v1/queues/fair")).Json["counts"]!["ready"]!.GetValue<int>());
        Assert.Equal(4, Jobs(await node.Http.GetReplyAsync("/v1/jobs?queue=fair&state=ready")).Count);
        JsonArray jobs = Jobs(await node.Http.PostAsync("/v1/leases", """{"queues":["fair"],"maxJobs":10}"""));
        Assert.Equal(["a", "b", "a", "a"], jobs.Select(job => job!["group"]!.GetValue<string>()));
    }

    private static JsonArray Jobs(Reply reply) => reply.Json["jobs"]!.AsArray();
}
