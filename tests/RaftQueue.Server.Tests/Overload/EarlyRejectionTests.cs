using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Overload;

/// <summary>Each test has a gate in front of a route that sheds load. Its clock then does not advance.</summary>
public sealed class EarlyRejectionTests : IClassFixture<TestNode>, IDisposable
{
    private readonly ManualClock _clock = new();
    private readonly ServerContext _server;
    private readonly Socket _listener = WebHosting.CreateListenSocket(new IPEndPoint(IPAddress.Loopback, 0));
    private readonly Socket _client = new(SocketType.Stream, ProtocolType.Tcp);
    private readonly FloodBacklog _flood;
    private readonly PlainGate _gate;

    public EarlyRejectionTests(TestNode node)
    {
        _server = new(node.Host.Node, node.Host.Server.Options, _clock, NullLogger.Instance, new(0, _clock));
        _flood = new(_listener, NullLogger.Instance);
        _gate = new(_server, _flood, isHttp: true);
        _listener.Listen();
        _client.Connect(_listener.LocalEndPoint!);
    }

    public void Dispose()
    {
        foreach (IDisposable each in (IDisposable[])[_gate, _flood, _client, _listener, _server])
            each.Dispose();
    }

    [Fact]
    public async Task ALargeRequestIsRejectedByItsHeadersAndItsBodyIsSkipped()
    {
        const string Next = "GET /healthz/live HTTP/1.1\r\n\r\n";
        Overload(new(WorkLane.NewWork, "POST /v1/queues/*/jobs"));
        await BeginAsync("/v1/queues/q/jobs", bodyBytes: 250_000, "");
        Assert.StartsWith("HTTP/1.1 503", await ReceiveAsync(_client), StringComparison.Ordinal);

        Task sent = _client.SendAsync(Encoding.ASCII.GetBytes(new string('x', 250_000) + Next));
        using Socket passed = await AwaitPassedAsync();
        await sent;
        Assert.Equal(Next, await ReceiveAsync(passed));
    }

    [Theory]
    [InlineData("""{"queues":["q"]}""", 0, true)]
    [InlineData("""{"queues":["q"]""", 100, false)]
    [InlineData("""{"queues":["q"],"finish":{"acks":[{"token":"t"}]}}""", 0, false)]
    [InlineData("""{"queues":["q"],"\u0066inish":{"acks":[{"token":"t"}]}}""", 0, false)]
    public async Task ALeaseRequestIsRejectedOnlyIfItHasNoOutcomes(string body, int missingBytes, bool isRejected)
    {
        Overload(RequestClass.Lease);
        await BeginAsync("/v1/leases", body.Length + missingBytes, body);
        using Socket? passed = _gate.TakeNext();
        Assert.Equal(isRejected, passed is null);
    }

    private static async Task<string> ReceiveAsync(Socket socket)
    {
        byte[] buffer = new byte[4096];
        return Encoding.ASCII.GetString(buffer, 0, await socket.ReceiveAsync(buffer).WaitAsync(TimeSpan.FromSeconds(30)));
    }

    /// <summary>Each second, a hundred requests arrive and one ends.</summary>
    private void Overload(RequestClass route)
    {
        AdmissionQueue queue = _server.Admission.QueueOf(route);
        Queue<AdmissionQueue.Ticket> tickets = [];
        for (int call = 0; queue.Enter("", cost: 1, ageMs: 0) is { } ticket; call++)
        {
            Assert.InRange(call, 0, 10_000);
            tickets.Enqueue(ticket);
            _clock.Advance(TimeSpan.FromMilliseconds(10));
            if (call % 100 == 99)
                queue.Leave(tickets.Dequeue());
        }

        _server.Admission.CountShed(route.Route, "");
    }

    private async Task BeginAsync(string path, int bodyBytes, string body)
    {
        await _client.SendAsync(Encoding.ASCII.GetBytes($"POST {path} HTTP/1.1\r\nContent-Length: {bodyBytes}\r\n\r\n{body}"));
        Socket accepted = await _listener.AcceptAsync();
        await Eventually.TrueAsync(() => accepted.Available > 0);
        _gate.Add(accepted);
    }

    private async Task<Socket> AwaitPassedAsync()
    {
        Socket? passed = null;
        await Eventually.TrueAsync(() =>
        {
            _gate.Poll();
            return (passed = _gate.TakeNext()) is not null;
        });
        return passed!;
    }
}
