using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Access;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests forced cancels, the expiry of released jobs, and the expiry of a last attempt.</summary>
public sealed class LeaseEndTests(SecuredCluster cluster) : IClassFixture<SecuredCluster>
{
    private ApiClient Admin => cluster.Admin;

    [Theory]
    [InlineData("DELETE /v1/jobs/$id?force=true", "cancelled")]
    [InlineData("DELETE /v1/queues/$queue?force=true", "dead")]
    public async Task ForceEndsALeaseForAllShards(string request, string dependentState)
    {
        (string queue, string other) = (cluster.NewQueue(0), cluster.NewQueue(1));
        string limited = $$"""{"limits":["{{queue}}"]}""";
        await Admin.OkAsync($"PUT /v1/limits/{queue}", """{"concurrency":1,"scope":"cluster"}""");
        string id = await EnqueueAsync(queue, limited);
        string token = await LeaseAsync(queue);
        string dependent = await EnqueueAsync(other, $$"""{"dependsOn":["{{id}}"]}""");
        await EnqueueAsync(other, limited);

        await Admin.OkAsync(
            request.Replace("$id", id, StringComparison.Ordinal).Replace("$queue", queue, StringComparison.Ordinal)
        );

        await LeaseAsync(other);
        Assert.Equal(dependentState, await FinalStateAsync(dependent));
        JsonNode ack = await Admin.OkAsync("POST /v1/leases/ack", $$"""{"acks":[{"token":"{{token}}"}]}""");
        Assert.Equal("lease_lost", (string?)ack["results"]![0]!["status"]);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AReleasedJobExpiresUnlessItsHandlerHadStarted()
    {
        string queue = cluster.NewQueue();
        string started = await EnqueueAsync(queue, """{"expireAfterMs":3000}""");
        string startedToken = await LeaseAsync(queue);
        string unstarted = await EnqueueAsync(queue, """{"expireAfterMs":3000}""");

        await Admin.OkAsync(
            "POST /v1/leases/release",
            $$"""{"releases":[{"token":"{{await LeaseAsync(queue)}}"},{"token":"{{startedToken}}","started":true}]}"""
        );

        Assert.Equal("dead", await FinalStateAsync(unstarted));
        Assert.Equal("ready", (string?)(await Admin.OkAsync($"GET /v1/jobs/{started}"))["state"]);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AnExtendReportsMayFinishOnlyWhileTheJobIsDeadBecauseOfThatLease()
    {
        (string Id, string Token) first = await ExpireAsync(cluster.NewQueue(0));
        (string Id, string Token) second = await ExpireAsync(cluster.NewQueue(1));
        (string Id, string Token) timedOut = await ExpireAsync(cluster.NewQueue(0), ",\"timeoutMs\":100", leaseMs: 600_000);
        string queue = cluster.NewQueue(0);
        (string Id, string Token) retried = await ExpireAsync(queue);
        await Admin.OkAsync($"POST /v1/jobs/{retried.Id}/retry");
        await LeaseAsync(queue, leaseMs: 100);
        Assert.Equal("dead", await FinalStateAsync(retried.Id));

        string source = cluster.NewQueue(0);
        await Admin.OkAsync($"PUT /v1/queues/{source}", $$"""{"deadLetterQueue":"{{cluster.NewQueue(0)}}"}""");
        string moved = await EnqueueAsync(source, """{"maxAttempts":1}""");
        string movedToken = await LeaseAsync(source, leaseMs: 100);
        Assert.Equal("cancelled", await FinalStateAsync(moved));

        string[] tokens = ["malformed", timedOut.Token, second.Token, retried.Token, first.Token, movedToken];
        string extends = string.Join(',', tokens.Select(token => $$"""{"token":"{{token}}","leaseMs":1000}"""));
        JsonArray results = (await Admin.OkAsync("POST /v1/leases/extend", $$"""{"extends":[{{extends}}]}"""))[
            "results"
        ]!.AsArray();

        Assert.All(results, result => Assert.Equal("lease_lost", (string?)result!["status"]));
        Assert.Equal([null, null, true, null, true, null], results.Select(result => (bool?)result!["mayFinish"]));

        async Task<(string, string)> ExpireAsync(string name, string fields = "", int leaseMs = 100)
        {
            string id = await EnqueueAsync(name, $$"""{"maxAttempts":1{{fields}}}""");
            string token = await LeaseAsync(name, leaseMs);
            Assert.Equal("dead", await FinalStateAsync(id));
            return (id, token);
        }
    }

    private async Task<string?> FinalStateAsync(string id) =>
        (string?)(await Admin.OkAsync($"GET /v1/jobs/{id}?waitMs=20000"))["state"];

    private async Task<string> EnqueueAsync(string queue, string job) =>
        (string)(await Admin.OkAsync($"POST /v1/queues/{queue}/jobs", job))["id"]!;

    private async Task<string> LeaseAsync(string queue, int leaseMs = 600_000)
    {
        JsonNode reply = await Admin.OkAsync(
            "POST /v1/leases",
            $$"""{"queues":["{{queue}}"],"leaseMs":{{leaseMs}},"waitMs":20000}"""
        );
        return (string)Assert.Single(reply["jobs"]!.AsArray())!["lease"]!["token"]!;
    }
}
