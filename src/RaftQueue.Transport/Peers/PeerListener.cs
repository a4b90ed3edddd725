using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// Accepts inbound connections up to a limit and performs the handshake. It then passes each connection to that peer's
/// <c>PeerLink</c> or, if the connection requests a checkpoint, to <c>TransferServer</c>.
/// </summary>
internal sealed class PeerListener(TransportOptions options) : IDisposable
{
    private const int PauseAfterAcceptErrorMs = 100;
    private const int MaxConnections = 64; // inbound connections in any state
    private readonly Socket _listener = Listen(options.ListenAddress);
    private readonly TransferBudget _budget = new(TransferLimits.BytesPerSecond);
    private readonly CancellationTokenSource _stopping = new();
    private readonly GrowingTimeout _handshakeTimeout = new(options.HandshakeTimeoutMs);
    private readonly GrowingTimeout _transferTimeout = new(options.TransferIdleMs);
    private readonly Lock _lock = new();
    private readonly Dictionary<PeerConnection, Task> _connections = [];
    private Task _accepting = Task.CompletedTask;

    public IPEndPoint LocalEndPoint => (IPEndPoint)_listener.LocalEndPoint!;

    public int OpenConnections
    {
        get
        {
            lock (_lock)
                return _connections.Count;
        }
    }

    public void Start(IPeerHandler handler, Func<NodeId, PeerLink?> find, Func<ITransferSource?> source) =>
        _accepting = Task.Run(() => AcceptAsync(handler, find, source));

    /// <summary>
    /// Stops accepting connections and ends those that have not been passed to a <c>PeerLink</c>, such as checkpoint transfers.
    /// Completes when all connections have ended.
    /// </summary>
    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        _listener.Dispose();
        await _accepting;
        Task[] connections;
        lock (_lock)
            connections = [.. _connections.Values];
        await Task.WhenAll(connections);
    }

    public void Dispose()
    {
        _listener.Dispose();
        _stopping.Dispose();
    }

    /// <summary>Binds the socket. Throws <see cref="SocketException"/> if the address is unavailable.</summary>
    private static Socket Listen(string address)
    {
        IPEndPoint endPoint = HostAndPort.ToListen(address);
        var listener = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        if (endPoint.Address.Equals(IPAddress.IPv6Any))
            listener.DualMode = true;
        listener.Bind(endPoint);
        listener.Listen(MaxConnections);
        return listener;
    }

    private async Task AcceptAsync(IPeerHandler handler, Func<NodeId, PeerLink?> find, Func<ITransferSource?> source)
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                Socket socket = await _listener.AcceptAsync(_stopping.Token);
                Admit(socket, handler, find, source);
            }
            catch (Exception exception) when (PeerConnection.IsConnectionError(exception))
            {
                if (_stopping.IsCancellationRequested)
                    return;
                handler.Rejected(null, $"accept failed: {exception.Message}");
                await Task.Delay(PauseAfterAcceptErrorMs);
            }
            catch (Exception exception)
            {
                options.OnUnexpectedError(exception);
                return;
            }
        }
    }

    private void Admit(Socket socket, IPeerHandler handler, Func<NodeId, PeerLink?> find, Func<ITransferSource?> source)
    {
        var connection = new PeerConnection(socket, options);
        bool full;
        lock (_lock)
        {
            full = _connections.Count >= MaxConnections;
            if (!full)
                _connections[connection] = Task.Run(() => HandleAsync(connection, socket, handler, find, source));
        }

        if (!full)
            return;
        string caller = NameOf(socket);
        connection.Dispose();
        handler.Rejected(null, $"{caller}: the limit of {MaxConnections} inbound connections has been reached");
    }

    private async Task HandleAsync(
        PeerConnection connection,
        Socket socket,
        IPeerHandler handler,
        Func<NodeId, PeerLink?> find,
        Func<ITransferSource?> source
    )
    {
        string caller = NameOf(socket);
        try
        {
            if (await ReadHelloAsync(connection, caller, handler) is not { } hello)
                return;
            if (hello.WantsMtuProbe)
                await _handshakeTimeout.RunAsync(token => MtuProbe.ExchangeAsync(connection, token), _stopping.Token);
            // What remains is one small write, which may follow a ping of the existing connection.
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
            limit.CancelAfter(_handshakeTimeout.CurrentMs + connection.AcknowledgmentTimeout.AllowanceMs);
            Handshake mine = handler.OurHandshake(hello.Handshake.Node);
            if (!await CheckHandshakeAsync(connection, hello.Handshake, mine, handler, limit.Token))
                return;
            PeerLink? link = find(hello.Handshake.Node);
            string? rejection = link is null
                ? RejectNonMember(hello.Handshake, handler)
                : CheckCertificate(connection, link, handler) ?? CheckPurpose(hello, handler);
            if (rejection is not null)
                await connection.SendGoodbyeAsync(new GoodbyeMessage(GoodbyeMessage.Cause.Rejected, rejection), limit.Token);
            else if (hello.Purpose == ConnectionPurpose.Peer)
                await link!.AcceptAsync(connection, hello, mine, limit.Token);
            else
                await TransferAsync(connection, mine, hello.Handshake, handler, source(), limit.Token);
        }
        catch (Exception exception) when (PeerConnection.IsConnectionError(exception))
        {
            // There is nothing to report: either the handler never learned of this connection, or it was a checkpoint transfer,
            // which the receiver will resume.
        }
        catch (Exception exception)
        {
            options.OnUnexpectedError(exception);
        }
        finally
        {
            connection.Dispose();
            lock (_lock)
                _connections.Remove(connection);
        }
    }

    private async Task<HelloMessage?> ReadHelloAsync(PeerConnection connection, string caller, IPeerHandler handler)
    {
        int allowedMs = _handshakeTimeout.CurrentMs;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        limit.CancelAfter(allowedMs);
        try
        {
            connection.Open();
            await connection.AuthenticateAsync(dialed: null, limit.Token);
            (FrameHeader header, byte[] payload) = await connection.ReadAsync(limit.Token);
            if (
                header.Kind == FrameKind.Hello
                && ControlMessageCodec.TryDecode(payload, out HelloMessage? hello)
                && hello.Handshake.Node == connection.RemoteNode
            )
                return hello;
            handler.Rejected(null, $"{caller}: invalid hello message");
        }
        catch (OperationCanceledException) when (!_stopping.IsCancellationRequested)
        {
            _handshakeTimeout.Expired(allowedMs);
            handler.Rejected(null, $"{caller}: no hello within {allowedMs} ms");
        }
        catch (Exception exception) when (exception is EndOfStreamException || exception.InnerException is SocketException)
        {
            // The connecting peer closed the connection during the handshake. This is normal if it has accepted a connection from
            // this node in the meantime.
        }
        catch (Exception exception) when (exception is IOException or AuthenticationException)
        {
            handler.Rejected(null, $"{caller}: {exception.Message}");
        }

        return null;
    }

    /// <summary>
    /// Returns whether the handshakes are compatible. A peer with different settings still receives our handshake, so that it can
    /// report the difference too.
    /// </summary>
    private static async Task<bool> CheckHandshakeAsync(
        PeerConnection connection,
        Handshake theirs,
        Handshake mine,
        IPeerHandler handler,
        CancellationToken limit
    )
    {
        string? difference = Handshake.Compare(mine, theirs);
        if (difference is null)
            return true;
        handler.Rejected(theirs.Node, difference);
        if (Handshake.AreFoundedSeparately(mine, theirs))
            handler.OtherClusterFound(theirs);
        await connection.WriteAsync(FrameKind.HelloReply, mine, limit);
        return false;
    }

    private string RejectNonMember(Handshake theirs, IPeerHandler handler)
    {
        handler.UnknownPeerDialed(theirs);
        return $"node {theirs.Node} is not a member on node {options.Self}";
    }

    /// <summary>
    /// Verifies that the peer's certificate is valid for its configured host, so that one node cannot impersonate another.
    /// Returns the error, or null on success. The check is skipped if the address is not known yet, as for a node that is about
    /// to be added.
    /// </summary>
    private static string? CheckCertificate(PeerConnection connection, PeerLink link, IPeerHandler handler)
    {
        if (!HostAndPort.TryParse(link.Address, out HostAndPort address) || connection.HasCertificateFor(address.Host))
            return null;
        string reason =
            $"node {link.Peer} presented a certificate that is not valid for its address {link.Address} (see PeerTls)";
        handler.Rejected(link.Peer, reason);
        return reason;
    }

    /// <summary>Returns the error for a purpose that a newer release added, or null if the purpose is known.</summary>
    private string? CheckPurpose(HelloMessage hello, IPeerHandler handler)
    {
        if (Enum.IsDefined(hello.Purpose))
            return null;
        string reason = $"node {options.Self} runs an earlier release that has no connections of purpose {(byte)hello.Purpose}";
        handler.Rejected(hello.Handshake.Node, reason);
        return reason;
    }

    private async Task TransferAsync(
        PeerConnection connection,
        Handshake mine,
        Handshake theirs,
        IPeerHandler handler,
        ITransferSource? source,
        CancellationToken limit
    )
    {
        connection.CompleteHandshake(mine, theirs, handler);
        await connection.WriteAsync(FrameKind.HelloReply, mine, limit);
        // A receiver with a slow disk stops reading, which the kernel would treat like unacknowledged data.
        connection.AcknowledgmentTimeout.Set(baseMs: 0, keepAlive: false);
        await TransferServer.ServeAsync(connection, source, _transferTimeout, _budget, _stopping.Token);
    }

    private static string NameOf(Socket socket)
    {
        try
        {
            // Omit the port, so that repeated attempts from one host are reported as the same caller.
            IPAddress? address = (socket.RemoteEndPoint as IPEndPoint)?.Address;
            return (address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address)?.ToString() ?? "unknown";
        }
        catch (SocketException)
        {
            return "gone";
        }
    }
}
