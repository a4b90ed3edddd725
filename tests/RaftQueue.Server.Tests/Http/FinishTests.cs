using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests lease requests that also ack or nack earlier jobs before leasing new ones.</summary>
public sealed class FinishTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public async Task JobsAreFinishedAndTheNextOnesLeased()
    {
        string[] tokens = await TokensAsync("next", 4, """{"payload":"next"}""");
        Reply reply = await LeaseAsync(
            $$"""
            {"queues":["next"],"waitMs":60000,"finish":{
              "acks":[{"token":"{{tokens[0]}}","result":{"r" : 1.0} }],
              "nacks":[{"token":"{{tokens[1]}}","delayMs":60000,"error":"no"},{"token":"{{tokens[2]}}","dead":true}],
              "reschedules":[{"token":"{{tokens[3]}}","delayMs":60000}]} }
            """
        );
        Assert.Equal(["jobs", "results"], reply.Json.AsObject().Select(member => member.Key));
        Assert.Equal("next", Assert.Single(reply.Json["jobs"]!.AsArray())!["payload"]!.GetValue<string>());
        Assert.Equal(tokens.Select(token => $"{token} ok"), Results(reply));
        Assert.Matches("^0:[0-9]+$", reply.Header("RaftQueue-Index")!);
        JsonObject counts = (await node.Http.GetReplyAsync("/v1/queues/next")).Json["counts"]!.AsObject();
        Assert.Equal((1, 1, 2, 1), (Count("succeeded"), Count("dead"), Count("scheduled"), Count("leased")));
        int Count(string state) => counts[state]!.GetValue<int>();
    }

    /// <summary>
    /// The acks in a lease request take effect before its long poll ends, and a client disconnect does not undo them.
    /// </summary>
    [Fact]
    public async Task JobsAreFinishedWhileTheRequestStillWaits()
    {
        string[] tokens = await TokensAsync("waits", 1);
        using var disconnect = new CancellationTokenSource();
        using var body = new StringContent(
            $$"""{"queues":["waits"],"waitMs":60000,"finish":{"acks":[{"token":"{{tokens[0]}}"}]} }""",
            Encoding.UTF8,
            "application/json"
        );
        Task<HttpResponseMessage> waiting = node.Http.PostAsync(new Uri("/v1/leases", UriKind.Relative), body, disconnect.Token);
        while ((await node.Http.GetReplyAsync("/v1/queues/waits")).Json["succeededTotal"]!.GetValue<int>() == 0)
            await Task.Delay(10);
        Assert.False(waiting.IsCompleted);
        await disconnect.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        Assert.Equal(
            ["lease_lost"],
            Statuses(await node.Http.PostAsync("/v1/leases/nack", $$"""{"nacks":[{"token":"{{tokens[0]}}"}]}"""))
        );
    }

    [Theory]
    [InlineData("""{"token":"garbage"}""", "lease_lost")]
    [InlineData("""{"token":"TOKEN","delayMs":-1}""", "invalid")]
    public async Task AFailedFinishReturnsWithoutWaitingForJobs(string nack, string status)
    {
        string[] tokens = await TokensAsync($"memo-{status}", 2);
        Reply reply = await LeaseAsync(
                $$"""{"queues":["memo-{{status}}"],"waitMs":60000,"finish":{"acks":[{"token":"{{tokens[0]}}"}],"nacks":[{{nack.Replace("TOKEN", tokens[1], StringComparison.Ordinal)}}]} }"""
            )
            .WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Equal(["ok", status], Statuses(reply));
        Assert.Empty(reply.Json["jobs"]!.AsArray());
    }

    [Fact]
    public async Task CapacityFreedByAFinishedJobIsAvailableImmediately()
    {
        await node.Http.SendAsync(HttpMethod.Put, "/v1/queues/slot", """{"concurrency":1}"""u8.ToArray(), "application/json");
        string[] tokens = await TokensAsync("slot", 1, "{}");
        Reply reply = await LeaseAsync($$"""{"queues":["slot"],"finish":{"acks":[{"token":"{{tokens[0]}}"}]} }""");
        Assert.Single(reply.Json["jobs"]!.AsArray());
    }

    /// <summary>
    /// The first request nacks a job and leases it again, which invalidates the old token. The repeated request succeeds only
    /// because its idempotency key replays the first outcome.
    /// </summary>
    [Fact]
    public async Task ARepeatedRequestReplaysTheFirstOutcome()
    {
        string[] tokens = await TokensAsync("repeat", 1);
        string body = $$"""{"queues":["repeat"],"waitMs":0,"finish":{"nacks":[{"token":"{{tokens[0]}}","delayMs":0}]} }""";
        Reply first = await LeaseAsync(body, "repeat");
        Reply again = await LeaseAsync(body.Replace("\"waitMs\":0", "\"waitMs\":60000", StringComparison.Ordinal), "repeat");
        Assert.Equal(["ok"], Statuses(first));
        Assert.Equal(["ok"], Statuses(again));
        Assert.Equal((Token(first), "true"), (Token(again), again.Header("Idempotency-Replayed")));
        Assert.Equal(first.Header("RaftQueue-Index"), again.Header("RaftQueue-Index"));
    }

    [Fact]
    public async Task AnotherBodyUnderTheSameKeyFinishesNothing()
    {
        string[] tokens = await TokensAsync("other", 2, "{}");
        string body = $$"""{"queues":["other"],"finish":{"acks":[{"token":"{{tokens[0]}}"}]} }""";
        Assert.Equal(200, (await LeaseAsync(body, "other")).Status);
        foreach (
            string other in new[]
            {
                body.Replace(tokens[0], tokens[1], StringComparison.Ordinal),
                body.Replace("[\"other\"]", "[\"another\"]", StringComparison.Ordinal),
                """{"queues":["other"]}""",
            }
        )
        {
            Reply conflict = await LeaseAsync(other, "other");
            Assert.Equal((409, "idempotency_conflict"), (conflict.Status, conflict.Code));
        }

        Assert.Equal(1, (await node.Http.GetReplyAsync("/v1/queues/other")).Json["succeededTotal"]!.GetValue<int>());
    }

    [Fact]
    public async Task MessagePackIsSupported()
    {
        string[] tokens = await TokensAsync("packed", 1, "{}");
        byte[] body = Pack.Map(
            ("queues", Pack.Array(Pack.Text("packed"))),
            ("finish", Pack.Map(("acks", Pack.Array(Pack.Map(("token", Pack.Text(tokens[0])), ("result", Pack.Text("[ 1]")))))))
        );
        for (int i = 0; i < 2; i++)
        {
            Reply reply = await node.Http.SendAsync(
                HttpMethod.Post,
                "/v1/leases",
                body,
                "application/msgpack",
                ("Accept", "application/json"),
                ("Idempotency-Key", "packed")
            );
            Assert.Equal(["ok"], Statuses(reply));
            Assert.Single(reply.Json["jobs"]!.AsArray());
        }
    }

    [Fact]
    public async Task AnEmptyFinishIsAccepted()
    {
        Reply reply = await LeaseAsync("""{"queues":["idle"],"finish":{"acks":[],"nacks":null}}""");
        Assert.Equal("""{"jobs":[],"results":[]}""", reply.Text);
        Assert.Equal("""{"jobs":[]}""", (await LeaseAsync("""{"queues":["idle"],"finish":null}""")).Text);
    }

    [Fact]
    public async Task JobsAreFinishedEvenIfLeasingIsRejected()
    {
        var full = new TestNode(new Dictionary<string, string?> { ["RaftQueue:MaxPendingRequests"] = "16" });
        await full.InitializeAsync();
        string[] tokens = await TokensAsync("busy", 1, "{}", full);
        Task<Reply>[] waiting =
        [
            .. Enumerable
                .Range(0, 16)
                .Select(i =>
                    full.Http.PostAsync("/v1/leases", $$"""{"queues":["empty"],"waitMs":60000,"worker":"idle-{{i}}"}""")
                ),
        ];
        while ((await full.Http.GetReplyAsync("/v1/leases/waiting")).Text.Split("idle-").Length <= waiting.Length)
            await Task.Delay(10);
        Assert.Equal(503, (await full.Http.PostAsync("/v1/leases", """{"queues":["busy"]}""")).Status);
        Reply reply = await full.Http.PostAsync(
            "/v1/leases",
            $$"""{"queues":["busy"],"finish":{"acks":[{"token":"{{tokens[0]}}"}]} }"""
        );
        Assert.Equal(["ok"], Statuses(reply));
        Assert.Empty(reply.Json["jobs"]!.AsArray());
        Assert.InRange(reply.Json["retryAfterMs"]!.GetValue<int>(), 1, 60_000);
        await full.Host.StopAsync("test");
        await Task.WhenAll(waiting);
        await full.DisposeAsync();
    }

    /// <summary>Enqueues and leases jobs, optionally enqueues one more job, and returns the lease tokens.</summary>
    private async Task<string[]> TokensAsync(string queue, int jobs, string? then = null, TestNode? other = null)
    {
        HttpClient http = (other ?? node).Http;
        await http.PostAsync($"/v1/queues/{queue}/jobs", $$"""{"jobs":[{{string.Join(',', Enumerable.Repeat("{}", jobs))}}]}""");
        Reply leased = await http.PostAsync("/v1/leases", $$"""{"queues":["{{queue}}"],"maxJobs":{{jobs}}}""");
        if (then is not null)
            await http.PostAsync($"/v1/queues/{queue}/jobs", then);
        return [.. leased.Json["jobs"]!.AsArray().Select(job => job!["lease"]!["token"]!.GetValue<string>())];
    }

    private Task<Reply> LeaseAsync(string json, string? key = null) =>
        node.Http.PostAsync("/v1/leases", json, key is null ? [] : [("Idempotency-Key", key)]);

    private static string Token(Reply reply) =>
        Assert.Single(reply.Json["jobs"]!.AsArray())!["lease"]!["token"]!.GetValue<string>();

    private static IEnumerable<string> Statuses(Reply reply) => Results(reply).Select(result => result.Split(' ')[1]);

    private static IEnumerable<string> Results(Reply reply)
    {
        Assert.True(reply.Status == 200, reply.Text);
        return reply.Json["results"]!.AsArray().Select(result => $"{result!["token"]} {result["status"]}");
    }
}
