using System.Net;
using System.Net.Sockets;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>Opens outbound connections to peers and performs the handshake on them. Socket exceptions are propagated.</summary>
internal static class PeerConnector
{
    private const int MaxPollDelayMs = 10;

    /// <summary>
    /// Resolves the address, connects, and authenticates <paramref name="peer"/>. The connect and handshake timeouts are enforced
    /// by cancelling <paramref name="limit"/>.
    /// </summary>
    /// <param name="onStage">Called when a stage after name resolution begins, so that the caller can explain a failure.</param>
    public static async Task<PeerConnection> ConnectAsync(
        NodeId peer,
        string address,
        TransportOptions options,
        CancellationTokenSource limit,
        Action<DialStage>? onStage = null
    )
    {
        if (!HostAndPort.TryParse(address, out HostAndPort target))
            throw new IOException($"'{address}' is not in the form host:port");
        PeerConnection connection = await ConnectAsync(target, options, limit, onStage);
        try
        {
            onStage?.Invoke(DialStage.Handshaking);
            limit.CancelAfter(options.HandshakeTimeoutMs);
            await connection.AuthenticateAsync((peer, target.Host), limit.Token);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    private static async Task<PeerConnection> ConnectAsync(
        HostAndPort target,
        TransportOptions options,
        CancellationTokenSource limit,
        Action<DialStage>? onStage
    )
    {
        limit.CancelAfter(options.ConnectTimeoutMs);
        SocketException? failure = null;
        IPAddress[] addresses = IPAddress.TryParse(target.Host, out IPAddress? literal)
            ? [literal]
            : await Dns.GetHostAddressesAsync(target.Host, limit.Token);
        // The system's resolver cannot be interrupted, so a slow lookup may succeed after the timeout.
        limit.Token.ThrowIfCancellationRequested();
        foreach (IPAddress ip in addresses)
        {
            onStage?.Invoke(DialStage.Connecting);
            try
            {
                return await ConnectAsync(new IPEndPoint(ip, target.Port), options, limit.Token);
            }
            catch (SocketException exception)
            {
                failure = exception;
            }
        }

        throw failure ?? new SocketException((int)SocketError.HostNotFound);
    }

    /// <summary>Sends Hello and validates the response.</summary>
    public static async Task<HandshakeResult> HandshakeAsync(
        PeerConnection connection,
        HelloMessage hello,
        CancellationToken limit
    )
    {
        await connection.WriteAsync(FrameKind.Hello, hello, limit);
        (FrameHeader header, byte[] bytes) = await connection.ReadAsync(limit);
        if (header.Kind == FrameKind.Goodbye && ControlMessageCodec.TryDecode(bytes, out GoodbyeMessage? goodbye))
            return new HandshakeResult(null, goodbye.Reason, goodbye.Why);
        if (header.Kind != FrameKind.HelloReply || !ControlMessageCodec.TryDecode(bytes, out Handshake? theirs))
            throw new IOException("invalid handshake response");
        string? difference = Handshake.Compare(hello.Handshake, theirs);
        return difference is null ? new HandshakeResult(theirs) : new HandshakeResult(null, difference);
    }

    /// <summary>
    /// Connects by polling a non-blocking socket. .NET's asynchronous connect would register the socket with its event engine,
    /// which costs extra thread wakeups; see <see cref="PeerConnection"/>.
    /// </summary>
    private static async Task<PeerConnection> ConnectAsync(IPEndPoint target, TransportOptions options, CancellationToken limit)
    {
        var socket = new Socket(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { Blocking = false };
        try
        {
            Begin(socket, target);
            for (int pauseMs = 1; !IsConnectComplete(socket); pauseMs = Math.Min(pauseMs + 1, MaxPollDelayMs))
            {
                await Task.Delay(pauseMs, limit);
            }

            int error = (int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
            if (error != 0)
                throw new SocketException(error);
            socket.Blocking = true;
            var connection = new PeerConnection(socket, options);
            connection.Open();
            return connection;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Returns whether the connection attempt has finished, successfully or not. On Windows a failed attempt does not make the
    /// socket writable, so the socket is also polled for errors.
    /// </summary>
    private static bool IsConnectComplete(Socket socket) =>
        socket.Poll(TimeSpan.Zero, SelectMode.SelectWrite)
        || (OperatingSystem.IsWindows() && socket.Poll(TimeSpan.Zero, SelectMode.SelectError));

    private static void Begin(Socket socket, IPEndPoint target)
    {
        try
        {
            socket.Connect(target);
        }
        catch (SocketException exception) when (exception.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
        {
            // This is expected: the connect continues in the background.
        }
    }
}
