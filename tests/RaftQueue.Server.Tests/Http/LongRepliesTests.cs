using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Checks that responses of several megabytes arrive intact.</summary>
public sealed class LongRepliesTests : IAsyncLifetime
{
    private readonly TestNode _node = new();

    public Task InitializeAsync() => _node.InitializeAsync();

    public Task DisposeAsync() => _node.DisposeAsync();

    [Fact]
    [Trait("Category", "Long")]
    public async Task LeasesThatExpandGreatlyInJsonAreReturnedInFull()
    {
        const int jobs = 60;
        string tag = new('\u0001', 60);
        string[] tags = [.. Enumerable.Range(10, 89).Select(i => $"{i}{tag}")];
        var job = new JsonObject
        {
            ["payload"] = 1,
            ["headers"] = new JsonObject { ["h"] = new string('\u0001', 4_000) },
            ["tags"] = new JsonArray([.. tags.Select(one => (JsonNode)one)]),
        };
        for (int i = 0; i < jobs; i++)
            Assert.Equal(201, (await _node.Http.PostAsync("/v1/queues/q/jobs", job.ToJsonString())).Status);
        using var request = new HttpRequestMessage(HttpMethod.Post, "/v1/leases")
        {
            Content = new StringContent("""{"queues":["q"],"maxJobs":100}""", Encoding.UTF8, "application/json"),
        };
        using HttpResponseMessage reply = await _node.Http.SendAsync(request);
        byte[] body = await reply.Content.ReadAsByteArrayAsync();
        Assert.InRange(body.Length, 3_000_000, 4_000_000);
        Assert.Equal(body.Length, reply.Content.Headers.ContentLength);
        JsonArray leased = JsonNode.Parse(body)!["jobs"]!.AsArray();
        Assert.Equal(jobs, leased.Select(one => one!["id"]!.GetValue<string>()).Distinct().Count());
        Assert.All(leased, one => Assert.Equal(tags, one!["tags"]!.AsArray().Select(text => text!.GetValue<string>())));
        Assert.All(leased, one => Assert.Equal(4_000, one!["headers"]!["h"]!.GetValue<string>().Length));
    }
}
