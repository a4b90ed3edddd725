using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests the text criteria of listings and bulk filters, and <c>id</c> in bulk filters.</summary>
public sealed class TextSearchTests(TwoShardNode node) : IClassFixture<TwoShardNode>
{
    [Theory]
    [InlineData("""{"to":"Ada@Example.com"}""", "ada@EXAMPLE", true)]
    [InlineData("""{"to":"ada@example.com"}""", "bob", false)]
    [InlineData("""{"name":"M\u00FCller \u004BG"}""", "müller kg", true)]
    [InlineData("""{"name":"Müller KG"}""", "müller kg", true)]
    [InlineData("""{"name":"M\u00FCller"}""", "\"name\": \"M\\u00FCller\"", true)]
    [InlineData("""{"name":"M\u00FCller"}""", "\"name\": \"Müller\"", true)]
    [InlineData("""{"mood":"\ud83d\ude00!"}""", "😀!", true)]
    [InlineData("""["https:\/\/example.com\/a"]""", "https://example.com/a", true)]
    [InlineData("""["C:\\new"]""", "C:\\new", true)]
    [InlineData("""["C:\\new"]""", "\n", false)]
    [InlineData("\"say \\\"hi\\\"\"", "say \"hi\"", true)]
    [InlineData("""{"a\"":1,"order":7}""", "\"order\": 7", true)]
    [InlineData("\"eyJhcmdzcmVwciI6IignTVx1MDBmY2xsZXInLCkifQ==\"", "müller", true)] // a Celery task
    [InlineData("""{"at":"12:30"}""", "12: 30", false)]
    public async Task APayloadIsFoundByTheTextThatItRepresents(string payload, string text, bool isFound)
    {
        string queue = node.NewQueue(0);
        await node.Http.PostAsync($"/v1/queues/{queue}/jobs", $$"""{"jobs":[{},{"payload":{{payload}}}]}""");
        Assert.Equal(isFound ? 1 : 0, (await ListAsync($"queue={queue}&payloadContains={Uri.EscapeDataString(text)}")).Count);
    }

    [Fact]
    public async Task ABinaryPayloadIsSearchedAsBytesToItsEnd()
    {
        string queue = node.NewQueue(1);
        byte[] bytes = [.. Enumerable.Repeat((byte)0xff, 200_000), .. "Invoice \\u0041"u8];
        string id = await node.EnqueueAsync(queue, JsonSerializer.Serialize(new { payloadBase64 = bytes }));
        Assert.Equal([id], await ListAsync($"queue={queue}&payloadContains=invoice"));
        Assert.Empty(await ListAsync($"queue={queue}&payloadContains=invoice%20A"));
    }

    [Fact]
    public async Task TheErrorThatAJobShowsIsSearched()
    {
        string queue = node.NewQueue(0);
        string dead = await node.EnqueueAsync(queue, """{"payload":"first"}""");
        string dependent = await node.EnqueueAsync(queue, """{"payload":"bank down"}""", dead);
        await node.KillAsync(queue);
        Assert.Equal([dead], await ListAsync($"queue={queue}&errorContains=BANK"));
        Assert.Equal([dependent], await ListAsync($"queue={queue}&errorContains={dead}"));
        Assert.Empty(await ListAsync($"queue={queue}&errorContains=bank&payloadContains=bank"));

        await node.RetryAsync(dead);
        await node.SucceedAsync(queue);
        Assert.Empty(await ListAsync($"queue={queue}&errorContains=bank"));
    }

    [Fact]
    public async Task ABulkChangeAffectsOnlyTheJobsWithTheTextOrId()
    {
        string[] queues = [node.NewQueue(0), node.NewQueue(1)];
        var ids = new List<string>();
        foreach (string queue in queues)
        {
            ids.Add(await node.EnqueueAsync(queue, """{"payload":{"tenant":"initech"}}"""));
            ids.Add(await node.EnqueueAsync(queue, """{"payload":{"tenant":"globex"}}"""));
        }

        await node.OperateAsync("/v1/jobs/bulk", """{"action":"cancel","filter":{"payloadContains":"initech"}}""");
        Assert.Equal(["cancelled", "ready", "cancelled", "ready"], await StatesAsync(ids));

        await node.KillAsync(queues[1]);
        await node.OperateAsync(
            "/v1/jobs/bulk",
            $$$"""{"action":"retry","filter":{"queue":"{{{queues[1]}}}","errorContains":"bank"}}"""
        );
        await node.OperateAsync("/v1/jobs/bulk", $$$"""{"action":"delete","filter":{"id":["{{{ids[0]}}}","{{{ids[1]}}}"]}}""");
        Assert.Equal(["job_not_found", "ready", "cancelled", "ready"], await StatesAsync(ids));
    }

    [Theory]
    [InlineData("""{"payloadContains":""}""")]
    [InlineData("""{"errorContains":""}""")]
    [InlineData("""{"id":[]}""")]
    [InlineData("""{"id":null}""")]
    [InlineData("""{"id":["7"]}""")]
    public async Task AnEmptyOrInvalidCriterionDoesNotSelectAllJobs(string filter) =>
        Assert.Equal(
            400,
            (await node.Http.PostAsync("/v1/jobs/bulk", $$"""{"action":"delete","all":true,"filter":{{filter}}}""")).Status
        );

    [Fact]
    [Trait("Category", "Long")]
    public async Task ALongSearchReportsItsProgressAndFindsEveryJobOnceInOrder()
    {
        (string many, string large) = (node.NewQueue(0), node.NewQueue(1));
        string small = JsonSerializer.Serialize(new { jobs = Enumerable.Repeat(new { payload = "hay" }, 1000) });
        string long64KiB = JsonSerializer.Serialize(
            new { jobs = Enumerable.Repeat(new { payload = new string('x', 65_536) }, 10) }
        );
        var needles = new List<string>();
        for (int round = 0; round < 14; round++)
        {
            // The first shard has too many jobs for its indexes, and both shards have more text than one request searches.
            foreach ((string queue, string jobs) in new[] { (many, small), (many, long64KiB), (large, long64KiB) })
                Assert.True((await node.Http.PostAsync($"/v1/queues/{queue}/jobs", jobs)).Status < 300);
            needles.Add(await node.EnqueueAsync(round % 2 == 0 ? many : large, """{"payload":"needle"}"""));
        }

        var percents = new List<int>();
        Assert.Equal(needles, await ListAsync("payloadContains=needle&limit=3", percents));
        Assert.NotEmpty(percents);
        Assert.Equal(percents.Order(), percents);

        // A cursor remains valid if the node no longer has the state of its scan.
        const string Newest = "payloadContains=needle&order=newest";
        string cursor = (string)(await node.Http.GetReplyAsync($"/v1/jobs?{Newest}")).Json["next"]!;
        needles.Reverse();
        Assert.Equal(needles, await ListAsync(Newest, cursor: cursor));
        Assert.Equal(needles, await ListAsync(Newest, cursor: cursor));
        await AssertCountAsync("payloadContains=needle", needles.Count, lateQueue: large);
        await AssertCountAsync($"payloadContains=xxy&queue={large}", 0, lateQueue: large);
        await AssertCountAsync($"payloadContains=xx&queue={large}", 140, lateQueue: large);
    }

    /// <summary>
    /// Requests each page twice, which shows that a cursor needs no state in the node. Jobs that arrive meanwhile do not count.
    /// </summary>
    private async Task AssertCountAsync(string query, int expected, string lateQueue)
    {
        var pages = new List<JsonNode> { (await node.Http.GetReplyAsync($"/v1/jobs/count?{query}")).Json };
        await node.EnqueueAsync(lateQueue, """{"payload":"needle"}""");
        while (pages[^1]["next"] is { } cursor)
        {
            Assert.InRange((int)pages[^1]["searchedPercent"]!, 0, 100);
            await node.Http.GetReplyAsync($"/v1/jobs/count?{query}&cursor={cursor}");
            pages.Add((await node.Http.GetReplyAsync($"/v1/jobs/count?{query}&cursor={cursor}")).Json);
        }

        Assert.True(pages.Count > 1, "the count fits in one page");
        Assert.Equal(expected, pages.Sum(page => (int)page["count"]!));
        Assert.Single(pages.DistinctBy(page => (string?)page["countedAt"]));
    }

    private async Task<List<string>> ListAsync(string query, List<int>? percents = null, string? cursor = null)
    {
        var ids = new List<string>();
        do
        {
            Reply page = await node.Http.GetReplyAsync(
                $"/v1/jobs?fields=state&{query}{(cursor is null ? "" : $"&cursor={cursor}")}"
            );
            Assert.True(page.Status == 200, page.Text);
            ids.AddRange(page.Json["jobs"]!.AsArray().Select(job => (string)job!["id"]!));
            if (page.Json["searchedPercent"] is { } percent)
                percents?.Add((int)percent);
            cursor = (string?)page.Json["next"];
        } while (cursor is not null);
        return ids;
    }

    private async Task<IEnumerable<string?>> StatesAsync(List<string> ids)
    {
        JsonNode[] jobs = await Task.WhenAll(ids.Select(node.GetAsync));
        return jobs.Select(job => (string?)(job["state"] ?? job["code"]));
    }
}
