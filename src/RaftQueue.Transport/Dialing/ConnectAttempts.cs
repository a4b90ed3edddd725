using System.Net;
using System.Net.Sockets;

namespace RaftQueue.Transport;

/// <summary>
/// Concurrent TCP connection attempts to the addresses of one peer, at most two for each address. The first is kept, so that it
/// can complete over a slow link. The second is replaced frequently, so that a healed link is found without waiting for the
/// kernel's SYN backoff.
/// </summary>
/// <remarks>
/// The sockets are polled. .NET's asynchronous connect would register them with its event engine, which costs extra thread
/// wakeups; see <see cref="PeerConnection"/>.
/// </remarks>
internal sealed class ConnectAttempts : IDisposable
{
    private readonly List<(IPEndPoint Target, Socket Socket)> _pending = [];
    private SocketError _lastError = SocketError.HostNotFound;

    public void Begin(IPEndPoint target)
    {
        if (_pending.Count(attempt => attempt.Target.Equals(target)) > 1)
            Remove(_pending.FindLastIndex(attempt => attempt.Target.Equals(target))).Dispose();
        Socket? socket = null;
        try
        {
            socket = new Socket(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { Blocking = false };
            socket.Connect(target);
            _pending.Add((target, socket));
        }
        catch (SocketException exception) when (exception.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
        {
            _pending.Add((target, socket!));
        }
        catch (SocketException exception)
        {
            socket?.Dispose();
            _lastError = exception.SocketErrorCode;
        }
    }

    /// <summary>Returns a connected socket, which the caller then owns, or null if attempts are still pending.</summary>
    /// <exception cref="SocketException">All attempts have failed.</exception>
    public Socket? TakeConnected()
    {
        while (_pending.FindIndex(static attempt => IsComplete(attempt.Socket)) is >= 0 and var index)
        {
            var error = (SocketError)
                (int)_pending[index].Socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
            if (error == SocketError.Success)
                return Remove(index);
            Remove(index).Dispose();
            _lastError = error;
        }

        return _pending.Count > 0 ? null : throw new SocketException((int)_lastError);
    }

    public void Dispose()
    {
        while (_pending.Count > 0)
            Remove(0).Dispose();
    }

    /// <summary>
    /// Returns whether the connection attempt has finished, successfully or not. On Windows a failed attempt does not make the
    /// socket writable, so the socket is also polled for errors.
    /// </summary>
    private static bool IsComplete(Socket socket) =>
        socket.Poll(TimeSpan.Zero, SelectMode.SelectWrite)
        || (OperatingSystem.IsWindows() && socket.Poll(TimeSpan.Zero, SelectMode.SelectError));

    private Socket Remove(int index)
    {
        Socket socket = _pending[index].Socket;
        _pending.RemoveAt(index);
        return socket;
    }
}
