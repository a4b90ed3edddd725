using System.Net.Sockets;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// Makes Linux close a connection whose data stays unacknowledged. After a network partition, reconnecting is much faster than
/// waiting for TCP's retransmission backoff, which can be up to two minutes. The timeout follows the measured round-trip time, so
/// that a slow or congested link is not taken for a dead one. On other platforms, this class has no effect. Thread-safe.
/// </summary>
internal sealed class AcknowledgmentTimeout(Socket socket) : IDisposable
{
    private const int TcpInfo = 11; // TCP_INFO of linux/tcp.h
    private const int TcpUserTimeout = 18; // TCP_USER_TIMEOUT of linux/tcp.h
    private const int RoundTripOffset = 68; // tcpi_rtt of struct tcp_info, in microseconds
    private const int RoundTrips = 4;
    private const int UpdateIntervalMs = 1_000;

    private readonly Lock _gate = new();
    private Timer? _timer;
    private int _baseMs;
    private volatile int _allowanceMs;

    /// <summary>Gets the time that a timeout on this connection should add for the delay of the link.</summary>
    public int AllowanceMs => _allowanceMs;

    /// <param name="baseMs">The timeout on a link without delay, or 0 for the system's default.</param>
    /// <param name="keepAlive">Whether to probe every second, so that a side that only waits also detects a dead link.</param>
    public void Set(int baseMs, bool keepAlive)
    {
        if (!Platform.IsLinux)
            return;
        lock (_gate)
        {
            _baseMs = baseMs;
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 1);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1);
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, keepAlive);
            Update();
            _timer ??= new Timer(_ => OnTimer(), null, UpdateIntervalMs, UpdateIntervalMs);
        }
    }

    public void Dispose()
    {
        lock (_gate)
            _timer?.Dispose();
    }

    private void OnTimer()
    {
        try
        {
            lock (_gate)
                Update();
        }
        catch (Exception exception) when (PeerConnection.IsConnectionError(exception))
        {
            // The socket was closed concurrently, which its reader reports.
            Dispose();
        }
    }

    private void Update()
    {
        Span<byte> info = stackalloc byte[RoundTripOffset + sizeof(int)];
        info.Clear();
        socket.GetRawSocketOption((int)ProtocolType.Tcp, TcpInfo, info);
        _allowanceMs = RoundTrips * (BitConverter.ToInt32(info[RoundTripOffset..]) / 1000);
        int timeoutMs = _baseMs == 0 ? 0 : _baseMs + _allowanceMs;
        socket.SetRawSocketOption((int)ProtocolType.Tcp, TcpUserTimeout, BitConverter.GetBytes(timeoutMs));
    }
}
