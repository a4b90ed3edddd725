using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using RaftQueue.JobService;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Tests.Overload;

/// <summary>The node receives each request together with the end of its connection, as it does after a stall.</summary>
public sealed class DepartedCallerTests(TestNode node) : IClassFixture<TestNode>
{
    private const int TcpCork = 3;

    private readonly string _queue = $"q{Guid.NewGuid():N}";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AnEnqueueThatHasNotWaitedIsServed(bool isEstablished)
    {
        const int Jobs = 10;
        await node.Http.PostAsync($"/v1/queues/{_queue}/jobs", "{}");
        // A machine that stalls makes a request wait, and the node then counts that request as abandoned.
        long abandoned = node.Host.Server.Admission.AbandonedCount;
        for (int sent = 1; sent <= Jobs; sent++)
        {
            await SendAndLeaveAsync($"/v1/queues/{_queue}/jobs", "{}", isEstablished);
            await Eventually.TrueAsync(async () => await CountAsync("ready") + Skipped() == 1 + sent);
        }

        Assert.InRange(Skipped(), 0, 2);

        long Skipped() => node.Host.Server.Admission.AbandonedCount - abandoned;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ARequestThatHasWaitedIsSkippedOnlyIfItsCallerHasLeft(bool hasLeft)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port: 0);
        listener.Start();
        using var caller = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await caller.ConnectAsync(listener.LocalEndpoint);
        using Socket accepted = await listener.AcceptSocketAsync();
        caller.Send("request"u8);
        if (hasLeft)
            caller.Shutdown(SocketShutdown.Send);
        await Task.Delay(500);

        await using var context = new DefaultConnectionContext();
        context.Features.Set<IConnectionSocketFeature>(new SocketFeature(accepted));
        using var admission = RequestAdmission.Open(node.Host.Server, new OpenConnection(context, opened: 0), Caller.Anonymous);
        Assert.Equal(!hasLeft, await admission.TryEnterAsync(RequestClass.Lease, bodyBytes: 7));
    }

    [Theory]
    [InlineData("/v1/leases/ack", """{"acks":[{"token":"TOKEN"}]}""", false)]
    [InlineData("/v1/leases/ack", """{"acks":[{"token":"TOKEN"}]}""", true)]
    [InlineData("/v1/leases", """{"queues":["QUEUE"],"finish":{"acks":[{"token":"TOKEN"}]}}""", false)]
    [InlineData("/v1/leases", """{"queues":["QUEUE"],"finish":{"acks":[{"token":"TOKEN"}]}}""", true)]
    public async Task AnOutcomeAppliesAndNoJobIsLeased(string path, string body, bool isEstablished)
    {
        (_, string token) = await LeaseAsync();
        body = body.Replace("TOKEN", token, StringComparison.Ordinal).Replace("QUEUE", _queue, StringComparison.Ordinal);
        await SendAndLeaveAsync(path, body, isEstablished);
        await Eventually.TrueAsync(async () => await CountAsync("leased") == 0);
        Assert.Equal(1, await CountAsync("ready"));
    }

    [Theory]
    [InlineData(10)]
    [InlineData(30_000)]
    [InlineData(300_000)]
    public async Task AStateWriteApplies(int bytes)
    {
        (string id, string token) = await LeaseAsync();
        string state = new('x', bytes);
        string body = $$"""{"extends":[{"token":"{{token}}","leaseMs":600000,"resumeState":"{{state}}"}]}""";
        await SendAndLeaveAsync("/v1/leases/extend", body, isEstablished: false);
        await Eventually.TrueAsync(async () =>
            $"{(await node.Http.GetReplyAsync($"/v1/jobs/{id}")).Json["resumeState"]}" == state
        );
    }

    private async Task<(string Id, string Token)> LeaseAsync()
    {
        await node.Http.PostAsync($"/v1/queues/{_queue}/jobs", """{"jobs":[{},{}]}""");
        Reply leased = await node.Http.PostAsync("/v1/leases", $$"""{"queues":["{{_queue}}"],"leaseMs":600000}""");
        return ($"{leased.Json["jobs"]![0]!["id"]}", $"{leased.Json["jobs"]![0]!["lease"]!["token"]}");
    }

    private async Task<int> CountAsync(string state) =>
        (int)(await node.Http.GetReplyAsync($"/v1/queues/{_queue}")).Json["counts"]![state]!;

    private async Task SendAndLeaveAsync(string path, string body, bool isEstablished)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(node.Host.Address.Host, node.Host.Address.Port);
        if (isEstablished)
        {
            await socket.SendAsync("HEAD /healthz/live HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray());
            await socket.ReceiveAsync(new byte[4096]);
        }

        // Linux then sends the last bytes and the end of the connection in one segment.
        socket.SetRawSocketOption((int)ProtocolType.Tcp, TcpCork, BitConverter.GetBytes(1));
        string headers = $"Content-Type: application/json\r\nIdempotency-Key: {Guid.NewGuid()}\r\nContent-Length: {body.Length}";
        socket.Send(Encoding.ASCII.GetBytes($"POST {path} HTTP/1.1\r\nHost: localhost\r\n{headers}\r\n\r\n{body}"));
        socket.Shutdown(SocketShutdown.Send);
    }

    private sealed record SocketFeature(Socket Socket) : IConnectionSocketFeature;
}
