using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Overload;

public sealed class ListenerTests(TestNode node) : IClassFixture<TestNode>
{
    [Theory]
    [InlineData("HTTP/1.1\r\ncontent-length: 2\r\n\r\n{}", true)]
    [InlineData("HTTP/1.1\r\nConnection: close\r\n\r\n", false)]
    [InlineData("HTTP/1.0\r\n\r\n", false)]
    [InlineData("HTTP/1.1\r\nContent-Length: 2\r\n\r\n{", true)]
    [InlineData("HTTP/1.1\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n", null)]
    [InlineData("HTTP/1.1\r\nContent-Length: 2\r\nContent-Length: 2\r\n\r\n{}", null)]
    [InlineData("HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n", null)]
    [InlineData("HTTP/1.1\r\n\r\nGET / HTTP/1.1\r\n\r\n", null)]
    [InlineData("HTTP/1.1\r\nHost: a\r\n", null)]
    [InlineData("HTTP/1.1\r\nContent-Length: two\r\n\r\n", null)]
    [InlineData("HTTP/1.1\r\nno colon\r\n\r\n", null)]
    [InlineData("HTTP/3.7\r\n\r\n", null)]
    public void OnlyOneRequestOfAKnownLengthIsRejectedEarly(string rest, bool? isKeepAlive)
    {
        byte[] bytes = Encoding.ASCII.GetBytes($"POST /v1/queues/q/jobs?waitMs=0 {rest}");
        var request = PeekedRequest.Parse(bytes);
        Assert.Equal(isKeepAlive, request?.IsKeepAlive);
        if (request is not null)
            Assert.Equal(("POST /v1/queues/*/jobs", ""), request.Classify(node.Host.Server));
    }

    /// <summary>The listener cannot name a route whose name contains a parameter, and so cannot reject it early.</summary>
    [Fact]
    public void NoRouteNameContainsAParameter() =>
        Assert.Equal(
            ["/v1/cluster/members/{id}"],
            node.Host.Routes.Select(route => route.RoutePattern.RawText!)
                .Where(path => NodeAdmission.RouteOf("GET", path).Contains('{', StringComparison.Ordinal))
        );

    [Fact]
    public async Task OnlyAFloodingHostIsDivertedAndOnlyDuringTheOverload()
    {
        using Socket listener = WebHosting.CreateListenSocket(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        using var log = new RecordedLog();
        using var flood = new FloodBacklog(listener, log);
        List<Socket> diverted = [];
        using Socket first = await ConnectAndAcceptAsync("127.0.0.2");
        flood.Divert(FloodBacklog.HostOf(first));
        flood.Poll(isShedding: true, isBehind: false, nowMs: 0, diverted.Add);
        for (int i = 0; i < 10; i++)
        {
            Connect("127.0.0.2");
            (await ConnectAndAcceptAsync("127.0.0.3")).Dispose();
        }

        Assert.Throws<SocketException>(() => WebHosting.CreateListenSocket(listener.LocalEndPoint!));
        flood.Poll(isShedding: false, isBehind: true, nowMs: 1, diverted.Add);
        Assert.Equal(10, diverted.Count);
        diverted.ForEach(socket => socket.Dispose());
        flood.Poll(isShedding: false, isBehind: true, nowMs: 5_000, diverted.Add);
        Assert.False(flood.IsActive);
        (await ConnectAndAcceptAsync("127.0.0.2")).Dispose();
        Assert.Empty(log.Lines);

        void Connect(string host)
        {
            using var client = new TcpClient(new IPEndPoint(IPAddress.Parse(host), 0));
            client.Connect((IPEndPoint)listener.LocalEndPoint!);
        }

        async Task<Socket> ConnectAndAcceptAsync(string host)
        {
            Connect(host);
            Socket accepted = await listener.AcceptAsync().WaitAsync(TimeSpan.FromSeconds(30));
            Assert.Equal(host, $"{((IPEndPoint)accepted.RemoteEndPoint!).Address}");
            return accepted;
        }
    }

    /// <summary>Once a flood has filled the accept queue, no request reaches an admission queue that could shed it.</summary>
    [Fact]
    public async Task AHostIsDivertedIfItsCallersKeepLeavingTheAcceptQueue()
    {
        var clock = new ManualClock();
        using var server = new ServerContext(node.Host.Node, node.Host.Server.Options, clock, NullLogger.Instance, new(0, clock));
        server.Admission.QueueOf(new(WorkLane.NewWork, "GET /v1/queues/*"));
        using Socket listener = WebHosting.CreateListenSocket(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        using var flood = new FloodBacklog(listener, NullLogger.Instance);
        using var gate = new PlainGate(server, flood, isHttp: true);

        // The callers of a single stall all leave at once.
        await AddDepartedAsync("127.0.0.2", count: 20, TimeSpan.Zero);
        Assert.Equal((20, false), (server.Admission.AbandonedCount, server.Admission.IsShedding));

        await AddDepartedAsync("127.0.0.3", count: 7, TimeSpan.FromMilliseconds(500));
        Assert.Equal((true, false), (server.Admission.IsShedding, flood.IsActive));

        await AddDepartedAsync("127.0.0.2", count: 8, TimeSpan.FromMilliseconds(500));
        Assert.True(flood.IsActive);

        async Task AddDepartedAsync(string host, int count, TimeSpan interval)
        {
            List<Socket> sockets = [];
            for (int i = 0; i < count; i++)
            {
                using var client = new TcpClient(new IPEndPoint(IPAddress.Parse(host), 0));
                await client.ConnectAsync((IPEndPoint)listener.LocalEndPoint!);
                await client.Client.SendAsync("GET /v1/queues/q HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray());
                sockets.Add(await listener.AcceptAsync());
            }

            await Eventually.TrueAsync(() =>
                sockets.TrueForAll(each => TcpState.Of(each) is { IsClosed: true, DataAgeMs: > 300 })
            );
            foreach (Socket socket in sockets)
            {
                clock.Advance(interval);
                gate.Add(socket);
            }
        }
    }

    [Fact]
    public async Task HandshakesOfAQuietHostGoFirstAndThenTheNewest()
    {
        var clock = new ManualClock();
        using Socket listener = WebHosting.CreateListenSocket(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        using var flood = new FloodBacklog(listener, NullLogger.Instance);
        using var gate = new TlsGate(new NodeAdmission(node.Host.Node, clock, NullLogger.Instance), flood);
        List<Socket> clients = [];
        List<Socket> accepted = [];
        foreach (string host in (string[])["127.0.0.2", "127.0.0.3", "127.0.0.2", "127.0.0.2"])
        {
            clients.Add(new TcpClient(new IPEndPoint(IPAddress.Parse(host), 0)).Client);
            await clients[^1].ConnectAsync(listener.LocalEndPoint!);
            accepted.Add(await listener.AcceptAsync());
            gate.Add(accepted[^1]);
            clock.Advance(TimeSpan.FromMilliseconds(1));
        }

        Assert.Equal((accepted[1], accepted[3]), (gate.TakeNext(), gate.TakeNext()));
        clock.Advance(TimeSpan.FromMilliseconds(30_000 - 4));
        gate.Poll();
        Assert.True(accepted[0].SafeHandle.IsClosed);
        Assert.Null(gate.TakeNext()); // The node now sheds load, so it pauses after a slow handshake.
        clock.Advance(TimeSpan.FromMilliseconds(250));
        Assert.Equal((accepted[2], null), (gate.TakeNext(), gate.TakeNext()));
        foreach (Socket socket in clients.Concat(accepted))
            socket.Dispose();
    }

    /// <summary>Without free descriptors, every accept fails until the gate closes or passes on its connections.</summary>
    [Fact]
    public async Task HeldConnectionsAreServedWhileAcceptingFails()
    {
        using Socket socket = WebHosting.CreateListenSocket(new IPEndPoint(IPAddress.Loopback, 0));
        socket.Listen();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)socket.LocalEndPoint!);
        using var flood = new FloodBacklog(socket, NullLogger.Instance);
        using var gate = new TlsGate(node.Host.Server.Admission, flood);
        gate.Add(await socket.AcceptAsync());
        using Socket failing = WebHosting.CreateListenSocket(new IPEndPoint(IPAddress.Loopback, 0)); // it does not listen
        await using var listener = new SheddingListener(failing, new(new(), NullLogger.Instance), gate, flood, node.Host.Server);
        await using ConnectionContext? served = await listener.AcceptAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Equal(((IPEndPoint)client.Client.LocalEndPoint!).Port, ((IPEndPoint)served!.RemoteEndPoint!).Port);
    }

    [Theory]
    [InlineData("false", "SheddingTransport")]
    [InlineData("true", "SocketTransportFactory")]
    public async Task ASettingSelectsKestrelsListener(string setting, string transport)
    {
        var other = new TestNode(new() { ["RaftQueue:UseKestrelListener"] = setting });
        await other.InitializeAsync();
        try
        {
            Assert.Equal(transport, other.Host.Transport.GetType().Name);
            Assert.Equal(201, (int)(await other.Http.PostAsync("/v1/queues/q/jobs", "{}")).Status);
        }
        finally
        {
            await other.DisposeAsync();
        }
    }

    [Fact]
    public async Task AnOverloadIsLoggedOnceAndExported()
    {
        using var log = new RecordedLog();
        var clock = new ManualClock();
        var admission = new NodeAdmission(node.Host.Node, clock, log);
        for (int second = 0; second < 200; second++)
        {
            if (second < 100)
                admission.CountShed("POST /v1/queues/*/jobs", "billing");
            admission.Sweep();
            clock.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Collection(
            log.Lines,
            line => Assert.Matches("is overloaded .* of the token 'billing'", line),
            line => Assert.Contains("after 100 requests were shed", line, StringComparison.Ordinal)
        );
        node.Host.Server.Admission.CountShed("GET /v1/cluster", "");
        string[] metrics = (await node.Http.GetReplyAsync("/metrics")).Text.Split('\n');
        Assert.Contains("raftqueue_overloaded{} 1", metrics);
        Assert.Contains("raftqueue_requests_shed_total{} 1", metrics);
    }
}
