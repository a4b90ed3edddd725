using System.Security.Authentication;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// What this node knows of one other: the connection in use and the one being dialled. Callbacks for the peer are made under
/// one lock, which keeps them in order and drops frames of connections that are no longer in use.
/// Which of several connections survives: while both sides dial, the one that the higher id dialled; against one in use, none,
/// unless its caller insists, because it was told so before and still has none (the one in use is dead). Where another process of the same node
/// calls, the one in use is asked: as long as it answers the caller is refused.
/// </summary>
internal sealed class PeerLink(NodeId peer, string address, TransportOptions options, IPeerHandler handler) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly SemaphoreSlim _disconnected = new(0);
    private volatile PeerConnection? _current;
    private readonly SemaphoreSlim _asking = new(1);
    private TaskCompletionSource<bool>? _answered;
    private PeerConnection? _dialling;
    private Task _dialLoop = Task.CompletedTask;
    private bool _insist;
    private bool _waitsForRival;
    private bool _stopped;

    private enum DialResult
    {
        /// <summary>A connection that lasted is gone: dialled again at once.</summary>
        Lost,
        Failed,

        /// <summary>The settings differ.</summary>
        Refused,
    }

    public NodeId Peer { get; } = peer;

    /// <summary>"host:port", as it is configured now.</summary>
    public volatile string Address = address;

    public void Start() => _dialLoop = Task.Run(DialUntilStoppedAsync);

    public bool Send(FrameKind kind, ShardId shard, bool urgent, ReadOnlySpan<byte> payload, ReadOnlyMemory<byte> rest)
    {
        PeerConnection? connection = _current;
        return connection is not null && connection.TrySend(kind, shard, urgent, payload, rest);
    }

    /// <summary>Takes an inbound connection whose handshake agrees, or says goodbye to it. Completes when it has ended.</summary>
    public async Task AcceptAsync(PeerConnection connection, HelloMessage hello, Handshake mine, CancellationToken handshakeLimit)
    {
        PeerConnection? rival = _current is { } inUse && !IsOfSameProcess(inUse, hello) ? inUse : null;
        GoodbyeMessage? refusal = rival is not null && await AnswersAsync(rival) ? RunsAlready(rival) : TryAdopt(connection, hello, mine, rival);
        if (refusal is not null)
        {
            await connection.SayGoodbyeAsync(refusal, handshakeLimit);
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

    /// <summary>A whole message. Called on the connection's read loop, one call at a time.</summary>
    public void Received(PeerConnection connection, in FrameHeader header, ReadOnlyMemory<byte> payload)
    {
        lock (_gate)
        {
            if (_current != connection) return;
            if (header.Kind == FrameKind.BootstrapAsk) AnswerBootstrap(connection);
            else if (header.Kind == FrameKind.Ping) Send(connection, FrameKind.Pong);
            else if (header.Kind == FrameKind.Pong) _answered?.TrySetResult(true);
            else handler.Received(Peer, header.Kind, header.Shard, payload);
        }
    }

    /// <inheritdoc cref="IPeerHandler.EndOfBatch"/>
    public void EndOfBatch() => handler.EndOfBatch();

    /// <summary>The connection's last call.</summary>
    /// <param name="connection">Which has ended.</param>
    /// <param name="orderly">The other side said Goodbye.</param>
    /// <param name="reason">For a log line.</param>
    public void Closed(PeerConnection connection, bool orderly, string reason)
    {
        lock (_gate)
        {
            if (_current != connection) return;
            _current = null;
            _answered?.TrySetResult(false);
            handler.Disconnected(Peer, orderly);
            _disconnected.Release();
        }
    }

    /// <summary>Says goodbye; completes when nothing runs any more and no callback will come.</summary>
    public async Task StopAsync()
    {
        lock (_gate)
        {
            _stopped = true;
            _dialling?.Abort();
            if (_current is { } connection)
            {
                _current = null;
                connection.CloseInOrder();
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
        _asking.Dispose();
        _disconnected.Dispose();
    }

    private static bool IsOfSameProcess(PeerConnection connection, HelloMessage hello) => connection.Theirs!.Process == hello.Handshake.Process;

    private static void Send(PeerConnection connection, FrameKind kind) =>
        connection.TrySend(kind, default, urgent: true, payload: default, rest: default);

    /// <summary>
    /// Asks the process at the other end of the connection in use. One question at a time: an answer that came to an earlier one would say
    /// nothing about a process that has ended since.
    /// </summary>
    private async Task<bool> AnswersAsync(PeerConnection connection)
    {
        await _asking.WaitAsync(_stopping.Token);
        try
        {
            Task<bool> answer;
            lock (_gate)
            {
                if (_current != connection) return false;
                _answered = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
                answer = _answered.Task;
            }

            Send(connection, FrameKind.Ping);
            return await answer.WaitAsync(TimeSpan.FromMilliseconds(options.AnswerTimeoutMs), _stopping.Token);
        }
        catch (TimeoutException)
        {
            return false;
        }
        finally
        {
            _asking.Release();
        }
    }

    private GoodbyeMessage RunsAlready(PeerConnection inUse)
    {
        string reason = $"node {Peer} runs already, at {inUse.Theirs!.PeerAddress}: node {options.Self} refuses another process with the same NodeId."
            + " A copy of a data directory is no backup and must not be started";
        handler.RunsAlready(Peer, reason);
        return new GoodbyeMessage(GoodbyeMessage.Cause.RunsAlready, reason);
    }

    private void AnswerBootstrap(PeerConnection connection)
    {
        using var payload = new PooledBuffer();
        ControlMessageCodec.Encode(handler.AnswerBootstrap(), payload);
        connection.TrySend(FrameKind.BootstrapAnswer, default, urgent: true, payload.WrittenSpan, rest: default);
    }

    /// <summary>Decides about an inbound connection; null when it is now the one in use.</summary>
    /// <param name="silent">The other process's that was in use and did not answer.</param>
    private GoodbyeMessage? TryAdopt(PeerConnection connection, HelloMessage hello, Handshake mine, PeerConnection? silent)
    {
        lock (_gate)
        {
            if (_stopped) return GoodbyeMessage.Closing;
            bool oursWins = _dialling is not null && options.Self > Peer;
            bool givesWay = _current is not { } inUse || inUse == silent || (hello.Insists && IsOfSameProcess(inUse, hello));
            if (oursWins || !givesWay) return new GoodbyeMessage(GoodbyeMessage.Cause.Duplicate, "");
            if (_current is { } dead)
            {
                _current = null;
                dead.Abort();
                handler.Disconnected(Peer, orderly: false);
            }

            _dialling?.Abort();
            _dialling = null;
            Establish(connection, mine, hello.Handshake);
            return null;
        }
    }

    private void Establish(PeerConnection connection, Handshake mine, Handshake theirs)
    {
        connection.HandshakeIsComplete(mine, theirs);
        _insist = false;
        _waitsForRival = true;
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
                DialResult result = await DialOnceAsync();
                if (result != DialResult.Failed) pause = options.MinRetryMs;
                if (result == DialResult.Lost) continue;
                await Task.Delay(result == DialResult.Refused ? options.RefusedRetryMs : pause, _stopping.Token);
                if (result == DialResult.Failed) pause = Math.Min(2 * pause, options.MaxRetryMs);
            }
            catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception exception)
            {
                options.OnBug(exception);
                return;
            }
        }
    }

    /// <summary>Dials, shakes hands and stays with the connection until it ends.</summary>
    private async Task<DialResult> DialOnceAsync()
    {
        PeerConnection? connection = null;
        try
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
            connection = await PeerConnector.ConnectAsync(Peer, Address, options, limit);
            bool insist;
            lock (_gate)
            {
                if (_stopped || _current is not null) return DialResult.Failed;
                _dialling = connection;
                insist = _insist;
            }

            limit.CancelAfter(options.HandshakeTimeoutMs);
            var hello = new HelloMessage(ConnectionPurpose.Peer, insist, handler.OurHandshake(Peer));
            HelloAnswer answer = await PeerConnector.ShakeHandsAsync(connection, hello, limit.Token);
            if (answer.Theirs is null) return Refused(answer);
            lock (_gate)
            {
                if (_dialling != connection || _stopped) return DialResult.Failed;
                _dialling = null;
                Establish(connection, hello.Handshake, answer.Theirs);
            }

            long started = Environment.TickCount64;
            await connection.RunAsync(this);
            return Environment.TickCount64 - started < options.MaxRetryMs ? DialResult.Failed : DialResult.Lost;
        }
        catch (AuthenticationException exception)
        {
            handler.Refused(Peer, $"{Address}: {exception.Message}");
            return exception.InnerException is IOException ? DialResult.Failed : DialResult.Refused; // it may just have ended
        }
        catch (Exception exception) when (PeerConnection.IsConnectionError(exception))
        {
            return DialResult.Failed;
        }
        finally
        {
            lock (_gate)
            {
                if (_dialling == connection) _dialling = null;
            }

            connection?.Dispose();
        }
    }

    private DialResult Refused(HelloAnswer answer)
    {
        switch (answer.Cause)
        {
            case GoodbyeMessage.Cause.RunsAlready:
                // Who was connected before leaves the other process the time to be refused elsewhere, so that they do not both end.
                bool waits;
                lock (_gate) (waits, _waitsForRival) = (_waitsForRival, false);
                if (!waits) handler.RunsAlready(options.Self, answer.Refusal);
                return DialResult.Refused;
            case GoodbyeMessage.Cause.Duplicate:
                lock (_gate) _insist = _current is null;
                return DialResult.Failed;
            case GoodbyeMessage.Cause.Closing:
                return DialResult.Failed;
            default:
                handler.Refused(Peer, answer.Refusal);
                return answer.Cause is null ? DialResult.Refused : DialResult.Failed;
        }
    }
}
