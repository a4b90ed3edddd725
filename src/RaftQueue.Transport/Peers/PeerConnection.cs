using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// One socket between two nodes. First frame by frame (<see cref="WriteAsync"/>, <see cref="ReadAsync"/>: handshake and
/// transfers), then <see cref="RunAsync"/> until it breaks or is closed. Then it has two threads, so that heartbeats come through
/// however busy the thread pool is: one reads, one writes what the socket did not take at once and what is large. Small messages
/// leave on the thread that sends them. In steady state only the payloads handed to the link are allocated.
/// </summary>
/// <remarks>
/// The runtime's asynchronous operations are kept away from the socket until then: one that had to wait registers it with the
/// runtime's engine for good, which wakes two more threads whenever something arrives. With TLS that is not to be had, and all messages leave on the
/// writing thread.
/// </remarks>
internal sealed class PeerConnection(Socket socket, TransportOptions options) : IDisposable
{
    private const int MaxDirectBytes = 16 * 1024;
    private const int StackBytes = 1 << 20;
    private const int LongestPauseMs = 20;
    private const int TcpNotSentLowWaterMark = 25; // TCP_NOTSENT_LOWAT of linux/tcp.h
    private const int TcpUserTimeout = 18; // TCP_USER_TIMEOUT of linux/tcp.h

    private readonly FrameParser _parser = new();
    private readonly MessageJoiner _bulk = new();
    private readonly MessageJoiner _urgent = new();
    private readonly SendQueue _queue = new(options.MaxBulkBytes, options.MaxUrgentBytes);
    private readonly ManualResetEventSlim _wake = new(initialState: false, spinCount: 0);
    private readonly CancellationTokenSource _closeTimer = new();
    private readonly Lock _closing = new();
    private Stream? _stream;
    private SslStream? _tls;
    private volatile bool _completing;
    private volatile bool _direct;
    private int _disposed;

    /// <summary>What the other side said first; set when the handshake is complete.</summary>
    public Handshake? Theirs { get; private set; }

    /// <summary>What this side said first.</summary>
    public Handshake? Mine { get; private set; }

    /// <summary>The node at the other end, proved where there is a <see cref="ClusterSecret"/>; after <see cref="AuthenticateAsync"/>.</summary>
    internal NodeId OtherNode { get; private set; }

    /// <summary>The socket is connected.</summary>
    internal void Open()
    {
        socket.NoDelay = true;
        // Keeps what is not yet sent in our queue, where urgent frames overtake, instead of in the kernel's buffer.
        if (Platform.IsLinux) socket.SetRawSocketOption((int)ProtocolType.Tcp, TcpNotSentLowWaterMark, BitConverter.GetBytes(FrameHeader.MaxFrameBytes));
        _stream = new NetworkStream(socket);
        socket.Blocking = false;
    }

    /// <summary>Before anything else is said: both sides show their certificates and prove that they know the cluster's secret, where the options have them.</summary>
    /// <param name="called">The node that this side called, and at which host; null when it was called itself.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="AuthenticationException">The other side cannot.</exception>
    internal async Task AuthenticateAsync((NodeId Node, string Host)? called, CancellationToken cancel)
    {
        if (options.Tls?.Invoke() is { } tls)
        {
            _stream = _tls = await tls.AuthenticateAsync(_stream!, called?.Host, cancel);
            socket.Blocking = true;
        }

        OtherNode = await PeerGreeting.ExchangeAsync(this, options.Self, called?.Node, options.Secret, cancel);
    }

    /// <summary>Whether the other node's certificate is made out for <paramref name="host"/>; true where there are none.</summary>
    internal bool HasCertificateFor(string host) =>
        _tls is null || (_tls.RemoteCertificate is X509Certificate2 certificate && certificate.MatchesHostname(host));

    /// <summary>Both handshakes are known and agree: larger frames may come.</summary>
    internal void HandshakeIsComplete(Handshake mine, Handshake theirs)
    {
        Mine = mine;
        Theirs = theirs;
        _parser.HandshakeIsComplete();
    }

    /// <summary>Sends one message past the queue; only before <see cref="RunAsync"/>.</summary>
    internal async ValueTask WriteAsync<T>(FrameKind kind, T message, CancellationToken cancel)
        where T : IControlMessage
    {
        using var frame = new PooledBuffer();
        frame.GetSpan(FrameHeader.Size);
        frame.Advance(FrameHeader.Size);
        ControlMessageCodec.Encode(message, frame);
        var header = new FrameHeader(
            kind, FrameFlags.None, default, frame.Length - FrameHeader.Size, Mine?.Incarnation ?? default, Theirs?.Incarnation ?? default);
        header.Seal(frame.Patch(0, frame.Length));
        await WriteAsync(frame.WrittenMemory, cancel);
    }

    internal ValueTask WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancel) => _stream!.WriteAsync(bytes, cancel);

    /// <summary>Reads past the frames; only before the first one. Throws <see cref="IOException"/> for an end.</summary>
    internal async ValueTask ReadExactlyAsync(Memory<byte> into, CancellationToken cancel)
    {
        while (into.Length > 0) into = into[await ReadSomeAsync(into, cancel)..];
    }

    /// <summary>Reads one frame; only before <see cref="RunAsync"/>. Throws <see cref="IOException"/> for an end and for garbage.</summary>
    internal async ValueTask<(FrameHeader Header, byte[] Payload)> ReadAsync(CancellationToken cancel)
    {
        while (true)
        {
            switch (_parser.Take(out FrameHeader header, out byte[] payload))
            {
                case FrameParser.Found.Frame: return (header, payload);
                case FrameParser.Found.Damaged: throw new IOException(_parser.Damage);
            }

            _parser.Advance(await ReadSomeAsync(_parser.NextBuffer(), cancel));
        }
    }

    /// <summary>Says why and closes, so that what was said arrives; only before <see cref="RunAsync"/>.</summary>
    internal async ValueTask SayGoodbyeAsync(GoodbyeMessage goodbye, CancellationToken cancel)
    {
        await WriteAsync(FrameKind.Goodbye, goodbye, cancel);
        socket.Shutdown(SocketShutdown.Send);
    }

    /// <summary>Queues a message; see <see cref="IPeerNetwork.Send"/>. Any thread.</summary>
    internal bool TrySend(FrameKind kind, ShardId shard, bool urgent, ReadOnlySpan<byte> payload, ReadOnlyMemory<byte> rest)
    {
        if (!_queue.TryAdd(kind, shard, urgent, Mine!.Incarnation, Theirs!.Incarnation, payload, rest)) return false;
        if (_direct && payload.Length + rest.Length <= MaxDirectBytes) SendDirectly();
        else _wake.Set();
        return true;
    }

    /// <summary>Sends what is queued, then Goodbye, then closes; all within the close timeout. Any thread; does not wait.</summary>
    internal void CloseInOrder()
    {
        using var payload = new PooledBuffer();
        ControlMessageCodec.Encode(GoodbyeMessage.Closing, payload);
        _queue.TryAdd(FrameKind.Goodbye, default, urgent: false, Mine!.Incarnation, Theirs!.Incarnation, payload.WrittenSpan);
        lock (_closing)
        {
            if (_completing || _disposed != 0) return;
            _queue.Close();
            _completing = true;
            _closeTimer.CancelAfter(options.CloseTimeoutMs);
        }

        _wake.Set();
    }

    /// <summary>Closes the socket now; the loops end. Any thread.</summary>
    internal void Abort() => socket.Dispose();

    /// <summary>
    /// Runs both loops; completes when both have ended. The link hears of the end as soon as the read loop sees it.
    /// Exceptions that are no IO errors come out: they are bugs.
    /// </summary>
    internal async Task RunAsync(PeerLink link)
    {
        await using CancellationTokenRegistration timer = _closeTimer.Token.UnsafeRegister(static self => ((PeerConnection)self!).Abort(), this);
        Task<bool> writing = OnThreadAsync("to", WriteLoop);
        _direct = _tls is null;
        (bool orderly, string reason) = await OnThreadAsync("from", () => ReadLoop(link));
        link.Closed(this, orderly, reason);
        lock (_closing) _completing = true;
        Abort();
        _wake.Set();
        await writing;
    }

    public void Dispose()
    {
        lock (_closing)
        {
            if (_disposed != 0) return;
            _disposed = 1;
        }

        _closeTimer.Dispose();
        _wake.Dispose();
        _stream?.Dispose();
        socket.Dispose();
        _parser.Dispose();
        _queue.Dispose();
    }

    /// <summary>What sockets and streams throw when a connection ends, whoever ended it.</summary>
    internal static bool IsConnectionError(Exception exception) =>
        exception is IOException or SocketException or ObjectDisposedException or OperationCanceledException or AuthenticationException;

    private Task<T> OnThreadAsync<T>(string name, Func<T> body)
    {
        var ended = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        var thread = new Thread(Run, StackBytes) { Name = $"{name} node {Theirs!.Node}", IsBackground = true };
        thread.Start();
        return ended.Task;

        void Run()
        {
            try
            {
                ended.SetResult(body());
            }
            catch (Exception exception)
            {
                ended.SetException(exception);
            }
        }
    }

    /// <summary>At least one byte.</summary>
    private async ValueTask<int> ReadSomeAsync(Memory<byte> into, CancellationToken cancel)
    {
        if (Theirs is null && _tls is null) await UntilReadableAsync(cancel);
        int count = await _stream!.ReadAsync(into, cancel);
        return count > 0 ? count : throw new EndOfStreamException("the other side closed");
    }

    /// <summary>Looks again and again, with growing pauses: see the remarks of the class.</summary>
    private async ValueTask UntilReadableAsync(CancellationToken cancel)
    {
        for (int pauseMs = 1; !socket.Poll(TimeSpan.Zero, SelectMode.SelectRead); pauseMs = Math.Min(pauseMs + 1, LongestPauseMs))
        {
            await Task.Delay(pauseMs, cancel);
        }
    }

    private (bool Orderly, string Reason) ReadLoop(PeerLink link)
    {
        while (true)
        {
            FrameParser.Found found = _parser.Take(out FrameHeader header, out byte[] payload);
            if (found == FrameParser.Found.Damaged) return (false, _parser.Damage!);
            if (found == FrameParser.Found.Frame)
            {
                if (header.Kind == FrameKind.Goodbye) return (ControlMessageCodec.TryDecode(payload, out GoodbyeMessage? _), "the other side said goodbye");
                if (!TryDeliver(link, header, payload)) return (false, "frames that do not belong together");
                continue;
            }

            link.EndOfBatch();
            int count;
            try
            {
                count = Receive(_parser.NextBuffer().Span);
            }
            catch (Exception exception) when (IsConnectionError(exception))
            {
                return (false, exception.Message);
            }

            if (count == 0) return (false, "the other side closed");
            _parser.Advance(count);
        }
    }

    /// <summary>Waits in the kernel for the next bytes; 0 at the end. <see cref="Abort"/> ends the wait.</summary>
    private int Receive(Span<byte> into)
    {
        if (_tls is not null) return _tls.Read(into);
        while (true)
        {
            socket.Poll(Timeout.InfiniteTimeSpan, SelectMode.SelectRead);
            int count = socket.Receive(into, SocketFlags.None, out SocketError error);
            if (error == SocketError.Success) return count;
            if (error != SocketError.WouldBlock) throw new SocketException((int)error);
        }
    }

    private bool TryDeliver(PeerLink link, in FrameHeader header, byte[] payload)
    {
        bool allowed = header.Kind is FrameKind.Raft or FrameKind.Forward or FrameKind.BootstrapAsk or FrameKind.BootstrapAnswer
            or FrameKind.Ping or FrameKind.Pong;
        if (!allowed || header.Sender != Theirs!.Incarnation || header.Target != Mine!.Incarnation) return false;
        MessageJoiner lane = (header.Flags & FrameFlags.Urgent) != FrameFlags.None ? _urgent : _bulk;
        if (!lane.TryAdd(header, payload, out ReadOnlyMemory<byte>? message)) return false;
        if (!MessageJoiner.IsWhole(header)) _parser.TakeBack(payload);
        if (message is { } whole) link.Received(this, header, whole);
        return true;
    }

    /// <summary>Sends what waits as far as the socket takes it, unless somebody is sending: then that one sees what was added.</summary>
    private void SendDirectly()
    {
        ReadOnlyMemory<byte> bytes = _queue.Take();
        if (bytes.IsEmpty) return;
        if (_queue.Sent(SendNow(bytes.Span)) || _completing) _wake.Set();
    }

    private int SendNow(ReadOnlySpan<byte> bytes)
    {
        try
        {
            // An error is for the write loop to meet: it sends the rest.
            return socket.Send(bytes, SocketFlags.None, out _);
        }
        catch (ObjectDisposedException)
        {
            // Closed meanwhile; both loops find out.
            return 0;
        }
    }

    /// <summary>True when all was sent and the socket's end was told.</summary>
    private bool WriteLoop()
    {
        try
        {
            // After a cut TCP tries again as late as the cut was long, up to two minutes; a new connection is there at once.
            if (Platform.IsLinux) socket.SetRawSocketOption((int)ProtocolType.Tcp, TcpUserTimeout, BitConverter.GetBytes(options.UnacknowledgedMs));
            while (true)
            {
                // Before the queue is looked at: what is added afterwards comes with a wake.
                bool completing = _completing;
                ReadOnlyMemory<byte> bytes = _queue.Take();
                if (!bytes.IsEmpty)
                {
                    Write(bytes.Span);
                }
                else if (completing && _queue.IsIdle)
                {
                    socket.Shutdown(SocketShutdown.Send);
                    return true;
                }
                else
                {
                    _wake.Wait();
                    _wake.Reset(); // what came until now is found when the queue is looked at again
                }
            }
        }
        catch (Exception exception) when (IsConnectionError(exception))
        {
            // The read loop reports the end; this makes sure that it sees one.
            Abort();
            return false;
        }
    }

    /// <summary>Sends what the socket takes of it and waits until it takes more.</summary>
    private void Write(ReadOnlySpan<byte> bytes)
    {
        int sent = 0;
        SocketError error = SocketError.Success;
        try
        {
            if (_tls is null)
            {
                sent = socket.Send(bytes, SocketFlags.None, out error);
            }
            else
            {
                _tls.Write(bytes);
                sent = bytes.Length;
            }
        }
        finally
        {
            _queue.Sent(sent);
        }

        if (error == SocketError.WouldBlock) socket.Poll(Timeout.InfiniteTimeSpan, SelectMode.SelectWrite);
        else if (error != SocketError.Success) throw new SocketException((int)error);
    }
}
