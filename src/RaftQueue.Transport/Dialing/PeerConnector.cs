using System.Net;
using System.Net.Sockets;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// Opens outbound connections to one peer and performs the handshake on them. Socket exceptions are propagated, and a timeout
/// throws <see cref="OperationCanceledException"/>. Thread-safe.
/// </summary>
internal sealed class PeerConnector(NodeId peer, string address, TransportOptions options)
{
    private const int MaxPollDelayMs = 10;
    private const int AttemptIntervalMs = 250;

    /// <summary>How long a dial waits for a fresh lookup before it uses the previous result.</summary>
    private const int FreshLookupWaitMs = 50;

    private readonly GrowingTimeout _connectTimeout = new(options.ConnectTimeoutMs);
    private readonly GrowingTimeout _handshakeTimeout = new(options.HandshakeTimeoutMs);
    private volatile HostLookup _lookup = new(address, options);

    /// <summary>Gets the peer's currently configured "host:port".</summary>
    public string Address => _lookup.Address;

    /// <summary>Gets the error of the last completed lookup, or null if it succeeded.</summary>
    public Exception? LookupFailure => _lookup.Failure;

    /// <summary>Sets the address, and resolves it in advance, so that the first reconnection does not depend on DNS.</summary>
    public void SetAddress(string configured)
    {
        if (configured != Address)
            _lookup = new HostLookup(configured, options);
        if (_lookup.EndPoints.Length == 0)
            _ = _lookup.RefreshAsync();
    }

    /// <summary>Resolves the address, connects, and authenticates the peer.</summary>
    /// <param name="onStage">Called when a stage after name resolution begins, so that the caller can explain a failure.</param>
    public async Task<PeerConnection> ConnectAsync(Action<DialStage>? onStage, CancellationToken cancellationToken)
    {
        await ResolveAsync(cancellationToken);
        onStage?.Invoke(DialStage.Connecting);
        Socket socket = await _connectTimeout.RunAsync(ConnectSocketAsync, cancellationToken);
        var connection = new PeerConnection(socket, options);
        try
        {
            socket.Blocking = true;
            connection.Open();
            onStage?.Invoke(DialStage.Authenticating);
            if (!HostAndPort.TryParse(Address, out HostAndPort target))
                throw new IOException($"'{Address}' is not in the form host:port");
            await _handshakeTimeout.RunAsync(
                limit => connection.AuthenticateAsync((peer, target.Host), limit),
                cancellationToken
            );
            onStage?.Invoke(DialStage.Handshaking);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Sends Hello and validates the response.</summary>
    public Task<HandshakeResult> HandshakeAsync(
        PeerConnection connection,
        HelloMessage hello,
        CancellationToken cancellationToken
    ) => _handshakeTimeout.RunAsync(limit => ExchangeHelloAsync(connection, hello, limit), cancellationToken);

    private static async ValueTask<HandshakeResult> ExchangeHelloAsync(
        PeerConnection connection,
        HelloMessage hello,
        CancellationToken limit
    )
    {
        await connection.WriteAsync(FrameKind.Hello, hello, limit);
        (FrameHeader header, byte[] bytes) = await connection.ReadAsync(limit);
        if (header.Kind == FrameKind.Ping)
        {
            await MtuProbe.RespondAsync(connection, limit);
            (header, bytes) = await connection.ReadAsync(limit);
        }

        if (header.Kind == FrameKind.Goodbye && ControlMessageCodec.TryDecode(bytes, out GoodbyeMessage? goodbye))
            return new HandshakeResult(null, goodbye.Reason, goodbye.Why);
        if (header.Kind != FrameKind.HelloReply || !ControlMessageCodec.TryDecode(bytes, out Handshake? theirs))
            throw new IOException("invalid handshake response");
        string? difference = Handshake.Compare(hello.Handshake, theirs);
        Handshake? other = Handshake.AreFoundedSeparately(hello.Handshake, theirs) ? theirs : null;
        return difference is null
            ? new HandshakeResult(theirs)
            : new HandshakeResult(null, difference) { OfOtherCluster = other };
    }

    /// <summary>Waits until an address is known. After a timeout, the lookup continues for a later dial.</summary>
    private async Task ResolveAsync(CancellationToken cancellationToken)
    {
        HostLookup lookup = _lookup;
        Task refresh = lookup.RefreshAsync();
        int waitMs = lookup.EndPoints.Length > 0 ? FreshLookupWaitMs : options.ConnectTimeoutMs;
        await await Task.WhenAny(refresh, Task.Delay(waitMs, cancellationToken));
        if (lookup.EndPoints.Length == 0)
            throw lookup.Failure is { } failure ? new IOException(failure.Message, failure) : new OperationCanceledException();
    }

    private async ValueTask<Socket> ConnectSocketAsync(CancellationToken limit)
    {
        using var attempts = new ConnectAttempts();
        long nextAttemptAtMs = 0;
        for (int pauseMs = 1; ; pauseMs = Math.Min(pauseMs + 1, MaxPollDelayMs))
        {
            if (Environment.TickCount64 >= nextAttemptAtMs)
            {
                nextAttemptAtMs = Environment.TickCount64 + AttemptIntervalMs;
                // The peer may be silent because it has moved to another address.
                _ = _lookup.RefreshAsync();
                foreach (IPEndPoint target in _lookup.EndPoints)
                    attempts.Begin(target);
            }

            if (attempts.TakeConnected() is { } socket)
                return socket;
            await Task.Delay(pauseMs, limit);
        }
    }
}
