using System.Text.Json.Nodes;

namespace RaftQueue.Server.Tests.Access;

/// <summary>Tests the <c>holdsLimit</c> filter of job listings.</summary>
public sealed class LimitHolderTests(SecuredCluster cluster) : IClassFixture<SecuredCluster>
{
    private ApiClient Admin => cluster.Admin;

    [Fact]
    public async Task TheFilterFindsTheLeasedJobsThatHoldAPermit()
    {
        (string first, string second) = (cluster.NewQueue(shard: 0), cluster.NewQueue(shard: 1));
        await Admin.OkAsync("PUT /v1/limits/api:*", """{"concurrency":10}""");
        string own = await StartAsync(first, """{"limits":["other","api:1"]}""");
        string similar = await StartAsync(first, """{"limits":["api:10"]}""");
        await StartAsync(first, "{}");
        string inherited = await StartAsync(second, "{}");
        await Admin.OkAsync($"PUT /v1/queues/{second}", """{"defaults":{"limits":["api:1"]}}""");
        await Admin.OkAsync($"POST /v1/queues/{first}/jobs", """{"limits":["api:1"]}""");

        await AssertHoldersAsync(Admin, "api:1", own, inherited);
        await AssertHoldersAsync(Admin, "api:*", own, similar, inherited);
        await AssertHoldersAsync(Admin, $"api:1&queue={second}", inherited);
        await AssertHoldersAsync(Admin, "api:1&state=ready");
        await AssertHoldersAsync(await Admin.CreateTokenAsync("reader", "read", first), "api:1", own);

        await Admin.OkAsync($"DELETE /v1/jobs/{own}?force=true");
        await AssertHoldersAsync(Admin, "api:1", inherited);
    }

    [Theory]
    [InlineData("GET /v1/jobs?holdsLimit=", null)]
    [InlineData("GET /v1/jobs?holdsLimit=a,b", null)]
    [InlineData("POST /v1/jobs/bulk", """{"action":"cancel","filter":{"queue":"q","holdsLimit":"api:1"}}""")]
    public async Task AnInvalidUseIsRejected(string request, string? json) =>
        Assert.Equal(400, (await Admin.SendAsync(request, json)).Status);

    private static async Task AssertHoldersAsync(ApiClient client, string query, params string[] expected)
    {
        JsonArray jobs = (await client.OkAsync($"GET /v1/jobs?holdsLimit={query}"))["jobs"]!.AsArray();
        Assert.Equal(expected.Order(), jobs.Select(job => (string)job!["id"]!).Order());
    }

    private async Task<string> StartAsync(string queue, string job)
    {
        await Admin.OkAsync($"POST /v1/queues/{queue}/jobs", job);
        JsonNode leased = await Admin.OkAsync("POST /v1/leases", $$"""{"queues":["{{queue}}"],"leaseMs":3600000}""");
        return (string)leased["jobs"]![0]!["id"]!;
    }
}
