using System.Net;
using System.Net.Sockets;

namespace RaftQueue.Client;

/// <summary>
/// A TCP connection whose operations block until a deadline. It polls a non-blocking socket, because .NET implements the
/// timeout of a connect and all cancellation on the thread pool. An operation that times out or is cancelled throws
/// <see cref="OperationCanceledException"/>.
/// </summary>
internal sealed class SocketStream : Stream
{
    private readonly Socket _socket;
    private volatile bool _isInterrupted;

    private SocketStream(AddressFamily family) =>
        _socket = new Socket(family, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, Blocking = false };

    /// <summary>The <see cref="Environment.TickCount64"/> at which operations time out.</summary>
    public long Deadline { get; set; }

    /// <summary>Makes operations time out early if the request should move to another server.</summary>
    public NodeWatch? Watch { get; set; }

    public CancellationToken CancellationToken { get; set; }

    /// <summary>Whether disposal resets the connection, which discards the data that has not been delivered.</summary>
    public bool ResetsOnClose { get; set; }

    /// <summary>Whether the peer has neither closed the connection nor sent anything that is still unread.</summary>
    public bool IsIdle => !_socket.Poll(TimeSpan.Zero, SelectMode.SelectRead);

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <exception cref="SocketException">The connection failed.</exception>
    public static SocketStream Connect(IPEndPoint endPoint, long deadline, NodeWatch? watch, CancellationToken cancellationToken)
    {
        var stream = new SocketStream(endPoint.AddressFamily)
        {
            Deadline = deadline,
            Watch = watch,
            CancellationToken = cancellationToken,
        };
        try
        {
            stream.Connect(endPoint);
            return stream;
        }
        catch
        {
            stream.Dispose();
            throw;
        }
    }

    /// <summary>Closes both directions, which ends a read that another thread is waiting in.</summary>
    public void Interrupt()
    {
        _isInterrupted = true;
        try
        {
            _socket.Shutdown(SocketShutdown.Both);
        }
        catch (SocketException exception)
            when (exception.SocketErrorCode
                    is SocketError.NotConnected
                        or SocketError.ConnectionReset
                        or SocketError.ConnectionAborted
            )
        {
            // The connection has already ended, so no read is waiting.
        }
    }

    public override int Read(Span<byte> buffer)
    {
        while (true)
        {
            int count = _socket.Receive(buffer, SocketFlags.None, out SocketError error);
            if (!IsDone(error, SelectMode.SelectRead))
                continue;

            // The end that an interruption causes must not complete a body that has no length.
            return count == 0 && _isInterrupted ? throw new IOException("The connection was interrupted.") : count;
        }
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            int count = _socket.Send(buffer, SocketFlags.None, out SocketError error);
            if (IsDone(error, SelectMode.SelectWrite))
                buffer = buffer[count..];
        }
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Flush() { }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing && ResetsOnClose)
            _socket.Close(timeout: 0);
        else if (disposing)
            _socket.Dispose();
        base.Dispose(disposing);
    }

    private void Connect(IPEndPoint endPoint)
    {
        try
        {
            _socket.Connect(endPoint);
        }
        catch (SocketException exception) when (exception.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
        {
            // Windows reports a failed connect only as an error, and other systems also as a writable socket.
            Wait(slice =>
            {
                List<Socket> writable = [_socket];
                List<Socket> failed = [_socket];
                Socket.Select(checkRead: null, writable, failed, slice);
                return writable.Count + failed.Count > 0;
            });
            if (_socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error) is int error and not 0)
                throw new SocketException(error);
        }
    }

    /// <summary>Returns true if an operation has succeeded. Otherwise waits until the operation can be repeated.</summary>
    private bool IsDone(SocketError error, SelectMode mode)
    {
        if (error == SocketError.Success)
            return true;
        if (error != SocketError.WouldBlock)
            throw new IOException("The connection failed.", new SocketException((int)error));

        // Poll returns false at once for a connection that has only an error to report.
        Wait(slice => _socket.Poll(slice, mode) || _socket.Poll(TimeSpan.Zero, SelectMode.SelectError));
        return false;
    }

    private void Wait(Func<TimeSpan, bool> isReady)
    {
        bool hasEnded = BlockingCalls.TryWait(
            slice => isReady(slice) || Watch?.ShouldLeave() == true,
            Deadline,
            CancellationToken
        );
        if (!hasEnded || Watch?.Replacement is not null)
            throw new OperationCanceledException(CancellationToken);
    }
}
