using System.Net;
using System.Net.Sockets;

namespace RaftQueue.Suites.Outbox;

/// <summary>A proxy that acts like a DNS name: when it moves to another server, open connections stay where they are.</summary>
internal sealed class DatabaseName : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private volatile Database _server;

    public DatabaseName(Database server)
    {
        _server = server;
        _listener.Start();
        CancellationToken stop = _stop.Token;
        _ = Task.Run(() => AcceptAsync(stop), stop);
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public void MoveTo(Database server) => _server = server;

    public void Dispose()
    {
        _stop.Cancel();
        _listener.Dispose();
        _stop.Dispose();
    }

    private async Task AcceptAsync(CancellationToken cancellationToken)
    {
        while (true)
            _ = ForwardAsync(await _listener.AcceptTcpClientAsync(cancellationToken), cancellationToken);
    }

    /// <summary>If either side fails or closes its connection, the other one is closed too.</summary>
    private async Task ForwardAsync(TcpClient accepted, CancellationToken cancellationToken)
    {
        using TcpClient client = accepted;
        using var server = new TcpClient();
        client.NoDelay = server.NoDelay = true;
        await server.ConnectAsync(IPAddress.Loopback, _server.Port, cancellationToken);
        await Task.WhenAny(
            client.GetStream().CopyToAsync(server.GetStream(), cancellationToken),
            server.GetStream().CopyToAsync(client.GetStream(), cancellationToken)
        );
    }
}
