using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Overload;

/// <summary>New connections alone overload the node, so no admission queue rejects their requests.</summary>
public sealed class ConnectionFloodTests : IClassFixture<TestNode>, IDisposable
{
    private const string FloodHost = "127.0.0.2";
    private const string QuietHost = "127.0.0.3";

    private readonly ManualClock _clock = new();
    private readonly Socket _socket = WebHosting.CreateListenSocket(new IPEndPoint(IPAddress.Loopback, 0));
    private readonly List<TcpClient> _clients = [];
    private readonly ServerContext _server;
    private readonly FloodBacklog _flood;
    private readonly PlainGate _gate;

    public ConnectionFloodTests(TestNode node)
    {
        _server = new(node.Host.Node, node.Host.Server.Options, _clock, NullLogger.Instance, new(0, _clock));
        _flood = new(_socket, NullLogger.Instance);
        _gate = new(_server, _flood, isHttp: true);
        _socket.Listen();
    }

    public void Dispose()
    {
        foreach (IDisposable each in (IDisposable[])[_gate, _flood, .. _clients, _socket, _server])
            each.Dispose();
    }

    [Fact]
    public async Task AQuietHostWaitsBehindOnlyOneBatchOfTheFlood()
    {
        const int Batch = 60;
        _server.Admission.CountShed("POST /v1/leases", "");
        await ConnectAsync(FloodHost);
        using (Socket first = await _socket.AcceptAsync())
            _flood.Divert(FloodBacklog.HostOf(first));
        _flood.Poll(isShedding: true, isBehind: false, nowMs: 0, _gate.Add);
        await using var listener = new SheddingListener(_socket, new(new(), NullLogger.Instance), _gate, _flood, _server);
        for (int poll = 0; poll < 2; poll++)
        {
            for (int i = 0; i < Batch; i++)
                await ConnectAsync(FloodHost);
            _clock.Advance(TimeSpan.FromMilliseconds(20));
            Assert.Equal(FloodHost, await ServeNextAsync());
        }

        await ConnectAsync(QuietHost);
        int servedEarlier = 0;
        while (await ServeNextAsync() != QuietHost)
            servedEarlier++;
        Assert.InRange(servedEarlier, 0, Batch);

        _clock.Advance(TimeSpan.FromMilliseconds(20));
        Assert.Equal(FloodHost, await ServeNextAsync());

        async Task<string> ServeNextAsync()
        {
            await using ConnectionContext? served = await listener.AcceptAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(30));
            return $"{((IPEndPoint)served!.RemoteEndPoint!).Address}";
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AWaitInTheAcceptQueueProlongsSheddingButDoesNotStartIt(bool hasShed)
    {
        if (hasShed)
            _server.Admission.CountShed("POST /v1/leases", "");
        await ConnectAsync(FloodHost);
        Socket accepted = await _socket.AcceptAsync();
        await Eventually.TrueAsync(() => TcpState.Of(accepted).DataAgeMs > 100);
        _clock.Advance(TimeSpan.FromSeconds(2));
        _gate.Add(accepted);
        _clock.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(hasShed, _server.Admission.IsShedding);

        _clock.Advance(TimeSpan.FromSeconds(1));
        Assert.False(_server.Admission.IsShedding);
    }

    private async Task ConnectAsync(string host)
    {
        var client = new TcpClient(new IPEndPoint(IPAddress.Parse(host), 0));
        _clients.Add(client);
        await client.ConnectAsync((IPEndPoint)_socket.LocalEndPoint!);
        await client.Client.SendAsync("GET /healthz/live HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray());
    }
}
