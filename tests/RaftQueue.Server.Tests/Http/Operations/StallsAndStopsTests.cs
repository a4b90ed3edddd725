using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

public sealed class StallsAndStopsTests
{
    [Fact]
    [Trait("Category", "Long")]
    public async Task AStalledBodyTimesOut()
    {
        var node = new TestNode(new Dictionary<string, string?> { ["RaftQueue:HttpLimits:BodyGraceMs"] = "1100" });
        await node.InitializeAsync();
        using RawConnection connection = await RawConnection.OpenAsync(node.Host.Address);
        await connection.SendAsync(
            Encoding.ASCII.GetBytes(
                "POST /v1/queues/q/jobs HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
                    + "Content-Length: 1000\r\n\r\n{\"payload\":"
            )
        );
        string reply = await connection.ReceiveAsync();
        Assert.StartsWith("HTTP/1.1 503", reply, StringComparison.Ordinal);
        Assert.Contains("\"code\":\"overloaded\"", reply, StringComparison.Ordinal);
        Assert.Equal(404, (await node.Http.GetReplyAsync("/v1/queues/q")).Status);
        await node.DisposeAsync();
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task StalledHeadersTimeOut()
    {
        var node = new TestNode(new Dictionary<string, string?> { ["RaftQueue:HttpLimits:HeadersTimeoutMs"] = "1100" });
        await node.InitializeAsync();
        using RawConnection connection = await RawConnection.OpenAsync(node.Host.Address);
        await connection.SendAsync("GET /v1/queues HTTP/1.1\r\nHost: localhost\r\nAcc"u8.ToArray());
        Assert.StartsWith("HTTP/1.1 408", await connection.ReceiveAsync(), StringComparison.Ordinal);
        await node.DisposeAsync();
    }

    [Fact]
    public async Task ShutdownCompletesWaitingRequests()
    {
        // The shutdown's drain timeout (45 s) is shorter than the requests' `waitMs` (60 s). A request that the shutdown fails to
        // complete is therefore aborted, which fails the test, instead of ending by itself.
        var node = new TestNode(new Dictionary<string, string?> { ["RaftQueue:DrainMs"] = "45000" });
        await node.InitializeAsync();
        Reply put = await node.Http.PostAsync("/v1/queues/other/jobs", "{}");
        await node.Http.SendAsync(
            HttpMethod.Put,
            "/v1/queues/other",
            "{\"maxJobs\":1,\"onFull\":\"wait\"}"u8.ToArray(),
            "application/json"
        );
        Task<Reply> lease = node.Http.PostAsync("/v1/leases", """{"queues":["empty"],"waitMs":60000,"worker":"idle"}""");
        await node.Http.GetContainingAsync("/v1/leases/waiting", "idle");
        // A request still counts as in flight just after its response, and must not be mistaken for one of the next three.
        await Eventually.TrueAsync(() => node.Host.RequestsInFlight == 1);
        Task<Reply> job = node.Http.GetReplyAsync(
            $"/v1/jobs/{put.Json["id"]!.GetValue<string>()}?waitMs=60000&consistency=stale"
        );
        Task<Reply> keyed = node.Http.PostAsync(
            "/v1/leases",
            """{"queues":["empty"],"waitMs":60000}""",
            ("Idempotency-Key", "k")
        );
        Task<Reply> enqueue = node.Http.PostAsync("/v1/queues/other/jobs?waitMs=60000", "{}");
        await Eventually.TrueAsync(() => node.Host.RequestsInFlight == 4);
        Task stopped = node.Host.StopAsync("test");
        Reply response = await lease;
        Assert.Equal((200, "{\"jobs\":[]}"), (response.Status, response.Text));
        Assert.True((await keyed).Status is 200 or 503, (await keyed).Text);
        Assert.True((await enqueue).Status is 429 or 503, (await enqueue).Text);
        Reply held = await job;
        Assert.True(held.Status is 200 or 503, held.Text);
        await stopped;
        await node.DisposeAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public async Task AStoppingNodeReplaysKeyedLeasesButKeepsNoNewOnes(bool keyed)
    {
        const string body = """{"queues":["work"],"leaseMs":60000}""";
        (string, string)[] key = keyed ? [("Idempotency-Key", "k")] : [];
        var node = new TestNode();
        await node.InitializeAsync();
        await node.Http.PostAsync("/v1/queues/work/jobs", "{}");
        Reply first = await node.Http.PostAsync("/v1/leases", body, ("Idempotency-Key", "k"));
        string token = first.Json["jobs"]![0]!["lease"]!["token"]!.GetValue<string>();
        await node.Http.PostAsync("/v1/queues/work/jobs", "{}");
        node.Host.Server.BeginStop();
        Reply lease = await node.Http.PostAsync("/v1/leases", body, key);

        // The node is stopping. A repeated lease request with an idempotency key still gets its original lease. A request without
        // a key gets 503, so that the client leases the available job from another node.
        Assert.Equal(keyed ? 200 : 503, lease.Status);
        if (keyed)
            Assert.Equal(token, Assert.Single(lease.Json["jobs"]!.AsArray())!["lease"]!["token"]!.GetValue<string>());
        Reply acked = await node.Http.PostAsync("/v1/leases/ack", $$"""{"acks":[{"token":"{{token}}"}]}""");
        Assert.Equal("ok", acked.Json["results"]![0]!["status"]!.GetValue<string>());
        Reply counts = await node.Http.GetReplyAsync("/v1/queues/work");
        Assert.Equal(
            (1, 0),
            (counts.Json["counts"]!["ready"]!.GetValue<int>(), counts.Json["counts"]!["leased"]!.GetValue<int>())
        );
        await node.DisposeAsync();
    }

    [Fact]
    public async Task ARemovedNodeSendsItsClientsToOthers()
    {
        var node = new TestNode();
        await node.InitializeAsync();
        node.Host.Server.BeginRemoval();
        foreach (string path in new[] { "/v1/queues", "/healthz/ready" })
        {
            Reply rejected = await node.Http.GetReplyAsync(path);
            Assert.Equal((503, "removed"), (rejected.Status, rejected.Code));
        }

        Assert.Equal(200, (await node.Http.GetReplyAsync("/healthz/live")).Status);
        Assert.Equal(200, (await node.Http.GetReplyAsync("/v1/cluster")).Status);
        await node.DisposeAsync();
    }

    [Fact]
    public async Task AcknowledgedJobsSurviveARestart()
    {
        string directory = Path.Combine(Path.GetTempPath(), $"raftqueue-{Guid.NewGuid():N}");
        var settings = new Dictionary<string, string?> { ["RaftQueue:DataDirectory"] = directory };
        try
        {
            var node = new TestNode(settings);
            await node.InitializeAsync();
            Reply put = await node.Http.PostAsync("/v1/queues/again/jobs", """{"payload": [ 1 ]}""");
            await node.Host.StopAsync("restart");
            var again = new TestNode(
                new Dictionary<string, string?>(settings)
                {
                    ["RaftQueue:Peer"] = node.Peer,
                    ["RaftQueue:Members:0:Peer"] = node.Peer,
                }
            );
            await again.InitializeAsync();
            Reply got = await again.Http.GetReplyAsync($"/v1/jobs/{put.Json["id"]!.GetValue<string>()}");
            Assert.Contains("\"payload\":[ 1 ]", got.Text, StringComparison.Ordinal);
            JsonNode cluster = (await again.Http.GetReplyAsync("/v1/cluster")).Json;
            Assert.Equal(1, cluster["shards"]![0]!["leader"]!.GetValue<int>());
            await again.DisposeAsync();
            await node.DisposeAsync();
        }
        finally
        {
            if (Directory.Exists(directory))
                Directory.Delete(directory, recursive: true);
        }
    }
}
