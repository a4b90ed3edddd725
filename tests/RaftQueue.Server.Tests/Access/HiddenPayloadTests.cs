using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftQueue.Server.Tests.Access;

/// <summary>Tests the indirect ways in which a token without the payloads permission could learn about payloads.</summary>
public sealed class HiddenPayloadTests(SecuredCluster cluster) : IClassFixture<SecuredCluster>
{
    private const string Secret = "confidential";
    private const string WithHeaders = $$"""{"defaults":{"headers":{"{{Secret}}-name":"{{Secret}}"},"priority":3} }""";

    private readonly ApiClient _admin = cluster.Admin;

    /// <summary>A long derived key is a hash, which would confirm a guess just as well.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(2000)]
    public async Task ADerivedKeyCanBeNeitherReadNorProbed(int padding)
    {
        string queue = cluster.NewQueue();
        ApiClient client = await _admin.CreateTokenAsync(queue, "read operate");
        await _admin.OkAsync($"PUT /v1/queues/{queue}", """{"uniqueBy":["/email"]}""");
        string body = JsonSerializer.Serialize(new { payload = new { email = Secret.PadRight(padding, 'x') } });
        JsonNode job = await _admin.OkAsync($"POST /v1/queues/{queue}/jobs", body);
        string key = (string)job["uniqueKey"]!;
        string query = $"?uniqueKey={Uri.EscapeDataString(key)}";
        string bulk = JsonSerializer.Serialize(new { action = "retry", filter = new { queue, uniqueKey = key } });

        Assert.Null((await client.OkAsync($"GET /v1/jobs/{job["id"]}"))["uniqueKey"]);
        Assert.Equal("forbidden", await client.OutcomeAsync($"GET /v1/jobs{query}"));
        Assert.Equal("forbidden", await client.OutcomeAsync($"GET /v1/dead/reasons{query}"));
        Assert.Equal("forbidden", await client.OutcomeAsync("POST /v1/jobs/bulk", bulk));

        Assert.Single((await _admin.OkAsync($"GET /v1/jobs{query}"))["jobs"]!.AsArray());
        await _admin.OkAsync("POST /v1/jobs/bulk", bulk);
        await AssertNotRecordedAsync(padding == 0 ? Secret : key[^64..]);
    }

    [Fact]
    public async Task AnExplicitKeyCanBeSearched()
    {
        ApiClient reader = await _admin.CreateTokenAsync("searching", "read");
        await _admin.OkAsync("POST /v1/queues/explicit/jobs", """{"unique":{"key":"order-7"}}""");
        Assert.Single((await reader.OkAsync("GET /v1/jobs?uniqueKey=order-7"))["jobs"]!.AsArray());
    }

    [Fact]
    public async Task DefaultHeadersAreNeitherShownNorRecorded()
    {
        string queue = cluster.NewQueue();
        ApiClient client = await _admin.CreateTokenAsync(queue, "read operate");
        Assert.Contains(Secret, (await _admin.SendAsync($"PUT /v1/queues/{queue}", WithHeaders)).Text, StringComparison.Ordinal);

        JsonNode shown = await client.OkAsync($"GET /v1/queues/{queue}");
        JsonNode[] others =
        [
            await client.OkAsync("GET /v1/queues"),
            await client.OkAsync($"POST /v1/queues/{queue}/pause"),
            await client.OkAsync($"PATCH /v1/queues/{queue}", """{"maxJobs":1}"""),
            (await client.SqsAsync("GetQueueAttributes", $$"""{"QueueUrl":"{{queue}}","AttributeNames":["All"]}""")).Json,
            (await client.SqsAsync("ListQueueTags", $$"""{"QueueUrl":"{{queue}}"}""")).Json,
        ];

        Assert.Equal("""{"defaults":{"priority":3}} true""", $"{shown["settings"]!.ToJsonString()} {shown["payloadHidden"]}");
        Assert.All(others, static other => Assert.DoesNotContain(Secret, other.ToJsonString(), StringComparison.Ordinal));
        await AssertNotRecordedAsync(Secret);
    }

    [Theory]
    [InlineData("PUT", """{"defaults":{"priority":4}}""", "confidential-name")]
    [InlineData("PUT", "{}", "confidential-name")]
    [InlineData("PATCH", """{"defaults":null}""", "confidential-name")]
    [InlineData("PATCH", """{"defaults":{"headers":{"new":"1"}}}""", "confidential-name new")]
    [InlineData("PUT", """{"defaults":{"headers":{"new":"1"}}}""", "new")]
    [InlineData("PATCH", """{"defaults":{"headers":null}}""", "")]
    public async Task HiddenHeadersChangeOnlyIfTheRequestNamesThem(string method, string body, string expected)
    {
        string queue = cluster.NewQueue(1);
        ApiClient client = await _admin.CreateTokenAsync(queue, "operate");
        await _admin.OkAsync($"PUT /v1/queues/{queue}", WithHeaders);

        await client.OkAsync($"{method} /v1/queues/{queue}", body);

        JsonNode enqueued = await _admin.OkAsync($"POST /v1/queues/{queue}/jobs", "{}");
        JsonNode job = await _admin.OkAsync($"GET /v1/jobs/{enqueued["id"]}");
        Assert.Equal(expected, string.Join(' ', job["headers"]!.AsObject().Select(static header => header.Key)));
    }

    private async Task AssertNotRecordedAsync(string text) =>
        Assert.DoesNotContain(
            (await _admin.AuditAsync()).Select(static entry => entry.ToJsonString()).Concat(cluster.Log.Lines),
            line => line.Contains(text, StringComparison.Ordinal)
        );
}
