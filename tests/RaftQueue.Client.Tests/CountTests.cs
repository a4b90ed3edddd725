using RaftQueue.Client.Administration;

namespace RaftQueue.Client.Tests;

public sealed class CountTests
{
    private const string CountedAt = "2030-01-31T12:00:00.001Z";

    [Fact]
    public async Task ACountAddsUpItsPagesAndLimitsTheChange()
    {
        var servers = new FakeServers(request =>
            request.Method == "POST" ? FakeServers.Json(202, """{"operation":"o"}""")
            : request.Path.Contains("cursor=a", StringComparison.Ordinal)
                ? FakeServers.Json(200, $$"""{"count":2,"countedAt":"{{CountedAt}}"}""")
            : FakeServers.Json(200, $$"""{"count":40,"next":"a","searchedPercent":50,"countedAt":"{{CountedAt}}"}""")
        );
        using RaftQueueClient client = servers.Client();
        var filter = new JobFilter { Schedule = "s", Ids = ["x", "y"] };
        JobCount count = await client.Administration.CountJobsAsync(filter, BulkAction.Retry);
        await client.Administration.ChangeJobsAsync(filter, BulkAction.Retry, new() { CountedAt = count.CountedAt });

        Assert.Equal(42, count.Count);
        Assert.Equal("/v1/jobs/count?schedule=s&id=x&id=y&action=retry&cursor=a", servers.Requests.ElementAt(1).Path);
        Assert.Contains("\"countedAt\":\"2030-01-31T12:00:00.001", servers.Requests.Last().Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AListHasOneOrder()
    {
        var servers = new FakeServers(_ => FakeServers.Json(200, """{"jobs":[]}"""));
        using RaftQueueClient client = servers.Client();
        var options = new ListJobsOptions { InStateOrder = true };
        Assert.Empty(await client.Administration.ListJobsAsync(new JobFilter(), options).ToListAsync());
        Assert.EndsWith("&order=state", servers.Requests.Single().Path, StringComparison.Ordinal);
        Assert.Throws<ArgumentException>(() =>
            client.Administration.ListJobsAsync(new JobFilter(), options with { NewestFirst = true })
        );
    }
}
