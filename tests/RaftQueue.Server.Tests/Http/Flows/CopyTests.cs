using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests dead letters and moved jobs, with the target queue in the same shard and in a different shard.</summary>
public sealed class CopyTests(TwoShardNode node) : IClassFixture<TwoShardNode>
{
    private readonly string _orders = node.NewQueue(0);

    public static TheoryData<int> Shards => [0, 1];

    [Theory, MemberData(nameof(Shards))]
    public async Task TheStepsOfAFailedFlowStayOutOfTheDeadLetterQueue(int shard)
    {
        (string shipments, string letters) = (node.NewQueue(shard), node.NewQueue(shard));
        foreach (string queue in new[] { _orders, shipments })
            await node.ConfigureAsync(queue, $$"""{"deadLetterQueue":"{{letters}}"}""");
        string payment = await node.EnqueueAsync(_orders);
        string shipment = await node.EnqueueAsync(shipments, "{}", payment);
        await node.KillAsync(_orders);

        await node.AwaitAsync(shipment, "dead");
        await node.AssertNothingToLeaseAsync(letters);
        Assert.Equal(200, (await node.RetryAsync(payment)).Status);
        await node.AwaitAsync(shipment, "blocked");
    }

    [Theory, MemberData(nameof(Shards))]
    public async Task AJobThatIsEnqueuedAsDeadStaysForItsDependentsInTheSameBatch(int shard)
    {
        await node.ConfigureAsync(_orders, $$"""{"deadLetterQueue":"{{node.NewQueue(shard)}}"}""");
        Reply batch = await node.Http.PostAsync(
            $"/v1/queues/{_orders}/jobs",
            """{"jobs":[{"ref":"p","state":"dead"},{"payload":"ship","dependsOn":["#p"]}]}"""
        );
        string[] ids = [.. batch.Json["jobs"]!.AsArray().Select(job => (string)job!["id"]!)];

        Assert.Equal(200, (await node.RetryAsync(ids[0])).Status);
        await node.SucceedAsync(_orders);
        Assert.Equal(ids[1], (string?)(await node.LeaseAsync(_orders))["id"]);
    }

    [Theory, MemberData(nameof(Shards))]
    public async Task AJobStaysForAFollowUpThatDependsOnIt(int shard)
    {
        await node.ConfigureAsync(_orders, $$"""{"deadLetterQueue":"{{node.NewQueue(0)}}"}""");
        string shipments = node.NewQueue(shard);
        string payment = await node.EnqueueAsync(_orders);
        await node.FinishAsync(
            _orders,
            "nack",
            $$""" "dead":true,"then":[{"queue":"{{shipments}}","dependsOn":["{{payment}}"]}] """
        );

        Assert.Equal(200, (await node.RetryAsync(payment)).Status);
        await node.SucceedAsync(_orders);
        await node.SucceedAsync(shipments);
    }

    [Theory, MemberData(nameof(Shards))]
    public async Task AMovedGroupKeepsItsOrderAndWaitsWhileItsHeadIsInBackOff(int shard)
    {
        string target = node.NewQueue(shard);
        for (int i = 0; i < 3; i++)
            await node.EnqueueAsync(_orders, $$"""{"payload":{{i}},"group":"g"}""");
        await node.FinishAsync(_orders, "nack", "\"delayMs\":3600000");
        await node.OperateAsync("/v1/jobs/bulk", $$"""{"filter":{"queue":"{{_orders}}"},"action":"move","to":"{{target}}"}""");

        JsonArray copies = (await node.Http.GetReplyAsync($"/v1/jobs?queue={target}")).Json["jobs"]!.AsArray();
        Assert.Equal(["0 scheduled", "1 blocked", "2 blocked"], copies.Select(job => $"{job!["payload"]} {job["state"]}"));
    }

    [Fact]
    public async Task ABulkCancelOfPairsLeavesNothingReady()
    {
        string letters = node.NewQueue(0);
        await node.ConfigureAsync(_orders, $$"""{"deadLetterQueue":"{{letters}}"}""");
        IEnumerable<string> pairs = Enumerable
            .Range(0, 500)
            .Select(i => $$"""{"ref":"{{i}}","type":"pay"},{"dependsOn":["#{{i}}"]}""");
        Reply batch = await node.Http.PostAsync($"/v1/queues/{_orders}/jobs", $$"""{"jobs":[{{string.Join(',', pairs)}}]}""");

        await node.OperateAsync("/v1/jobs/bulk", $$"""{"filter":{"queue":"{{_orders}}","type":"pay"},"action":"cancel"}""");
        await node.AwaitAsync((string)batch.Json["jobs"]![999]!["id"]!, "cancelled");
        await node.AssertNothingToLeaseAsync(letters);
        await node.AssertNothingToLeaseAsync(_orders);
    }

    [Theory, MemberData(nameof(Shards))]
    public async Task ADeadLetterFollowsEachDeadLetterQueueUntilThatWouldBeACycle(int shard)
    {
        string[] queues = [_orders, node.NewQueue(shard), node.NewQueue(0)];
        for (int i = 0; i < queues.Length; i++)
            await node.ConfigureAsync(queues[i], $$"""{"deadLetterQueue":"{{queues[(i + 1) % 3]}}"}""");
        await node.EnqueueAsync(_orders);
        foreach (string queue in queues)
            await node.KillAsync(queue);

        JsonNode last = Assert.Single((await node.Http.GetReplyAsync($"/v1/jobs?queue={queues[2]}")).Json["jobs"]!.AsArray())!;
        Assert.Equal(("dead", queues[1]), ((string?)last["state"], (string?)last["origin"]!["queue"]));
        Assert.Equal(200, (await node.RetryAsync((string)last["id"]!)).Status);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, true)]
    [InlineData(0, false)]
    [InlineData(1, false)]
    public async Task ACopyKeepsWhatItsProducerSetAndShowsItsKeyWithoutHoldingIt(int shard, bool isDeadLetter)
    {
        string target = node.NewQueue(shard);
        if (isDeadLetter)
            await node.ConfigureAsync(_orders, $$"""{"deadLetterQueue":"{{target}}"}""");
        await node.EnqueueAsync(_orders, """{"unique":{"key":"k"},"maxAttempts":7,"timeoutMs":20000,"group":"g","priority":3}""");
        if (isDeadLetter)
            await node.KillAsync(_orders);
        else
            await node.OperateAsync(
                "/v1/jobs/bulk",
                $$"""{"filter":{"queue":"{{_orders}}"},"action":"move","to":"{{target}}"}"""
            );

        JsonNode copy = await node.LeaseAsync(target);
        Assert.Equal(
            ("k", 7, "g", 3),
            ((string?)copy["uniqueKey"], (int?)copy["maxAttempts"], (string?)copy["group"], (int?)copy["priority"])
        );
        Assert.Equal(20_000, (int?)copy["lease"]!["remainingMs"]);
        Assert.NotEqual((string?)copy["id"], await node.EnqueueAsync(target, """{"unique":{"key":"k"}}"""));
    }

    [Theory, MemberData(nameof(Shards))]
    public async Task ACopyTakesTheDefaultsOfItsNewQueueAndNotThoseOfItsOldOne(int shard)
    {
        string letters = node.NewQueue(shard);
        await node.ConfigureAsync(
            _orders,
            $$"""{"defaults":{"timeoutMs":10000,"maxAttempts":1},"deadLetterQueue":"{{letters}}"}"""
        );
        await node.ConfigureAsync(letters, """{"defaults":{"timeoutMs":20000,"maxAttempts":9}}""");
        await node.EnqueueAsync(_orders, "{}");
        await node.KillAsync(_orders);

        JsonNode copy = await node.LeaseAsync(letters);
        Assert.Equal((20_000, 9), ((int?)copy["lease"]!["remainingMs"], (int?)copy["maxAttempts"]));
    }
}
