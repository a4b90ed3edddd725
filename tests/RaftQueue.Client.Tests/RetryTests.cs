using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Tests which calls the client retries, which server it tries next, and what it reports about the outcome.</summary>
public sealed class RetryTests
{
    private const string Enqueued = """{"id":"a1","state":"ready"}""";

    /// <summary>
    /// Servers reject a repeated idempotency key if the body differs. A caller's retry runs in a different tracing span, so the
    /// body must not contain the trace context.
    /// </summary>
    [Fact]
    public async Task ARetryWithTheCallersKeySendsTheSameBody()
    {
        var servers = new FakeServers(request =>
            FakeServers.Json(
                201,
                request.Body == "{}" ? """{"id":"a","state":"ready"}""" : """{"jobs":[{"id":"b","state":"ready"}]}"""
            )
        );
        using RaftQueueClient client = servers.Client();
        for (int i = 0; i < 2; i++)
        {
            using Activity span = new Activity("repeat").SetIdFormat(ActivityIdFormat.W3C).Start();
            await client.EnqueueAsync("q", new NewJob(), new() { IdempotencyKey = "key" });
            await client.EnqueueBatchAsync("q", [new NewJob()], "key");
        }

        Assert.Equal(["{}", """{"jobs":[{}]}""", "{}", """{"jobs":[{}]}"""], servers.Requests.Select(request => request.Body));
    }

    [Fact]
    public async Task FailsOverToTheNextServerIfOneIsUnreachable()
    {
        var servers = new FakeServers(request =>
            request.Uri.Host == "first.test" ? throw Refused() : FakeServers.Json(201, Enqueued)
        );
        using RaftQueueClient client = servers.Client();
        for (int i = 0; i < 8; i++)
            Assert.Equal("a1", (await client.EnqueueAsync("q", new NewJob())).Id);
        Assert.InRange(servers.Requests.Count(request => request.Uri.Host == "first.test"), 0, 1);
    }

    /// <summary>HttpClient throws a bare SocketException if the server resets a connection right after accepting it.</summary>
    [Fact]
    public async Task RetriesIfANewConnectionIsReset()
    {
        int calls = 0;
        var servers = new FakeServers(_ =>
            ++calls == 1 ? throw new SocketException((int)SocketError.NotConnected) : FakeServers.Json(201, Enqueued)
        );
        using RaftQueueClient client = servers.Client();
        Assert.Equal("a1", (await client.EnqueueAsync("q", new NewJob())).Id);
    }

    [Fact]
    public async Task RetriesAnEnqueueWithAnUnknownOutcomeWithTheSameKey()
    {
        int calls = 0;
        var servers = new FakeServers(_ =>
            ++calls switch
            {
                1 => throw new HttpRequestException(HttpRequestError.ResponseEnded, "cut"),
                2 => FakeServers.Problem(504, "outcome_unknown"),
                3 => FakeServers.Json(502, "<html>a proxy's page</html>"),
                4 => FakeServers.Problem(503, "no_leader"),
                _ => FakeServers.Json(201, Enqueued),
            }
        );
        using RaftQueueClient client = servers.Client();
        await client.EnqueueAsync("q", new NewJob());
        Assert.Equal(5, servers.Requests.Count);
        Assert.NotNull(Assert.Single(servers.Requests.Select(request => request.Key).Distinct()));
    }

    [Fact]
    public async Task EveryCallHasAKeyOfItsOwnUnlessGivenOne()
    {
        var servers = new FakeServers(_ => FakeServers.Json(201, Enqueued));
        using RaftQueueClient client = servers.Client();
        await client.EnqueueAsync("q", new NewJob());
        await client.EnqueueAsync("q", new NewJob());
        await client.EnqueueAsync("q", new NewJob(), new() { IdempotencyKey = "mine" });
        string?[] keys = [.. servers.Requests.Select(request => request.Key)];
        Assert.Equal(3, keys.Distinct().Count());
        Assert.Equal("mine", keys[2]);
    }

    [Theory]
    [InlineData(400, "invalid_request")]
    [InlineData(409, "unique_conflict")]
    [InlineData(429, "queue_full")]
    [InlineData(401, "unauthorized")]
    [InlineData(501, "not_implemented")]
    public async Task ARejectionIsFinalAndDefinite(int status, string code)
    {
        var servers = new FakeServers(_ => FakeServers.Problem(status, code));
        using RaftQueueClient client = servers.Client();
        RaftQueueException error = await Assert.ThrowsAsync<RaftQueueException>(() => client.EnqueueAsync("q", new NewJob()));
        Assert.Equal(code, error.Code);
        Assert.Equal(status, error.Status);
        Assert.False(error.IsOutcomeUnknown);
        Assert.Single(servers.Requests);
    }

    [Fact]
    public async Task ARejectionAfterALostResponseLeavesTheOutcomeUnknown()
    {
        int calls = 0;
        var servers = new FakeServers(_ =>
            ++calls == 1
                ? throw new HttpRequestException(HttpRequestError.ResponseEnded, "cut")
                : FakeServers.Problem(429, "queue_full")
        );
        using RaftQueueClient client = servers.Client();
        RaftQueueException error = await Assert.ThrowsAsync<RaftQueueException>(() => client.EnqueueAsync("q", new NewJob()));
        Assert.True(error.IsOutcomeUnknown);
        Assert.Equal("queue_full", error.Code);
    }

    [Fact]
    public async Task WithoutALeaderAllServersAreRetried()
    {
        int calls = 0;
        var servers = new FakeServers(_ =>
            ++calls <= 3 ? FakeServers.Problem(503, "no_leader") : FakeServers.Json(201, Enqueued)
        );
        using RaftQueueClient client = servers.Client(TimeSpan.FromDays(1));
        await client.EnqueueAsync("q", new NewJob());
        Assert.Equal([2, 2], servers.Requests.CountBy(request => request.Uri.Host).Select(host => host.Value));
    }

    /// <summary>
    /// During an outage, an enqueue stops retrying sooner than a lease request does, because a user typically waits for an
    /// enqueue, whereas a worker runs in the background.
    /// </summary>
    [Fact]
    public async Task AnEnqueueGivesUpSoonerThanAWorker()
    {
        Assert.InRange(
            new RaftQueueClientOptions { Servers = [] }.MaxRetryDuration,
            TimeSpan.FromSeconds(2),
            TimeSpan.FromSeconds(5)
        );
        int calls = 0;
        var servers = new FakeServers(request =>
            request.Path == "/v1/leases" && ++calls > 30 ? FakeServers.Json(200, """{"jobs":[]}""") : throw Refused()
        );
        using var client = new RaftQueueClient(
            servers.Options() with
            {
                MaxRetryDuration = TimeSpan.Zero,
                MaxWorkerRetryDuration = TimeSpan.FromSeconds(20),
            }
        );
        RaftQueueException error = await Assert.ThrowsAsync<RaftQueueException>(() => client.EnqueueAsync("q", new NewJob()));
        Assert.Equal(2, servers.Requests.Count); // the first attempt and one retry
        Assert.EndsWith("nothing was applied", error.Message, StringComparison.Ordinal);
        Assert.Empty(await client.Leases.LeaseAsync(new LeaseRequest(["q"])));
    }

    [Fact]
    public async Task AfterASilentServerAnotherIsTriedEvenIfTheTimeIsUp()
    {
        var servers = new FakeServers(_ => FakeServers.Silence);
        using var client = new RaftQueueClient(
            servers.Options() with
            {
                MaxRetryDuration = TimeSpan.Zero,
                RequestTimeout = TimeSpan.FromMilliseconds(50),
            }
        );
        await Assert.ThrowsAsync<RaftQueueException>(() => client.Administration.GetQueuesAsync());
        Assert.Equal(["first.test", "second.test"], servers.Requests.Select(request => request.Uri.Host).Order());
    }

    [Fact]
    public async Task UnreachableServersAreADefiniteFailure()
    {
        var servers = new FakeServers(_ => throw Refused());
        using RaftQueueClient client = servers.Client(TimeSpan.FromMilliseconds(20));
        RaftQueueException error = await Assert.ThrowsAsync<RaftQueueException>(() => client.EnqueueAsync("q", new NewJob()));
        Assert.Equal("unreachable", error.Code);
        Assert.False(error.IsOutcomeUnknown);
        Assert.Contains($"{FakeServers.First}, {FakeServers.Second}", error.Message, StringComparison.Ordinal);
    }

    /// <summary>
    /// If the first attempt's response was lost, a definite error from a retry does not show whether the first attempt was
    /// applied.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AnUnknownOutcomeIsNotReportedAsAFailure(bool rejects)
    {
        int calls = 0;
        var servers = new FakeServers(_ =>
            ++calls == 1 ? throw new HttpRequestException(HttpRequestError.ResponseEnded, "cut")
            : rejects ? FakeServers.Json(503, """{"status":503,"code":"no_leader","detail":"No leader; nothing was applied."}""")
            : throw Refused()
        );
        using RaftQueueClient client = servers.Client(TimeSpan.FromMilliseconds(20));
        RaftQueueException error = await Assert.ThrowsAsync<RaftQueueException>(() => client.EnqueueAsync("q", new NewJob()));
        Assert.True(error.IsOutcomeUnknown);
        Assert.Contains("cut", error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("refused", error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("nothing was applied", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Long")]
    public async Task CallbacksReportAMissingResponseAndTheRecovery(bool waits)
    {
        int recoveries = 0;
        var reported = new TaskCompletionSource<RaftQueueException?>();
        var servers = new FakeServers(_ =>
            reported.Task.IsCompleted ? FakeServers.Json(200, """{"jobs":[]}""") : throw Refused()
        );
        using var client = new RaftQueueClient(
            servers.Options() with
            {
                OnNoResponse = reported.SetResult,
                OnRecovered = () => recoveries++,
            }
        );
        await client.Leases.LeaseAsync(new LeaseRequest(["q"]) { Wait = waits ? TimeSpan.FromMinutes(1) : TimeSpan.Zero });
        Assert.Equal("unreachable", (await reported.Task)!.Code);
        await client.Leases.LeaseAsync(new LeaseRequest(["q"]));
        Assert.Equal(1, recoveries);
    }

    [Fact]
    public async Task AfterACancelledUnansweredCallTheNextUsesAnotherServer()
    {
        string? silent = null;
        var servers = new FakeServers(request =>
            (silent ??= request.Uri.Host) == request.Uri.Host ? FakeServers.Silence : FakeServers.Json(200, """{"results":[]}""")
        );
        using RaftQueueClient client = servers.Client();
        using var cancellation = new CancellationTokenSource();
        Task waiting = client.Api.GetJsonAsync("v1/queues", cancellationToken: cancellation.Token);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        using JsonDocument response = await client.Api.GetJsonAsync("v1/queues");
        Assert.Equal(2, servers.Requests.Count);
    }

    [Fact]
    public async Task ALostResponseFollowedByUnreachableServersIsUnknown()
    {
        int calls = 0;
        var servers = new FakeServers(_ =>
            throw (++calls == 1 ? new HttpRequestException(HttpRequestError.ResponseEnded, "cut") : Refused())
        );
        using RaftQueueClient client = servers.Client(TimeSpan.FromMilliseconds(20));
        RaftQueueException error = await Assert.ThrowsAsync<RaftQueueException>(() => client.EnqueueAsync("q", new NewJob()));
        Assert.Equal("outcome_unknown", error.Code);
        Assert.True(error.IsOutcomeUnknown);
    }

    [Fact]
    public async Task AReadIsNeverOfUnknownOutcome()
    {
        var servers = new FakeServers(_ => FakeServers.Json(502, ""));
        using RaftQueueClient client = servers.Client(TimeSpan.FromMilliseconds(20));
        RaftQueueException error = await Assert.ThrowsAsync<RaftQueueException>(() => client.Administration.GetQueuesAsync());
        Assert.False(error.IsOutcomeUnknown);
    }

    [Fact]
    public async Task AForeignErrorPageIsNotTakenForAResponse()
    {
        var servers = new FakeServers(_ => FakeServers.Json(404, "<html>nothing here</html>"));
        using RaftQueueClient client = servers.Client();
        RaftQueueException error = await Assert.ThrowsAsync<RaftQueueException>(() => client.EnqueueAsync("q", new NewJob()));
        Assert.True(error.IsOutcomeUnknown);
        Assert.Single(servers.Requests);
    }

    [Fact]
    public async Task FindsTheLiveServerOverRealSockets()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        int port = ((IPEndPoint)listener.LocalEndpoint).Port;
        Task serving = ServeOnceAsync(listener, """{"id":"real","state":"ready"}""");
        using var client = new RaftQueueClient(
            new RaftQueueClientOptions
            {
                Servers = [new Uri("http://127.0.0.1:1"), new Uri($"http://127.0.0.1:{port}")],
                MaxRetryDuration = TimeSpan.FromSeconds(60),
            }
        );
        Assert.Equal("real", (await client.EnqueueAsync("q", new NewJob())).Id);
        await serving;
    }

    /// <summary>
    /// A timeout while connecting or in the TLS handshake means that the request was never sent, so the client must not report
    /// the outcome as unknown.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task AConnectionThatTakesTooLongIsDefinite()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        using var client = new RaftQueueClient(
            new RaftQueueClientOptions
            {
                Servers = [new Uri($"https://{silent.LocalEndpoint}")],
                MaxRetryDuration = TimeSpan.Zero,
                RequestTimeout = TimeSpan.FromSeconds(1),
            }
        );
        RaftQueueException exception = await Assert.ThrowsAsync<RaftQueueException>(() => client.EnqueueAsync("q", new NewJob()));
        Assert.Equal(("unreachable", false), (exception.Code, exception.IsOutcomeUnknown));
    }

    private static HttpRequestException Refused() => new(HttpRequestError.ConnectionError, "refused");

    private static async Task ServeOnceAsync(TcpListener listener, string body)
    {
        using TcpClient connection = await listener.AcceptTcpClientAsync();
        NetworkStream stream = connection.GetStream();
        byte[] buffer = new byte[64 * 1024];
        int read = 0;
        while (!System.Text.Encoding.ASCII.GetString(buffer, 0, read).Contains("\r\n\r\n{}", StringComparison.Ordinal))
        {
            int more = await stream.ReadAsync(buffer.AsMemory(read));
            if (more == 0)
                throw new IOException("The client disconnected.");
            read += more;
        }

        await stream.WriteAsync(
            System.Text.Encoding.ASCII.GetBytes(
                $"HTTP/1.1 201 Created\r\nContent-Type: application/json\r\nContent-Length: {body.Length}\r\n\r\n{body}"
            )
        );
    }
}
