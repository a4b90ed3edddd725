using System.Net.Sockets;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests the behavior at the connection limit.</summary>
public sealed class ConnectionsTests : IAsyncLifetime
{
    private const int MaxConnections = 4;
    private static readonly byte[] LivenessRequest = Encoding.ASCII.GetBytes(
        "GET /healthz/live HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
    );

    private readonly TestNode _node = new(
        new Dictionary<string, string?>
        {
            ["RaftQueue:HttpLimits:MaxConnections"] = $"{MaxConnections}",
            ["RaftQueue:HttpLimits:BodyGraceMs"] = "600000",
        }
    );
    private readonly List<RawConnection> _held = [];

    public async Task InitializeAsync()
    {
        await _node.InitializeAsync();
        _node.Http.DefaultRequestHeaders.ConnectionClose = true; // use a new connection for each request
        await _node.Http.GetReplyAsync("/healthz/live");
        await WaitUntilAsync(() => Task.FromResult(_node.Host.Connections.Count == 0));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task IdleConnectionsAreEvicted()
    {
        for (int i = 0; i < 2 * MaxConnections; i++)
        {
            _held.Add(await RawConnection.OpenAsync(_node.Host.Address));
            await _held[^1].SendAsync(Encoding.ASCII.GetBytes("GET /healthz/live HTTP/1.1\r\nHost: localhost\r\n\r\n"));
            await _held[^1].AwaitHeadAsync();
        }

        Assert.Equal(200, (await _node.Http.GetReplyAsync("/healthz/live")).Status);
        // An enqueue succeeds once some connections have been idle long enough to be evicted.
        await WaitUntilAsync(async () => (await EnqueueAsync("q")).Status == 201);
        Assert.DoesNotContain("HTTP/1.1 200", await ProbeAsync(_held[0]), StringComparison.Ordinal);
        Assert.Contains("HTTP/1.1 200", await ProbeAsync(_held[^1]), StringComparison.Ordinal);
    }

    [Fact]
    public async Task IfAllConnectionsAreBusyJobsCanBeFinishedButNotEnqueued()
    {
        Assert.Equal(201, (await EnqueueAsync("begun")).Status);
        Reply leased = await _node.Http.PostAsync("/v1/leases", """{"queues":["begun"]}""");
        string token = leased.Json["jobs"]![0]!["lease"]!["token"]!.GetValue<string>();
        await WaitUntilAsync(() => Task.FromResult(_node.Host.Connections.Count == 0));
        for (int i = 0; i < MaxConnections; i++)
            _held.Add(await RawConnection.BeginUploadAsync(_node.Host.Address));
        await WaitUntilAsync(() => Task.FromResult(_node.Host.RequestsInFlight == MaxConnections));
        Assert.Equal(200, (await _node.Http.GetReplyAsync("/healthz/ready")).Status);
        Reply extended = await _node.Http.PostAsync(
            "/v1/leases/extend",
            $$"""{"extends":[{"token":"{{token}}","leaseMs":60000}]}"""
        );
        Assert.Equal("ok", extended.Json["results"]![0]!["status"]!.GetValue<string>());
        Reply acked = await _node.Http.PostAsync("/v1/leases/ack", $$"""{"acks":[{"token":"{{token}}"}]}""");
        Assert.Equal("ok", acked.Json["results"]![0]!["status"]!.GetValue<string>());

        byte[] cap = """{"maxJobs":1}"""u8.ToArray();
        Assert.Equal(200, (await _node.Http.SendAsync(HttpMethod.Patch, "/v1/queues/begun", cap, "application/json")).Status);
        Assert.Equal(200, (await _node.Http.PostAsync("/v1/queues/begun/pause", "{}")).Status);
        Assert.Contains(
            """raftqueue_capacity_reached{bound="connections"} 1""",
            (await _node.Http.GetReplyAsync("/metrics")).Text,
            StringComparison.Ordinal
        );

        // The client requests keep-alive, but the server closes the connection after the rejection.
        using RawConnection added = await RawConnection.OpenAsync(_node.Host.Address);
        await added.SendAsync(
            Encoding.ASCII.GetBytes(
                "POST /v1/queues/awaited/jobs HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
                    + "Content-Length: 2\r\n\r\n{}"
            )
        );
        string rejected = await added.ReceiveAsync();
        Assert.StartsWith("HTTP/1.1 503", rejected, StringComparison.Ordinal);
        Assert.Contains("Connection: close", rejected, StringComparison.Ordinal);
        Assert.Contains("Retry-After: ", rejected, StringComparison.Ordinal);
        Assert.Contains("\"code\":\"overloaded\"", rejected, StringComparison.Ordinal);

        _held[0].Dispose();
        await WaitUntilAsync(async () => (await EnqueueAsync("awaited")).Status == 201);
    }

    /// <summary>
    /// Unauthenticated clients request the OpenAPI document and never read the response. They must not be able to occupy all
    /// connections and lock out other clients.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task UnauthenticatedConnectionsCannotLockOutOtherClients()
    {
        const string Token = "0123456789abcdef";
        var locked = new TestNode(
            new Dictionary<string, string?>
            {
                ["RaftQueue:HttpLimits:MaxConnections"] = $"{MaxConnections}",
                ["RaftQueue:AdminToken"] = Token,
            }
        );
        await locked.InitializeAsync();
        byte[] requests = Encoding.ASCII.GetBytes(
            string.Concat(Enumerable.Repeat("GET /openapi/v1.json HTTP/1.1\r\nHost: localhost\r\n\r\n", 50))
        );
        for (int i = 0; i < MaxConnections + OpenConnections.Extra; i++)
        {
            _held.Add(await RawConnection.OpenAsync(locked.Host.Address, receiveBufferBytes: 4096));
            await _held[^1].SendAsync(requests);
        }

        locked.Http.DefaultRequestHeaders.ConnectionClose = true;
        int alive = 0,
            enqueued = 0;
        // Requests succeed once the unauthenticated connections are a second old and can be evicted.
        await WaitUntilAsync(async () => (alive = await StatusAsync(HttpMethod.Get, "/healthz/live")) == 200);
        await WaitUntilAsync(async () => (enqueued = await StatusAsync(HttpMethod.Post, "/v1/queues/q/jobs")) == 201);
        await locked.DisposeAsync();
        Assert.Equal((200, 201), (alive, enqueued));

        async Task<int> StatusAsync(HttpMethod method, string path)
        {
            try
            {
                return (
                    await locked.Http.SendAsync(
                        method,
                        path,
                        method == HttpMethod.Post ? "{}"u8.ToArray() : null,
                        "application/json",
                        ("Authorization", $"Bearer {Token}")
                    )
                ).Status;
            }
            catch (Exception exception) when (exception is HttpRequestException or SocketException)
            {
                return 0;
            }
        }
    }

    public async Task DisposeAsync()
    {
        foreach (RawConnection connection in _held)
            connection.Dispose();
        await _node.DisposeAsync();
    }

    private static async Task<string> ProbeAsync(RawConnection connection)
    {
        await connection.SendAsync(LivenessRequest);
        return await connection.ReceiveAsync();
    }

    private static async Task WaitUntilAsync(Func<Task<bool>> condition)
    {
        for (int i = 0; !await condition(); i++)
        {
            Assert.True(i < 600, "Timed out waiting for the condition.");
            await Task.Delay(50);
        }
    }

    private Task<Reply> EnqueueAsync(string queue) => _node.Http.PostAsync($"/v1/queues/{queue}/jobs", "{}");
}
