using System.Buffers;
using System.Net.Security;
using System.Net.Sockets;

namespace RaftQueue.Transport;

/// <summary>
/// A non-blocking socket as a stream, used on its own or as the inner stream of TLS. Reads wait by polling, because an
/// asynchronous operation that waits registers the socket permanently with .NET's event engine, which then wakes two more threads
/// whenever data arrives. One thread may read while another sends.
/// </summary>
internal sealed class PolledStream : NetworkStream
{
    private const int MaxPollDelayMs = 20;

    /// <summary>Limits both the time for which one send encrypts and the size of the unsent records.</summary>
    private const int MaxPlaintextBytes = 64 * 1024;

    private readonly Lock _sending = new();
    private readonly ArrayBufferWriter<byte> _records = new();
    private int _sentRecordBytes;
    private int _plaintextBytes;
    private bool _canEncrypt = true;

    public PolledStream(Socket socket)
        : base(socket) => socket.Blocking = false;

    /// <summary>Gets or sets whether asynchronous reads use the event engine. Polling is too slow for a transfer.</summary>
    public bool UsesEventEngine { get; set; }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        for (int pauseMs = 1; !UsesEventEngine && !Socket.Poll(TimeSpan.Zero, SelectMode.SelectRead); pauseMs++)
            await Task.Delay(Math.Min(pauseMs, MaxPollDelayMs), cancellationToken);
        return await base.ReadAsync(buffer, cancellationToken);
    }

    /// <summary>Blocks until data arrives, and returns 0 at the end of the stream. Closing the socket ends the wait.</summary>
    public override int Read(Span<byte> buffer)
    {
        // SslStream makes an empty read before it rents a buffer. Waiting here too would cost more system calls.
        if (buffer.IsEmpty)
            return 0;
        while (true)
        {
            Socket.Poll(Timeout.InfiniteTimeSpan, SelectMode.SelectRead);
            int count = Socket.Receive(buffer, SocketFlags.None, out SocketError error);
            if (error == SocketError.Success)
                return count;
            if (error != SocketError.WouldBlock)
                throw new SocketException((int)error);
        }
    }

    /// <summary>Sends without blocking. Returns the number of bytes sent, which is 0 if the socket is full.</summary>
    public int Send(ReadOnlySpan<byte> bytes)
    {
        int sent = Socket.Send(bytes, SocketFlags.None, out SocketError error);
        return error is SocketError.Success or SocketError.WouldBlock ? sent : throw new SocketException((int)error);
    }

    /// <summary>
    /// Like <see cref="Send"/>, but through <paramref name="tls"/>, which must wrap this stream. Bytes count as sent only when
    /// the socket has accepted all of their records. Until then, each call must pass the same bytes, and encrypts nothing more.
    /// </summary>
    public int SendEncrypted(SslStream tls, ReadOnlySpan<byte> bytes)
    {
        lock (_sending)
        {
            if (!_canEncrypt)
                throw new IOException("the TLS session has ended");
            if (_records.WrittenCount == 0)
            {
                _plaintextBytes = Math.Min(bytes.Length, MaxPlaintextBytes);
                _canEncrypt = false; // A write that throws may have produced some records, so it cannot be repeated.
                tls.Write(bytes[.._plaintextBytes]);
                _canEncrypt = true;
            }

            _sentRecordBytes += Send(_records.WrittenSpan[_sentRecordBytes..]);
            if (_sentRecordBytes < _records.WrittenCount)
                return 0;
            _records.ResetWrittenCount();
            _sentRecordBytes = 0;
            return _plaintextBytes;
        }
    }

    /// <summary>Collects the records of <see cref="SendEncrypted"/>.</summary>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        // SslStream writes during a read only to respond to a second handshake, which no node starts.
        if (!_sending.IsHeldByCurrentThread)
            throw new IOException("the peer started a second TLS handshake");
        _records.Write(buffer);
    }

    /// <summary>Waits for a concurrent send and rejects later ones, so that the TLS session can be disposed next.</summary>
    protected override void Dispose(bool disposing)
    {
        lock (_sending)
            _canEncrypt = false;
        base.Dispose(disposing);
    }
}
