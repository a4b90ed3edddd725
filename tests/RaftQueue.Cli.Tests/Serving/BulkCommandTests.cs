using System.Text.Json.Nodes;
using RaftQueue.Client;
using RaftQueue.Client.Leases;

namespace RaftQueue.Cli.Tests;

[Trait("Category", "Long")]
public sealed class BulkCommandTests(LocalCluster cluster) : IClassFixture<LocalCluster>
{
    [Fact]
    public async Task JobsInABackoffAreRetriedNow()
    {
        using var client = new RaftQueueClient(cluster.Http(1));
        (await cluster.CommandAsync("enqueue", "outage", "1")).Ok();
        JobInfo job = Assert.Single(await client.Leases.LeaseAsync(new LeaseRequest(["outage"])));
        await client.Leases.NackAsync(new Nack(job.Lease!.Token!) { Delay = TimeSpan.FromHours(1) });
        Assert.Contains("--retrying", (await cluster.CommandAsync("job", "retry", job.Id)).Error, StringComparison.Ordinal);
        Assert.Contains("--retrying", (await cluster.CommandAsync("jobs", "retry", "outage")).Error, StringComparison.Ordinal);
        Assert.Equal("1 job", (await cluster.CommandAsync("jobs", "retry", "outage", "--retrying")).Ok());
        Assert.Equal(1, await cluster.CountAsync("outage", "ready"));
    }

    [Fact]
    public async Task EachPageOfALongCountCanComeFromAnotherNode()
    {
        using var client = new RaftQueueClient(cluster.Http(1));
        var job = new NewJob { Payload = JsonText.Parse($"\"{new string('x', 65_536)}needle\"") };
        for (int batch = 0; batch < 30; batch++)
            await client.EnqueueBatchAsync("haystack", [.. Enumerable.Repeat(job, 10)]);
        using var http = new HttpClient();
        List<JsonNode> pages = [];
        for (string? cursor = ""; cursor is not null; cursor = pages[^1]["next"] is { } next ? $"&cursor={next}" : null)
        {
            var address = new Uri(cluster.Http(1 + (pages.Count % 3)), $"v1/jobs/count?payloadContains=needle{cursor}");
            pages.Add(JsonNode.Parse(await http.GetStringAsync(address))!);
        }

        Assert.InRange(pages.Count, 3, 300);
        Assert.Equal(300, pages.Sum(page => (int)page["count"]!));
        Assert.Equal("300", (await cluster.CommandAsync("jobs", "count", "--payload-contains", "needle")).Ok());
    }

    [Fact]
    public async Task ACancelDoesNotReportTheJobsThatItReached()
    {
        using var client = new RaftQueueClient(cluster.Http(1));
        foreach (string type in new[] { "a", "a", "b" })
            (await cluster.CommandAsync("enqueue", "reached", "1", "--type", type)).Ok();
        Assert.Single(await client.Leases.LeaseAsync(new LeaseRequest(["reached"])));
        Run.Result result = await cluster.CommandAsync("jobs", "cancel", "reached", "--type", "a");
        Assert.Equal("2 jobs", result.Ok());
        Assert.DoesNotContain("match", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ACancelReportsTheJobsThatStillMatch()
    {
        // One body serves as the response to the bulk request, the operation and the listing.
        const string Body = """
            {"operation":"o","state":"done","matched":55,"changed":55,"skipped":0,
             "jobs":[{"id":"a"},{"id":"b"},{"id":"c","cancelRequested":true}]}
            """;
        using var server = new FixedResponseServer($"HTTP/1.1 200 OK\r\nContent-Length: {Body.Length}\r\n\r\n{Body}");
        Run.Result result = await Run.ToEndAsync("jobs", "cancel", "--tag", "chain", "--server", server.Address);
        Assert.Equal("55 jobs", result.Ok());
        Assert.Contains("the filter still matches at least 2 unfinished jobs", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AnUnknownStateOfTheOperationEndsTheWait()
    {
        const string Body = """{"operation":"o","state":"failed","matched":0,"changed":0,"skipped":0}""";
        using var server = new FixedResponseServer($"HTTP/1.1 200 OK\r\nContent-Length: {Body.Length}\r\n\r\n{Body}");
        Run.Result result = await Run.ToEndAsync("jobs", "delete", "mail", "--server", server.Address);
        Assert.Equal(3, result.Code);
        Assert.Contains("operation o is in a state", result.Error, StringComparison.Ordinal);
    }
}
