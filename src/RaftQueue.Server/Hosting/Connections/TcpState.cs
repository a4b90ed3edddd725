using System.Net.Sockets;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// What Linux knows about a connection. The web server sees a request, and a closed connection, only after the queues whose delay
/// matters under overload. On other systems, every connection appears open and its data new.
/// </summary>
/// <param name="IsClosed">Whether the client has closed or reset the connection.</param>
/// <param name="DataAgeMs">The time since data last arrived.</param>
internal readonly record struct TcpState(bool IsClosed, long DataAgeMs)
{
    private const int TcpInfo = 11; // TCP_INFO of linux/tcp.h
    private const int LastDataReceivedOffset = 52; // tcpi_last_data_recv of struct tcp_info, whose first byte is the state
    private const long MinPatienceMs = 300;
    private const byte Close = 7;
    private const byte CloseWait = 8;

    /// <summary>
    /// Whether the caller has probably given up. One that closes its sending side right after its request still wants it served.
    /// </summary>
    public bool HasTimedOut => IsClosed && DataAgeMs >= MinPatienceMs;

    public static TcpState Of(Socket? socket)
    {
        if (socket is null || !OperatingSystem.IsLinux())
            return default;
        Span<byte> info = stackalloc byte[LastDataReceivedOffset + sizeof(uint)];
        info.Clear();
        try
        {
            if (socket.SafeHandle.IsClosed)
                return new(IsClosed: true, 0);
            socket.GetRawSocketOption((int)ProtocolType.Tcp, TcpInfo, info);
        }
        catch (Exception exception) when (exception is ObjectDisposedException or SocketException)
        {
            // The web server has just closed the socket, or an emulated kernel lacks the option.
            return new(IsClosed: exception is ObjectDisposedException, 0);
        }

        return new(info[0] is Close or CloseWait, BitConverter.ToUInt32(info[LastDataReceivedOffset..]));
    }
}
