using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests <c>GET /v1/jobs</c> against the API specification.</summary>
public sealed class JobListingTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public async Task JobsAreListedOldestFirstWithPayload()
    {
        for (int i = 0; i < 5; i++)
            await node.Http.PostAsync("/v1/queues/ordered/jobs", $$"""{"payload":{{i}},"priority":{{i}}}""");
        Reply reply = await node.Http.GetReplyAsync("/v1/jobs?queue=ordered");
        Assert.Equal(200, reply.Status);
        Assert.Equal([0, 1, 2, 3, 4], reply.Json["jobs"]!.AsArray().Select(job => job!["payload"]!.GetValue<int>()));
        Assert.False(reply.Json.AsObject().ContainsKey("next"));
        Assert.Matches("^0:[0-9]+$", reply.Header("RaftQueue-Index")!);
    }

    [Fact]
    public async Task EveryFilterIsApplied()
    {
        await node.Http.PostAsync(
            "/v1/queues/what/jobs",
            """
            {"jobs":[
                {"payload":1,"type":"mail","tags":["eu","vip"],"unique":{"key":"k1"}},
                {"payload":2,"type":"mail","tags":["eu"],"delayMs":600000},
                {"payload":3,"type":"sms","tags":["us","vip"]}]}
            """
        );
        await node.Http.PostAsync("/v1/queues/what-runs/jobs", """{"payload":4}""");
        await node.Http.PostAsync("/v1/leases", """{"queues":["what-runs"],"worker":"host-7"}""");

        Assert.Equal("1, 2", await ListPayloadsAsync("queue=what&type=mail"));
        Assert.Equal("1", await ListPayloadsAsync("queue=what&tag=vip&tag=eu"));
        Assert.Equal("2", await ListPayloadsAsync("queue=what&state=scheduled"));
        Assert.Equal("1, 2, 3", await ListPayloadsAsync("queue=what&state=scheduled&state=ready"));
        Assert.Equal("1", await ListPayloadsAsync("queue=what&uniqueKey=k1"));
        Assert.Equal("4", await ListPayloadsAsync("worker=host-7"));
        Assert.Equal("1, 2, 3", await ListPayloadsAsync("queue=what&createdAfter=2020-01-01T00:00:00Z"));
        Assert.Equal("", await ListPayloadsAsync("queue=what&createdBefore=2020-01-01T00:00:00Z"));
        Assert.Equal("", await ListPayloadsAsync("queue=never-heard-of"));
    }

    [Fact]
    public async Task RetryingJobsAreDistinguishedFromOtherScheduledJobs()
    {
        await node.Http.PostAsync(
            "/v1/queues/retrying/jobs",
            """{"jobs":[{"payload":1},{"payload":2},{"payload":3,"delayMs":600000}]}"""
        );
        Reply leased = await node.Http.PostAsync("/v1/leases", """{"queues":["retrying"]}""");
        JsonNode token = leased.Json["jobs"]![0]!["lease"]!["token"]!;
        await node.Http.PostAsync("/v1/leases/nack", $$"""{"nacks":[{"token":"{{token}}","delayMs":600000}]}""");
        Assert.Equal("1", await ListPayloadsAsync("queue=retrying&retrying=true"));
        Assert.Equal("3", await ListPayloadsAsync("queue=retrying&state=scheduled&retrying=false"));
        Assert.Equal("1, 3", await ListPayloadsAsync("queue=retrying&state=scheduled"));
        JsonNode queue = (await node.Http.GetReplyAsync("/v1/queues/retrying")).Json;
        Assert.Equal((2, 1), (queue["counts"]!["scheduled"]!.GetValue<int>(), queue["retrying"]!.GetValue<int>()));
        await node.Http.GetContainingAsync("/metrics", "raftqueue_queue_retrying_jobs{queue=\"retrying\"} 1\n");

        await node.Http.PostAsync("/v1/jobs/bulk", """{"filter":{"queue":"retrying","retrying":true},"action":"cancel"}""");
        while (await ListPayloadsAsync("queue=retrying&retrying=true") != "")
            await Task.Delay(10);
        Assert.Equal("2, 3", await ListPayloadsAsync("queue=retrying&state=scheduled&state=ready"));
    }

    [Fact]
    public async Task JobsContainOnlyTheRequestedFields()
    {
        await node.Http.PostAsync(
            "/v1/queues/fields/jobs",
            """
            {"jobs":[{"payload":{"a":1.0},"type":"mail","headers":{"h":"1"},"tags":["t"]},{"payloadBase64":"AQI=","contentType":"image/png"}]}
            """
        );
        Reply leased = await node.Http.PostAsync("/v1/leases", """{"queues":["fields"],"worker":"w"}""");
        await node.Http.PostAsync(
            "/v1/leases/ack",
            $$"""{"acks":[{"token":"{{leased.Json["jobs"]![0]!["lease"]!["token"]}}","result":[true]}]}"""
        );

        Assert.Equal(["id queue type state", "id queue state"], await MembersAsync("id,queue,state,type,error"));
        Assert.Equal(["id", "id"], await MembersAsync(""));
        string[] all = ["id tags headers payload result attempts", "id tags headers payloadBase64 contentType attempts"];
        Assert.Equal(all, await MembersAsync("payload,headers,tags,result,attempts"));
        Assert.Equal(["id payloadPreview", "id contentType"], await MembersAsync("payloadPreview,contentType"));
        Assert.DoesNotContain(
            "payloadPreview",
            (await node.Http.GetReplyAsync("/v1/jobs?queue=fields")).Text,
            StringComparison.Ordinal
        );

        async Task<IEnumerable<string>> MembersAsync(string fields)
        {
            Reply reply = await node.Http.GetReplyAsync("/v1/jobs?queue=fields&fields=" + fields);
            return reply.Json["jobs"]!.AsArray().Select(job => string.Join(' ', job!.AsObject().Select(member => member.Key)));
        }
    }

    /// <summary>
    /// A page ends once it reaches a megabyte, so a listing that omits large fields fits more jobs on each page.
    /// </summary>
    [Fact]
    public async Task OmittedFieldsDoNotCountTowardThePageSize()
    {
        string text = string.Concat(Enumerable.Repeat("é", 200_000));
        for (int i = 0; i < 5; i++)
            await node.Http.PostAsync("/v1/queues/large/jobs", $$"""{"payload":"{{text}}"}""");
        Assert.Equal(3, (await node.Http.GetReplyAsync("/v1/jobs?queue=large")).Json["jobs"]!.AsArray().Count);
        JsonArray jobs = (await node.Http.GetReplyAsync("/v1/jobs?queue=large&fields=payloadPreview")).Json["jobs"]!.AsArray();
        Assert.Equal(5, jobs.Count);
        // The preview is at most 300 bytes long and is cut at a character boundary.
        Assert.Equal("\"" + text[..149], jobs[0]!["payloadPreview"]!.GetValue<string>());
    }

    [Theory]
    [InlineData("state=ded", "?state", "scheduled")]
    [InlineData("retrying=maybe", "?retrying", "true or false")]
    [InlineData("queue=a%20b", "?queue", "ASCII letters")]
    [InlineData("createdAfter=yesterday", "?createdAfter", "RFC 3339")]
    [InlineData("queue=a&queue=b", "?queue", "Duplicate")]
    [InlineData("cursor=1.2", "?cursor", "cursor")]
    [InlineData("limit=1001", "?limit", "1000")]
    [InlineData("fields=id,paylaod", "?fields", "payload")]
    [InlineData("colour=red", "?colour", "createdAfter")]
    public async Task AnErrorPointsToTheInvalidFilter(string query, string pointer, string rule)
    {
        Reply reply = await node.Http.GetReplyAsync("/v1/jobs?" + query);
        Assert.Equal((400, "invalid_request"), (reply.Status, reply.Json["code"]!.GetValue<string>()));
        JsonNode error = Assert.Single(reply.Json["errors"]!.AsArray())!;
        Assert.Equal(pointer, error["pointer"]!.GetValue<string>());
        Assert.Contains(rule, error["detail"]!.GetValue<string>(), StringComparison.Ordinal);
    }

    /// <summary>
    /// The storage of deleted jobs is reused, so a newer job may be stored before an older one. The listing must still be in
    /// creation order.
    /// </summary>
    [Fact]
    public async Task PagingReturnsEachJobOnceInOrderDespiteConcurrentChanges()
    {
        List<int> kept = [];
        for (int i = 0; i < 60; i++)
        {
            Reply put = await node.Http.PostAsync(
                "/v1/queues/paged/jobs",
                $$"""{"payload":{{i}},"tags":["{{(i % 3 == 0 ? "gone" : "kept")}}"]}"""
            );
            if (i % 3 != 0)
                kept.Add(i);
            else if (i % 2 == 0)
                await node.Http.SendAsync(new HttpRequestMessage(HttpMethod.Delete, $"/v1/jobs/{put.Json["id"]}"));
        }

        var listed = new List<int>();
        string? cursor = null;
        int pages = 0;
        do
        {
            Reply page = await node.Http.GetReplyAsync(
                "/v1/jobs?queue=paged&tag=kept&limit=7" + (cursor is null ? "" : "&cursor=" + cursor)
            );
            listed.AddRange(page.Json["jobs"]!.AsArray().Select(job => job!["payload"]!.GetValue<int>()));
            cursor = page.Json["next"]?.GetValue<string>();
            if (cursor is not null)
                Assert.Matches("^[A-Za-z0-9._~-]+$", cursor);
            await node.Http.PostAsync("/v1/queues/paged/jobs", """{"payload":1000,"tags":["later"]}""");
            pages++;
        } while (cursor is not null);
        Assert.Equal(kept, listed);
        Assert.Equal((kept.Count + 6) / 7, pages);
    }

    [Fact]
    public async Task JobsCanBeListedNewestFirst()
    {
        for (int i = 0; i < 7; i++)
            await node.Http.PostAsync("/v1/queues/newest/jobs", $$"""{"payload":{{i}}}""");
        Assert.Equal("6, 5, 4, 3, 2, 1, 0", await ListPayloadsAsync("queue=newest&order=newest"));
        Reply first = await node.Http.GetReplyAsync("/v1/jobs?queue=newest&order=newest&limit=3");
        await node.Http.PostAsync("/v1/queues/newest/jobs", """{"payload":7}""");
        Assert.Equal("3, 2, 1, 0", await ListPayloadsAsync($"queue=newest&order=newest&cursor={first.Json["next"]}"));
        Assert.Equal("0, 1, 2, 3, 4, 5, 6, 7", await ListPayloadsAsync("queue=newest&order=oldest"));
    }

    /// <summary>
    /// The queue has more jobs than one internal search of the shard returns. Paging must continue with a second search and still
    /// reach the last job.
    /// </summary>
    [Theory]
    [InlineData("oldest")]
    [InlineData("newest")]
    [InlineData("state")]
    [Trait("Category", "Long")]
    public async Task AListingOfAnyLengthCanBePagedToItsEnd(string order)
    {
        const int Jobs = 66_000;
        string batch = $$"""{"jobs":[{{string.Join(',', Enumerable.Repeat("""{"payload":1}""", 1000))}}]}""";
        for (int i = 0; i < Jobs / 1000; i++)
            Assert.Equal(201, (await node.Http.PostAsync($"/v1/queues/long-{order}/jobs", batch)).Status);
        int listed = 0;
        string? cursor = "";
        while (cursor is not null)
        {
            Reply page = await node.Http.GetReplyAsync($"/v1/jobs?queue=long-{order}&order={order}&limit=1000{cursor}");
            listed += page.Json["jobs"]!.AsArray().Count;
            cursor = page.Json["next"] is { } next ? "&cursor=" + next : null;
        }

        Assert.Equal(Jobs, listed);
    }

    [Fact]
    public async Task EachStateHasItsOwnOrder()
    {
        await node.Http.PostAsync(
            "/v1/queues/own/jobs",
            """
            {"jobs":[
                {"payload":1,"priority":9},{"payload":2,"priority":9},{"payload":3,"type":"t"},{"payload":4,"priority":1},
                {"payload":5,"delayMs":900000},{"payload":6,"delayMs":600000,"type":"t"}]}
            """
        );
        Reply leased = await node.Http.PostAsync("/v1/leases", """{"queues":["own"],"maxJobs":2}""");
        Assert.Equal("1, 2", await ListPayloadsAsync("queue=own&state=leased&order=state"));
        foreach (JsonNode? job in leased.Json["jobs"]!.AsArray())
            await node.Http.PostAsync("/v1/leases/ack", $$"""{"acks":[{"token":"{{job!["lease"]!["token"]}}"}]}""");
        Assert.Equal("4, 3, 6, 5, 2, 1", await ListPayloadsAsync("queue=own&order=state"));
        Assert.Equal("3, 6", await ListPayloadsAsync("queue=own&order=state&type=t"));
        Assert.Equal("5", await ListPayloadsAsync("queue=own&order=state&payloadContains=5"));
        Assert.Equal("", await ListPayloadsAsync("queue=never-heard-of&order=state"));
        Reply first = await node.Http.GetReplyAsync("/v1/jobs?queue=own&order=state&limit=3");
        Assert.Equal("5, 2, 1", await ListPayloadsAsync($"queue=own&order=state&cursor={first.Json["next"]}"));
        Assert.Equal(400, (await node.Http.GetReplyAsync($"/v1/jobs?queue=own&cursor={first.Json["next"]}")).Status);
        Assert.Equal(400, (await node.Http.GetReplyAsync("/v1/jobs?order=state&cursor=1.0.1")).Status);
        Assert.Equal(400, (await node.Http.GetReplyAsync($"/v1/jobs?order=state&tree={first.Json["jobs"]![0]!["id"]}")).Status);
    }

    private async Task<string> ListPayloadsAsync(string query)
    {
        Reply reply = await node.Http.GetReplyAsync("/v1/jobs?" + query);
        Assert.Equal(200, reply.Status);
        return string.Join(", ", reply.Json["jobs"]!.AsArray().Select(job => job!["payload"]!.GetValue<int>()));
    }
}
