using System.Net;
using System.Net.Sockets;
using RaftQueue.Primitives;

namespace RaftQueue.Transport.Tests;

/// <summary>A TCP listener that accepts connections and lets the test drive them.</summary>
internal sealed class RawListener : IDisposable
{
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    public RawListener()
    {
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndPoint!).Port;

    public PeerAddress AddressOf(int node) => new(new NodeId(node), $"127.0.0.1:{Port}");

    public async Task<RawPeer> AcceptAsync()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        return await RawPeer.GreetAsync(await _listener.AcceptAsync(limit.Token), self: 2);
    }

    /// <summary>
    /// Opens a loopback connection and returns one end as a <see cref="PeerConnection"/> and the other as a plain socket.
    /// </summary>
    public async Task<(PeerConnection Connection, Socket OtherEnd)> PairAsync(TransportOptions options)
    {
        var end = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await end.ConnectAsync(new IPEndPoint(IPAddress.Loopback, Port));
        var connection = new PeerConnection(await _listener.AcceptAsync(), options);
        connection.Open();
        return (connection, end);
    }

    public void Dispose() => _listener.Dispose();
}
