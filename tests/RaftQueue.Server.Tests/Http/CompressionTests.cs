using System.IO.Compression;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests which responses are compressed.</summary>
public sealed class CompressionTests(TestNode node) : IClassFixture<TestNode>
{
    private const int Queues = 20;

    [Theory]
    [InlineData("queues?hideHeaders=true", "br, GZIP;q=0.5", true)]
    [InlineData("queues?hideHeaders=true", "gzip;q=0", false)]
    [InlineData("queues?hideHeaders=true", "identity", false)]
    [InlineData("queues?hideHeaders=true", ";;", false)]
    [InlineData("stats/workers", "gzip", true)]
    [InlineData("queues", "gzip", false)]
    [InlineData("jobs?state=leased&limit=20", "gzip", false)]
    public async Task OnlyPolledListsWithoutSecretsAreCompressed(string path, string accepted, bool isCompressed)
    {
        await Task.WhenAll(Enumerable.Range(0, Queues).Select(i => CreateQueueAsync($"queue-{i}")));
        using var http = new HttpClient { BaseAddress = node.Http.BaseAddress };
        http.DefaultRequestHeaders.TryAddWithoutValidation("Accept-Encoding", accepted);
        using HttpResponseMessage response = await http.GetAsync(new Uri($"/v1/{path}", UriKind.Relative));
        Assert.Equal(isCompressed ? "gzip" : null, response.Content.Headers.ContentEncoding.SingleOrDefault());
        await using Stream body = await response.Content.ReadAsStreamAsync();
        await using Stream json = isCompressed ? new GZipStream(body, CompressionMode.Decompress) : body;
        JsonNode list = (await JsonNode.ParseAsync(json))![0]!;
        Assert.Equal(Queues, list.AsArray().Count);
        bool hasSecrets = path == "queues" || path.StartsWith("jobs", StringComparison.Ordinal);
        Assert.Equal(hasSecrets, list.ToJsonString().Contains("s3cret", StringComparison.Ordinal));
    }

    [Fact]
    public async Task HidingHeadersKeepsTheOtherSettingsAndThePages()
    {
        await Task.WhenAll(CreateQueueAsync("queue-0"), CreateQueueAsync("queue-1"));
        JsonNode page = (await node.Http.GetReplyAsync("/v1/queues?hideHeaders=true&limit=1")).Json;
        JsonNode queue = (await node.Http.GetReplyAsync($"/v1/queues?hideHeaders=true&cursor={page["next"]}")).Json["queues"]![
            0
        ]!;
        Assert.Equal("queue-1 true 99", $"{queue["name"]} {queue["payloadHidden"]} {queue["settings"]!["concurrency"]}");
        Assert.Equal(400, (await node.Http.GetReplyAsync("/v1/queues?hideHeaders=yes")).Status);
    }

    private async Task CreateQueueAsync(string name)
    {
        byte[] settings = """{"concurrency":99,"defaults":{"headers":{"Authorization":"s3cret"}}}"""u8.ToArray();
        await node.Http.SendAsync(HttpMethod.Put, $"/v1/queues/{name}", settings, "application/json");
        await node.Http.PostAsync($"/v1/queues/{name}/jobs", "{}");
        await node.Http.PostAsync("/v1/leases", JsonSerializer.Serialize(new { queues = new[] { name }, leaseMs = 600_000 }));
    }
}
