using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>
/// Tests the results that a job receives from the jobs it depends on, both when they are in its own shard and when they are in
/// another.
/// </summary>
public sealed class FlowResultTests(TwoShardNode node) : IClassFixture<TwoShardNode>
{
    private readonly string _joins = node.NewQueue(0);

    public static TheoryData<int> Shards => [0, 1];

    [Theory, MemberData(nameof(Shards))]
    public async Task ResultsThatArriveWhileTheJoiningJobIsDeadAreKept(int shard)
    {
        string queue = node.NewQueue(shard);
        var parts = new List<string>();
        for (int i = 0; i < 5; i++)
            parts.Add(await node.EnqueueAsync(queue, """{"keepMs":0}"""));
        string join = await node.EnqueueAsync(_joins, "{}", [.. parts]);
        await node.SucceedAsync(queue, "0");
        await node.KillAsync(queue);
        await node.AwaitAsync(join, "dead");
        for (int i = 2; i < 5; i++)
            await node.SucceedAsync(queue, $"{i}");
        Assert.Equal(404, (await node.Http.GetReplyAsync($"/v1/jobs/{parts[4]}")).Status);

        await node.RetryAsync(parts[1]);
        await node.RetryAsync(join);
        await node.SucceedAsync(queue, "1");
        Assert.Equal(
            [0, 1, 2, 3, 4],
            (await node.LeaseAsync(_joins))["dependencies"]!.AsArray().Select(part => (int?)part!["result"])
        );
    }

    [Theory, MemberData(nameof(Shards))]
    public async Task AFollowUpGetsTheResultOfAJobThatIsNotKept(int shard)
    {
        string queue = node.NewQueue(shard);
        string part = await node.EnqueueAsync(queue, """{"keepMs":0}""");
        await node.FinishAsync(queue, "ack", $$""" "result":7,"then":[{"queue":"{{_joins}}","dependsOn":["{{part}}"]}] """);
        Assert.Equal(7, (int?)(await node.LeaseAsync(_joins))["dependencies"]![0]!["result"]);
    }

    [Fact]
    public async Task ADependencyInAShardThatDoesNotExistIsNotFound()
    {
        var id = new Jobs.JobId(5, new Primitives.ShardId(7), 5);
        Reply reply = await node.Http.PostAsync($"/v1/queues/{_joins}/jobs", $$"""{"dependsOn":["{{id}}"]}""");
        Assert.Equal((404, "job_not_found"), (reply.Status, reply.Code));
    }

    [Theory, MemberData(nameof(Shards))]
    public async Task ASuccessStaysRecordedWhenThePartIsRunAgain(int shard)
    {
        (string queue, string other) = (node.NewQueue(shard), node.NewQueue(shard));
        string part = await node.EnqueueAsync(queue);
        await node.EnqueueAsync(_joins, "{}", part, await node.EnqueueAsync(other));
        await node.SucceedAsync(queue, "\"first\"");
        await node.SucceedAsync(other);
        await node.AwaitAsync(await node.EnqueueAsync(node.NewQueue(0), "{}", part), "ready");

        await node.RetryAsync(part);
        string later = await node.EnqueueAsync(_joins, "{}", part);
        await node.KillAsync(queue);
        await node.AwaitAsync(later, "dead");
        Assert.Equal("first", (string?)(await node.LeaseAsync(_joins))["dependencies"]![0]!["result"]);
    }

    [Theory, MemberData(nameof(Shards))]
    [Trait("Category", "Long")]
    public async Task FailuresMissingResultsAndOmittedResultsLookDifferent(int shard)
    {
        const int LargeResults = 9;
        string queue = node.NewQueue(shard);
        var parts = new List<string>();
        for (int i = 0; i < LargeResults + 3; i++)
            parts.Add(await node.EnqueueAsync(queue));
        string join = await node.EnqueueAsync(_joins, """{"onDependencyFailure":"run"}""", [.. parts]);
        string large = new('x', 1_000_000);
        for (int i = 0; i < LargeResults; i++)
            await node.SucceedAsync(queue, $"\"{large}\"");
        await node.KillAsync(queue);
        await node.CancelAsync(parts[^2]);
        JsonNode last = await node.LeaseAsync(queue);
        await node.Http.PostAsync("/v1/leases/ack", $$"""{"acks":[{"token":"{{last["lease"]!["token"]}}"}]}""");

        JsonArray leased = (await node.LeaseAsync(_joins))["dependencies"]!.AsArray();
        string[] expected =
        [
            $$"""{"id":"{{parts[^4]}}","state":"succeeded","resultOmitted":true}""",
            $$"""{"id":"{{parts[^3]}}","state":"dead","reason":"nacked","error":"bank down"}""",
            $$"""{"id":"{{parts[^2]}}","state":"cancelled"}""",
            $$"""{"id":"{{parts[^1]}}","state":"succeeded"}""",
        ];
        Assert.Equal(expected, leased.TakeLast(4).Select(part => part!.ToJsonString()));

        var paged = new List<JsonNode?>();
        for (string? query = ""; query is not null; )
        {
            JsonNode page = (await node.Http.GetReplyAsync($"/v1/jobs/{join}/dependencies?limit=10{query}")).Json;
            paged.AddRange(page["dependencies"]!.AsArray());
            query = page["next"] is { } next ? $"&cursor={next}" : null;
        }

        Assert.Equal(parts, paged.Select(part => (string?)part!["id"]));
        Assert.Equal(LargeResults, paged.Count(part => (string?)part!["result"] == large));
    }
}
