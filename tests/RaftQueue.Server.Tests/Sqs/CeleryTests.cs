using System.Globalization;
using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>Checks that the task metadata in a Celery message is applied to its job.</summary>
public sealed class CeleryTests(TestNode node) : IClassFixture<TestNode>
{
    private readonly HttpClient _http = node.Http;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ATaskSetsTheJobTypePriorityAndDueTime(bool isBase64)
    {
        DateTimeOffset due = DateTimeOffset.UtcNow.AddHours(2);
        string body = TaskText("shop.tasks.remind", due, due.AddMinutes(5), priority: 7);
        string sent = isBase64 ? Convert.ToBase64String(Encoding.UTF8.GetBytes(body)) : body;
        string id = await _http.SendTextAsync("celery", sent);
        JsonNode job = (await _http.GetReplyAsync($"/v1/jobs/{id}")).Json;
        Assert.Equal(
            ("shop.tasks.remind", 7, "scheduled"),
            (job["type"]!.GetValue<string>(), job["priority"]!.GetValue<int>(), job["state"]!.GetValue<string>())
        );
        Assert.Equal(
            due.ToUnixTimeMilliseconds(),
            DateTimeOffset.Parse(job["runAt"]!.GetValue<string>(), CultureInfo.InvariantCulture).ToUnixTimeMilliseconds()
        );
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task ACountdownRunsOnceAndAtItsTime()
    {
        var due = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.ToUnixTimeSeconds() + 3);
        string body = TaskText("t", due, null, priority: 0);
        string id = await _http.SendTextAsync("countdown", body);
        Assert.Equal(body, (await _http.ReceiveAsync("countdown", ""","WaitTimeSeconds":50"""))!["Body"]!.GetValue<string>());
        JsonNode job = (await _http.GetReplyAsync($"/v1/jobs/{id}")).Json;
        Assert.InRange(job["startedAt"]!.GetValue<DateTimeOffset>(), due, DateTimeOffset.MaxValue);
        Assert.Equal(1, job["attempt"]!.GetValue<int>());
    }

    /// <summary>Only a worker can record an expired task as revoked. Otherwise its result would be pending forever.</summary>
    [Fact]
    public async Task AnExpiredTaskIsDelivered()
    {
        string body = TaskText("t", null, DateTimeOffset.UtcNow.AddSeconds(-1), priority: 0);
        string id = await _http.SendTextAsync("expired", body);
        Assert.Equal("ready", (await _http.GetReplyAsync($"/v1/jobs/{id}?waitMs=200")).Json["state"]!.GetValue<string>());
        Assert.Equal(body, (await _http.ReceiveAsync("expired"))?["Body"]!.GetValue<string>());
    }

    [Theory]
    [InlineData("""{"task":"t"}""")]
    [InlineData("""{"headers":{"task":7,"id":"1"},"properties":{}}""")]
    [InlineData("""{"headers":{"task":"","id":"1"},"properties":{}}""")]
    [InlineData("""{"headers":{"task":"t","id":"1"}}""")]
    [InlineData("""{"headers":"\"task\""}""")]
    [InlineData("eyJ0YXNrIjp9")]
    public async Task OtherMessagesAreUnchanged(string body)
    {
        string id = await _http.SendTextAsync("others", body);
        Assert.Null((await _http.GetReplyAsync($"/v1/jobs/{id}")).Json["type"]);
        Assert.Equal(body, (await _http.ReceiveAsync("others"))!["Body"]!.GetValue<string>());
    }

    [Theory]
    [InlineData("\"soon\"", "\"-1\"", "1e99")]
    [InlineData("7", "{}", "null")]
    public async Task ATaskWithInvalidTimesIsStillRecognized(string eta, string expires, string priority)
    {
        string id = await _http.SendTextAsync(
            "odd",
            $$"""{"headers":{"task":"t","id":"1","eta":{{eta}},"expires":{{expires}}},"properties":{"priority":{{priority}} } }"""
        );
        Assert.Equal("t", (await _http.GetReplyAsync($"/v1/jobs/{id}")).Json["type"]!.GetValue<string>());
    }

    private static string TaskText(string name, DateTimeOffset? due, DateTimeOffset? expires, int priority) =>
        new JsonObject
        {
            ["body"] = "W1sxLCAxXSwge30sIHt9XQ==",
            ["content-type"] = "application/json",
            ["headers"] = new JsonObject
            {
                ["lang"] = "py",
                ["task"] = name,
                ["id"] = "5c1f",
                ["eta"] = due?.ToString("O"),
                ["expires"] = expires?.ToString("O"),
                ["retries"] = 0,
            },
            ["properties"] = new JsonObject
            {
                ["correlation_id"] = "5c1f",
                ["priority"] = priority,
                ["delivery_tag"] = "9",
            },
        }.ToJsonString();
}
