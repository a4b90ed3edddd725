using System.Net.Sockets;
using RaftQueue.Faktory.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Checks the memory bound for unsent responses with clients that read slowly or not at all.</summary>
[Trait("Category", "Long")]
public sealed class UnreadResponseTests : IAsyncLifetime
{
    private const string AdminToken = "the-admin-token-of-unread-responses";
    private const int Clients = 12;
    private const int PayloadBytes = 1_000_000;
    private const int ResponsesInShare = 3; // 80% of half of 8 MiB

    private static readonly string LargeJob = $$"""{"type":"t","payload":["{{new string('x', PayloadBytes)}}"]}""";

    private readonly List<Socket> _sockets = [];
    private FaktoryNode _node = null!;

    private HttpClient Http => _node.Http;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync()
    {
        _sockets.ForEach(socket => socket.Dispose());
        return _node.DisposeAsync();
    }

    [Theory]
    [InlineData("GET /v1/jobs/@id", "", "")]
    [InlineData("GET /v1/jobs?limit=1", "", "")]
    [InlineData("GET /v1/jobs/@id?waitMs=1000", "", "")]
    [InlineData("POST /v1/leases", "", """{"queues":["a"],"leaseMs":600000}""")]
    [InlineData("POST /", "X-Amz-Target: AmazonSQS.ReceiveMessage\r\n", """{"QueueUrl":"http://localhost/000000000000/a"}""")]
    public async Task ATeamThatDoesNotReadGetsOnlyItsShare(string target, string headers, string body)
    {
        string id = await StartAsync(sendTimeoutMs: 600_000, AdminToken);
        (string hostile, string other) = (await CreateTokenAsync("a"), await CreateTokenAsync("b"));
        string credential =
            headers == "" ? $"Bearer {hostile}" : $"AWS4-HMAC-SHA256 Credential={hostile}/20261222/r/sqs/aws4_request";
        for (int i = 0; i < Clients; i++)
            await RequestAsync(
                target.Replace("@id", id, StringComparison.Ordinal),
                $"{headers}Authorization: {credential}\r\n",
                body
            );

        // A rejection is much shorter than the start of a job.
        await Eventually.TrueAsync(() => _sockets.TrueForAll(socket => socket.Available > 0));
        Assert.Equal(ResponsesInShare, _sockets.Count(socket => socket.Available > 1000));
        Assert.Equal(
            body == "" ? 0 : ResponsesInShare,
            (int)(await Http.GetReplyAsync("/v1/queues/a")).Json["counts"]!["leased"]!
        );

        Http.DefaultRequestHeaders.Authorization = new("Bearer", other);
        await Http.PostAsync("/v1/queues/b/jobs", LargeJob);
        Assert.True((await Http.GetReplyAsync("/v1/jobs")).Body.Length > PayloadBytes);
        Assert.True((await Http.PostAsync("/v1/leases", """{"queues":["b"]}""")).Body.Length > PayloadBytes);
    }

    [Theory]
    [InlineData("Idempotency-Key")]
    [InlineData("X-Ignored")]
    public async Task ReadingClientsThatExceedTheBoundTogetherAreAllServed(string header)
    {
        string id = await StartAsync(sendTimeoutMs: 600_000);
        await Http.PostAsync("/v1/queues/a/pause", "{}");
        Task<Reply[]> leasing = Task.WhenAll(
            Enumerable
                .Range(0, Clients)
                .Select(i =>
                    Http.PostAsync(
                        "/v1/leases",
                        $$"""{"queues":["a"],"waitMs":50000,"worker":"worker-{{i}}."}""",
                        (header, $"{i}")
                    )
                )
        );
        for (int i = 0; i < Clients; i++)
            await Http.GetContainingAsync("/v1/leases/waiting", $"worker-{i}.");
        await Http.PostAsync("/v1/queues/a/resume", "{}");
        Assert.All(await leasing, reply => Assert.Equal(1, (int)reply.Json["jobs"]![0]!["attempt"]!));

        Reply[] reads = await Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => Http.GetReplyAsync($"/v1/jobs/{id}")));
        Assert.All(reads, reply => Assert.True(reply.Body.Length > PayloadBytes));
        await AwaitNoResponseBytesAsync();
    }

    [Fact]
    public async Task OnlyAClientThatDoesNotReadIsDisconnected()
    {
        string id = await StartAsync(sendTimeoutMs: 4000);
        Socket[] stalled =
        [
            await RequestAsync($"GET /v1/jobs/{id}"),
            await ConnectAsync(new Uri($"tcp://{_node.Address}"), "HELLO {\"v\":2}\r\nFETCH a\r\n"),
        ];

        // The whole response takes longer than the timeout.
        await using var slow = new NetworkStream(await RequestAsync($"GET /v1/jobs/{id}"));
        for (int i = 0; i < 10; i++)
        {
            await Task.Delay(500);
            await slow.ReadExactlyAsync(new byte[PayloadBytes / 10]);
        }

        await Eventually.TrueAsync(() => Array.TrueForAll(stalled, socket => socket.Poll(0, SelectMode.SelectError)));
        await AwaitNoResponseBytesAsync();
    }

    [Theory]
    [InlineData("Idempotency-Key")]
    [InlineData("X-Ignored")]
    public async Task ALeaseWithoutMemoryIsRejectedAndUsesNoAttempt(string header)
    {
        string id = await StartAsync(sendTimeoutMs: 600_000);
        await Http.PostAsync("/v1/queues/b/jobs", LargeJob);
        await FillShareAsync(() => RequestAsync($"GET /v1/jobs/{id}"));

        Reply rejected = await LeaseAsync();
        Assert.Equal(1, (int)(await Http.GetReplyAsync("/v1/queues/b")).Json["counts"]!["ready"]!);
        Assert.Equal("overloaded", $"{rejected.Json["code"]}");

        _sockets.ForEach(socket => socket.Dispose());
        Assert.Equal(1, (int)(await LeaseAsync()).Json["jobs"]![0]!["attempt"]!);

        Task<Reply> LeaseAsync() => Http.PostAsync("/v1/leases", """{"queues":["b"],"leaseMs":600000}""", (header, "k"));
    }

    [Fact]
    public async Task ARetryWithoutMemoryKeepsTheLeasesThatWereDelivered()
    {
        string id = await StartAsync(sendTimeoutMs: 600_000);
        Reply delivered = await LeaseAsync();
        await FillShareAsync(() => RequestAsync($"GET /v1/jobs/{id}"));

        Assert.Equal("outcome_unknown", $"{(await LeaseAsync()).Json["code"]}");

        _sockets.ForEach(socket => socket.Dispose());
        Assert.Equal(TokenOf(delivered), TokenOf(await LeaseAsync()));

        static string TokenOf(Reply reply) => $"{reply.Json["jobs"]![0]!["lease"]!["token"]}";
        Task<Reply> LeaseAsync() =>
            Http.PostAsync("/v1/leases", """{"queues":["a"],"leaseMs":600000}""", ("Idempotency-Key", "k"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ClientsThatDoNotReadGiveWayToOthersOfTheirShare(bool usesFaktory)
    {
        string id = await StartAsync(sendTimeoutMs: 30_000);
        await FillShareAsync(() =>
            usesFaktory
                ? ConnectAsync(new Uri($"tcp://{_node.Address}"), "HELLO {\"v\":2}\r\nFETCH a\r\n")
                : RequestAsync($"GET /v1/jobs/{id}")
        );

        Reply leased = await Http.PostAsync("/v1/leases", """{"queues":["a"]}""", ("Idempotency-Key", "k"));
        Assert.Equal(1, (int?)leased.Json["jobs"]?[0]?["attempt"]);
    }

    private async Task FillShareAsync(Func<Task<Socket>> request)
    {
        for (int i = 0; i < ResponsesInShare; i++)
            await request();
        await Eventually.TrueAsync(() => _sockets.TrueForAll(socket => socket.Available > 1000));
    }

    private Task AwaitNoResponseBytesAsync() =>
        Eventually.TrueAsync(async () =>
            (await Http.GetReplyAsync("/v1/cluster")).Json["capacity"]!
                .AsArray()
                .Any(row => $"{row!["bound"]} {row["used"]}" == "response_bytes 0")
        );

    /// <summary>Starts a node with one large job for each client, and returns the id of one.</summary>
    private async Task<string> StartAsync(int sendTimeoutMs, string? adminToken = null)
    {
        var settings = new Dictionary<string, string?>(StringComparer.Ordinal)
        {
            ["RaftQueue:HttpLimits:MaxResponsesMiB"] = "8",
            ["RaftQueue:HttpLimits:SendTimeoutMs"] = $"{sendTimeoutMs}",
        };
        if (adminToken is not null)
            settings["RaftQueue:AdminToken"] = adminToken;
        _node = new FaktoryNode(settings);
        await _node.InitializeAsync();
        Http.DefaultRequestHeaders.Authorization = new("Bearer", AdminToken);
        string id = "";
        for (int i = 0; i < Clients; i++)
            id = $"{(await Http.PostAsync("/v1/queues/a/jobs", LargeJob)).Json["id"]}";
        return id;
    }

    private async Task<string> CreateTokenAsync(string team)
    {
        string token = $$"""{"name":"{{team}}","roles":["enqueue","work","read"],"queues":["{{team}}"],"payloads":true}""";
        return $"{(await Http.PostAsync("/v1/tokens", token)).Json["token"]}";
    }

    private Task<Socket> RequestAsync(string target, string headers = "", string body = "") =>
        ConnectAsync(
            Http.BaseAddress!,
            $"{target} HTTP/1.1\r\nHost: localhost\r\n{headers}"
                + $"Content-Type: application/json\r\nContent-Length: {body.Length}\r\n\r\n{body}"
        );

    private async Task<Socket> ConnectAsync(Uri address, string request)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 16 * 1024 };
        _sockets.Add(socket);
        await socket.ConnectAsync(address.Host, address.Port);
        await socket.SendAsync(Encoding.ASCII.GetBytes(request));
        return socket;
    }
}
