using System.Security.Authentication;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// Maintains the single connection to one peer, redialing when it is lost. Callbacks for the peer are made under one lock, which
/// keeps them in order and drops frames from connections that are no longer active.
/// </summary>
/// <remarks>
/// If both sides dial at once, the connection dialed by the higher node id wins. An active connection wins over a new one, unless
/// the new one sets <see cref="HelloMessage.ReplacesExisting"/> to report that the active one is dead. If a different process
/// dials in as the same node, the active connection is pinged, and the new process is rejected as long as the old one responds.
/// </remarks>
internal sealed class PeerLink(NodeId peer, string address, TransportOptions options, IPeerHandler handler) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly SemaphoreSlim _disconnected = new(0);
    private volatile PeerConnection? _current;
    private readonly SemaphoreSlim _pingGate = new(1);
    private TaskCompletionSource<bool>? _pong;
    private PeerConnection? _dialing;
    private DialProbe? _probe;
    private Task _dialLoop = Task.CompletedTask;
    private bool _insist;
    private bool _waitsForRival;
    private bool _stopped;

    private enum DialResult
    {
        /// <summary>An established connection was lost. The peer is redialed immediately.</summary>
        Lost,
        Failed,

        /// <summary>The peer has just reported another connection. If that one is dead, the next dial replaces it.</summary>
        Duplicate,

        /// <summary>
        /// The connection was rejected for a reason that a quick retry will not fix, such as different settings or failed
        /// authentication.
        /// </summary>
        Rejected,
    }

    public NodeId Peer { get; } = peer;

    public PeerConnector Connector { get; } = new(peer, address, options);

    /// <summary>Gets the peer's currently configured "host:port".</summary>
    public string Address => Connector.Address;

    /// <summary>Gets the callback for a connection that ends without a Goodbye. It is called outside the lock.</summary>
    public Action? OnBroken { get; init; }

    public void Start()
    {
        _probe = new DialProbe(Peer, Connector, options, handler);
        _dialLoop = Task.WhenAll(Task.Run(DialUntilStoppedAsync), Task.Run(() => _probe.RunAsync(_stopping.Token)));
    }

    public bool Send(FrameKind kind, ShardId shard, bool urgent, ReadOnlySpan<byte> payload, ReadOnlyMemory<byte> rest)
    {
        PeerConnection? connection = _current;
        return connection is not null && connection.TrySend(kind, shard, urgent, payload, rest);
    }

    /// <summary>
    /// Adopts an inbound connection with a compatible handshake, or rejects it with Goodbye. Completes when the connection has
    /// ended.
    /// </summary>
    public async Task AcceptAsync(PeerConnection connection, HelloMessage hello, Handshake mine, CancellationToken handshakeLimit)
    {
        PeerConnection? rival = _current is { } inUse && !IsOfSameProcess(inUse, hello) ? inUse : null;
        GoodbyeMessage? rejection =
            rival is not null && await PingAsync(rival)
                ? RejectDuplicateProcess(rival)
                : TryAdopt(connection, hello, mine, rival);
        if (rejection is not null)
        {
            await connection.SendGoodbyeAsync(rejection, handshakeLimit);
            return;
        }

        try
        {
            await connection.WriteAsync(FrameKind.HelloReply, mine, handshakeLimit);
        }
        catch (Exception exception) when (PeerConnection.IsConnectionError(exception))
        {
            Closed(connection, orderly: false, exception.Message);
            return;
        }

        await connection.RunAsync(this);
    }

    /// <summary>Handles a complete message. Called on the connection's read loop, one call at a time.</summary>
    public void Received(PeerConnection connection, in FrameHeader header, ReadOnlyMemory<byte> payload)
    {
        lock (_gate)
        {
            if (_current != connection)
                return;
            if (header.Kind == FrameKind.BootstrapRequest)
                RespondToBootstrap(connection);
            else if (header.Kind == FrameKind.Ping)
                Send(connection, FrameKind.Pong, payload.IsEmpty ? default : MtuProbe.Padding.Span);
            else if (header.Kind != FrameKind.Pong)
                handler.Received(Peer, header.Kind, header.Shard, payload);
            else if (payload.IsEmpty)
                _pong?.TrySetResult(true);
        }
    }

    /// <inheritdoc cref="IPeerHandler.EndOfBatch"/>
    public void EndOfBatch() => handler.EndOfBatch();

    /// <summary>Handles the end of a connection. This is the connection's last callback.</summary>
    /// <param name="orderly">Whether the other side sent Goodbye.</param>
    /// <param name="reason">A description for logging.</param>
    public void Closed(PeerConnection connection, bool orderly, string reason)
    {
        lock (_gate)
        {
            if (_current != connection)
                return;
            _current = null;
            _pong?.TrySetResult(false);
            handler.Disconnected(Peer, orderly);
            _disconnected.Release();
        }

        if (!orderly)
            OnBroken?.Invoke();
    }

    /// <summary>
    /// Closes the link gracefully. Completes when all its work has stopped and no further callback will be made.
    /// </summary>
    public async Task StopAsync()
    {
        lock (_gate)
        {
            _stopped = true;
            _dialing?.Abort();
            if (_current is { } connection)
            {
                _current = null;
                connection.CloseGracefully();
                handler.Disconnected(Peer, orderly: true);
            }
        }

        await _stopping.CancelAsync();
        _disconnected.Release();
        await _dialLoop;
    }

    public void Dispose()
    {
        _stopping.Dispose();
        _pingGate.Dispose();
        _disconnected.Dispose();
    }

    private static bool IsOfSameProcess(PeerConnection connection, HelloMessage hello) =>
        connection.Theirs!.Process == hello.Handshake.Process;

    private static void Send(PeerConnection connection, FrameKind kind, ReadOnlySpan<byte> padding = default) =>
        connection.TrySend(kind, default, urgent: true, padding, rest: default);

    /// <summary>
    /// Pings the process at the other end of the active connection and returns whether it responds. Only one ping is outstanding
    /// at a time, because a response to an earlier ping would not prove that the process is still alive.
    /// </summary>
    private async Task<bool> PingAsync(PeerConnection connection)
    {
        await _pingGate.WaitAsync(_stopping.Token);
        try
        {
            Task<bool> response;
            lock (_gate)
            {
                if (_current != connection)
                    return false;
                _pong = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
                response = _pong.Task;
            }

            Send(connection, FrameKind.Ping);
            int timeoutMs = options.PingTimeoutMs + connection.AcknowledgmentTimeout.AllowanceMs;
            return await response.WaitAsync(TimeSpan.FromMilliseconds(timeoutMs), _stopping.Token);
        }
        catch (TimeoutException)
        {
            return false;
        }
        finally
        {
            _pingGate.Release();
        }
    }

    private GoodbyeMessage RejectDuplicateProcess(PeerConnection inUse)
    {
        string reason =
            $"node {Peer} is already running at {inUse.Theirs!.PeerAddress}: "
            + $"node {options.Self} rejects a second process with the same NodeId."
            + " A copy of a data directory is not a backup and must not be started";
        handler.AlreadyRunning(Peer, reason);
        return new GoodbyeMessage(GoodbyeMessage.Cause.AlreadyRunning, reason);
    }

    private void RespondToBootstrap(PeerConnection connection)
    {
        using var payload = new PooledBuffer();
        ControlMessageCodec.Encode(handler.RespondToBootstrap(), payload);
        connection.TrySend(FrameKind.BootstrapResponse, default, urgent: true, payload.WrittenSpan, rest: default);
    }

    /// <summary>
    /// Decides whether an inbound connection becomes the active one. Returns null if it does, or else the Goodbye to send.
    /// </summary>
    /// <param name="unresponsive">The active connection of another process that did not respond to a ping, if any.</param>
    private GoodbyeMessage? TryAdopt(PeerConnection connection, HelloMessage hello, Handshake mine, PeerConnection? unresponsive)
    {
        lock (_gate)
        {
            if (_stopped)
                return GoodbyeMessage.Closing;
            bool outboundWins = _dialing is not null && options.Self > Peer;
            bool canReplace =
                _current is not { } inUse || inUse == unresponsive || (hello.ReplacesExisting && IsOfSameProcess(inUse, hello));
            if (outboundWins || !canReplace)
                return new GoodbyeMessage(GoodbyeMessage.Cause.Duplicate, "");
            if (_current is { } dead)
            {
                _current = null;
                dead.Abort();
                handler.Disconnected(Peer, orderly: false);
            }

            _dialing?.Abort();
            _dialing = null;
            Establish(connection, mine, hello.Handshake);
            return null;
        }
    }

    private void Establish(PeerConnection connection, Handshake mine, Handshake theirs)
    {
        connection.CompleteHandshake(mine, theirs, handler);
        _insist = false;
        _waitsForRival = true;
        _probe?.Reset();
        _current = connection;
        handler.Connected(Peer, theirs);
    }

    private async Task DialUntilStoppedAsync()
    {
        int pause = options.MinRetryMs;
        while (!_stopping.IsCancellationRequested)
        {
            if (_current is not null)
            {
                await _disconnected.WaitAsync();
                continue;
            }

            try
            {
                long startedMs = Environment.TickCount64;
                DialResult result = await DialOnceAsync();
                if (result != DialResult.Failed)
                    pause = options.MinRetryMs;
                if (result == DialResult.Lost)
                    continue;
                // The duration of the dial counts toward the pause, so that a silent peer is dialed almost continuously.
                int remainingMs = (int)Math.Max(options.MinRetryMs, pause - (Environment.TickCount64 - startedMs));
                await Task.Delay(result == DialResult.Rejected ? options.RejectedRetryMs : remainingMs, _stopping.Token);
                if (result == DialResult.Failed)
                    pause = Math.Min(2 * pause, options.MaxRetryMs);
            }
            catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception exception)
            {
                options.OnUnexpectedError(exception);
                return;
            }
        }
    }

    /// <summary>Dials, performs the handshake, and runs the connection until it ends.</summary>
    private async Task<DialResult> DialOnceAsync()
    {
        PeerConnection? connection = null;
        DialStage stage = DialStage.Resolving;
        try
        {
            connection = await Connector.ConnectAsync(reached => stage = reached, _stopping.Token);
            bool insist;
            lock (_gate)
            {
                if (_stopped || _current is not null)
                    return DialResult.Failed;
                _dialing = connection;
                insist = _insist;
            }

            var hello = new HelloMessage(ConnectionPurpose.Peer, insist, handler.OurHandshake(Peer)) { WantsMtuProbe = true };
            HandshakeResult response = await Connector.HandshakeAsync(connection, hello, _stopping.Token);
            if (response.Theirs is null)
                return Rejected(response);
            lock (_gate)
            {
                if (_dialing != connection || _stopped)
                    return DialResult.Failed;
                _dialing = null;
                Establish(connection, hello.Handshake, response.Theirs);
            }

            long started = Environment.TickCount64;
            await connection.RunAsync(this);
            return Environment.TickCount64 - started < options.MaxRetryMs ? DialResult.Failed : DialResult.Lost;
        }
        catch (AuthenticationException exception)
        {
            handler.Rejected(Peer, $"{Address}: {exception.Message}");
            // An I/O error during authentication may only mean that the peer exited, so retry at the normal rate.
            return exception.InnerException is IOException ? DialResult.Failed : DialResult.Rejected;
        }
        catch (Exception exception) when (PeerConnection.IsConnectionError(exception))
        {
            ReportFailure(exception, stage);
            return DialResult.Failed;
        }
        finally
        {
            lock (_gate)
            {
                if (_dialing == connection)
                    _dialing = null;
            }

            connection?.Dispose();
        }
    }

    /// <summary>Reports a failed dial, unless the link is stopping or the peer has connected in the meantime.</summary>
    private void ReportFailure(Exception exception, DialStage stage)
    {
        string reason = DialFailure.Describe(exception, stage);
        if (stage != DialStage.Resolving && Connector.LookupFailure is { } lookupFailure)
            reason = $"{DialFailure.Describe(lookupFailure, DialStage.Resolving)}; at its last known address: {reason}";
        lock (_gate)
        {
            if (!_stopped && _current is null)
                handler.DialFailed(Peer, Address, reason);
        }
    }

    private DialResult Rejected(HandshakeResult response)
    {
        switch (response.Cause)
        {
            case GoodbyeMessage.Cause.AlreadyRunning:
                // The peer reports that another process uses this node's id, which normally makes this process exit. If this
                // process was connected before, it ignores the first such report. That leaves time for another node to reject the
                // duplicate process, so that the two do not both exit.
                bool waits;
                lock (_gate)
                    (waits, _waitsForRival) = (_waitsForRival, false);
                if (!waits)
                    handler.AlreadyRunning(options.Self, response.Rejection);
                return DialResult.Rejected;
            case GoodbyeMessage.Cause.Duplicate:
                lock (_gate)
                {
                    bool insisted = _insist;
                    _insist = _current is null;
                    return insisted ? DialResult.Failed : DialResult.Duplicate;
                }
            case GoodbyeMessage.Cause.Closing:
                return DialResult.Failed;
            default:
                handler.Rejected(Peer, response.Rejection);
                if (response.OfOtherCluster is { } theirs)
                    handler.OtherClusterFound(theirs);
                return response.Cause is null ? DialResult.Rejected : DialResult.Failed;
        }
    }
}
