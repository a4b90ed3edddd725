using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace RaftQueue.Server.Hosting;

/// <summary>Kestrel's socket transport with a <see cref="SheddingListener"/>.</summary>
internal sealed class SheddingTransport(IOptions<SocketTransportOptions> options, ILoggerFactory loggers)
    : IConnectionListenerFactory
{
    private const int TcpDeferAccept = 9; // TCP_DEFER_ACCEPT of linux/tcp.h

    /// <summary>Must be set before any address is bound.</summary>
    public ServerContext? Server { get; set; }

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        SocketTransportOptions sockets = options.Value;
        Socket socket;
        try
        {
            socket = sockets.CreateBoundListenSocket(endpoint);
        }
        catch (SocketException exception) when (exception.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            throw new AddressInUseException(exception.Message, exception);
        }

        // The listener can pace a handshake only if the client's first message is there, so Linux waits up to a second for it.
        if (Server!.Options.Http.IsHttps)
            WebHosting.SetLinuxTcpOption(socket, TcpDeferAccept, 1);
        socket.Listen(sockets.Backlog);
        var contexts = new SocketConnectionContextFactory(
            new SocketConnectionFactoryOptions
            {
                UnsafePreferInlineScheduling = sockets.UnsafePreferInlineScheduling,
                WaitForDataBeforeAllocatingBuffer = sockets.WaitForDataBeforeAllocatingBuffer,
                MaxReadBufferSize = sockets.MaxReadBufferSize,
                MaxWriteBufferSize = sockets.MaxWriteBufferSize,
            },
            loggers.CreateLogger("Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets")
        );
        var flood = new FloodBacklog(socket, Server.Logger);
        ConnectionGate gate = Server.Options.Http.IsHttps
            ? new TlsGate(Server.Admission, flood)
            : new PlainGate(Server, flood, isHttp: ((IPEndPoint)endpoint).Port != Server.Options.Faktory?.Port);
        return new(new SheddingListener(socket, contexts, gate, flood, Server));
    }
}
