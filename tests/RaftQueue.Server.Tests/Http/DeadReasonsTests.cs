using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>
/// Tests the endpoints that group dead jobs by error: <c>GET /v1/queues/{queue}/dead/reasons</c> and <c>GET /v1/dead/reasons</c>.
/// </summary>
public sealed class DeadReasonsTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public async Task DeadJobsAreGroupedByError()
    {
        await CreateDeadJobsAsync("pay", "mail", "Timeout after 31.5 s\n  at Pay()", "Timeout after 4 s\n  at Refund()");
        await CreateDeadJobsAsync(
            "pay",
            "sms",
            "Timeout after 30 s",
            "Order 3f2b8c1e-9b1d-4c5e-8f2a-0123456789ab of cus_9s6XKzkNRiz8i3 is gone",
            ""
        );
        await CreateDeadJobsAsync(
            "pay",
            "sms",
            "Traceback (most recent call last):\n  File \"pay.py\", line 7\nKeyError: 'iban'"
        );
        await CreateDeadJobsAsync("pay-too", "mail", "Timeout after 1 s");
        await node.Http.PostAsync("/v1/queues/pay/jobs", """{"payload":"alive"}""");

        string[] all = ["3 Timeout after # s", "1 KeyError: 'iban'", "1 Order # of # is gone", "1 nacked"];
        Assert.Equal(all, await GetReasonCountsAsync("queues/pay/dead/reasons"));
        Assert.Equal(["2 Timeout after # s"], await GetReasonCountsAsync("queues/pay/dead/reasons?type=mail"));
        Assert.Equal(["1 Order # of # is gone"], await GetReasonCountsAsync("queues/pay/dead/reasons?error=IS%20gone"));
        Assert.Equal(["3 Timeout after # s"], await GetReasonCountsAsync("queues/pay/dead/reasons?error=after%20%23%20s"));
        Assert.Equal("4 Timeout after # s", (await GetReasonCountsAsync("dead/reasons"))[0]);
        Assert.Empty(await GetReasonCountsAsync("queues/never-heard-of/dead/reasons"));
    }

    [Theory]
    [InlineData("HTTP 410 Gone for order 412 after 500 ms", "HTTP 410 Gone for order # after # ms")]
    [InlineData("HTTP/1.1 503 at 12:30:01", "HTTP/1.1 503 at #:#:#")]
    [InlineData("Request 77 failed with status code 429", "Request # failed with status code 429")]
    [InlineData("Response status code does not indicate success: 404 (Not Found).", null)]
    [InlineData("502 Bad Gateway on attempt 3", "502 Bad Gateway on attempt #")]
    [InlineData("Customer 417 not found, status 20260", "Customer # not found, status #")]
    public async Task StatusCodesAreKeptWhileOtherNumbersAreFolded(string error, string? reason)
    {
        string queue = $"codes-{Guid.NewGuid():N}";
        await CreateDeadJobsAsync(queue, "mail", error);
        Assert.Equal([$"1 {reason ?? error}"], await GetReasonCountsAsync($"queues/{queue}/dead/reasons"));
    }

    [Fact]
    public async Task ACommandsErrorIsNamedByItsLastLineAndFoundByAnyLine()
    {
        await CreateDeadJobsAsync("command", "mail", "Uploading part 1 of 3\ncurl: exit 7\n");
        foreach (string text in new[] { "curl: exit #", "exit 7", "part # of #" })
            Assert.Equal(["1 curl: exit #"], await SearchAsync(text));
        foreach (string text in new[] { "part # of all", "of # part" })
            Assert.Empty(await SearchAsync(text));

        Task<string[]> SearchAsync(string text) =>
            GetReasonCountsAsync($"queues/command/dead/reasons?error={Uri.EscapeDataString(text)}");
    }

    [Fact]
    public async Task AJobThatWasEnqueuedDeadHasNoReason()
    {
        await node.Http.PostAsync("/v1/queues/imported/jobs", """{"state":"dead"}""");
        JsonNode reasons = (await node.Http.GetReplyAsync("/v1/queues/imported/dead/reasons")).Json["reasons"]!;
        Assert.Equal(["count", "lastAt", "lastJob"], Assert.Single(reasons.AsArray())!.AsObject().Select(field => field.Key));
    }

    [Fact]
    public async Task EachReasonReportsItsMostRecentJob()
    {
        await CreateDeadJobsAsync("last", "mail", "Gone 1", "Gone 2");
        JsonNode reason = Assert.Single(
            (await node.Http.GetReplyAsync("/v1/queues/last/dead/reasons")).Json["reasons"]!.AsArray()
        )!;
        JsonNode job = (await node.Http.GetReplyAsync($"/v1/jobs/{reason["lastJob"]}")).Json;
        Assert.Equal(
            ("Gone 2", reason["lastAt"]!.GetValue<string>()),
            (job["error"]!.GetValue<string>(), job["finishedAt"]!.GetValue<string>())
        );
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task JobsOfRareReasonsAreCountedTogether()
    {
        string[] words = [.. Enumerable.Range(0, 120).Select(i => $"{(char)('a' + (i / 26))}{(char)('a' + (i % 26))}")];
        await CreateDeadJobsAsync("many", "mail", [.. words, "aa"]);
        JsonNode reply = (await node.Http.GetReplyAsync("/v1/queues/many/dead/reasons")).Json;
        JsonArray reasons = reply["reasons"]!.AsArray();
        Assert.Equal(
            (100, "aa", 2),
            (reasons.Count, reasons[0]!["error"]!.GetValue<string>(), reasons[0]!["count"]!.GetValue<int>())
        );
        Assert.Equal(20, reply["others"]!.GetValue<int>());
    }

    [Theory]
    [InlineData("?state=dead", 400, "invalid_request")]
    [InlineData("/%20/dead/reasons", 404, "queue_not_found")]
    public async Task InvalidRequestsAreRejected(string end, int status, string code)
    {
        Reply reply = await node.Http.GetReplyAsync(end[0] == '?' ? "/v1/dead/reasons" + end : "/v1/queues" + end);
        Assert.Equal((status, code), (reply.Status, reply.Code));
    }

    private async Task<string[]> GetReasonCountsAsync(string path)
    {
        Reply reply = await node.Http.GetReplyAsync("/v1/" + path);
        Assert.Equal(200, reply.Status);
        IEnumerable<string> lines = reply.Json["reasons"]!
            .AsArray()
            .Select(reason => $"{reason!["count"]} {reason["error"] ?? reason["reason"]}");
        return [.. lines.OrderByDescending(line => line[0]).ThenBy(line => line, StringComparer.Ordinal)];
    }

    /// <summary>Creates one dead job per error. An empty string creates a dead job without an error.</summary>
    private async Task CreateDeadJobsAsync(string queue, string type, params string[] errors)
    {
        foreach (string error in errors)
        {
            await node.Http.PostAsync($"/v1/queues/{queue}/jobs", JsonSerializer.Serialize(new { type, maxAttempts = 1 }));
            Reply leased = await node.Http.PostAsync("/v1/leases", JsonSerializer.Serialize(new { queues = new[] { queue } }));
            string token = leased.Json["jobs"]![0]!["lease"]!["token"]!.GetValue<string>();
            object nack = error.Length > 0 ? new { token, error } : new { token, dead = true };
            Reply nacked = await node.Http.PostAsync("/v1/leases/nack", JsonSerializer.Serialize(new { nacks = new[] { nack } }));
            Assert.Equal("ok", nacked.Json["results"]![0]!["status"]!.GetValue<string>());
        }
    }
}
