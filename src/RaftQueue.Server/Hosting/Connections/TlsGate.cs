using System.Net.Sockets;

namespace RaftQueue.Server.Hosting;

/// <summary>Starts no TLS handshake for a caller that has left, and paces the others while the node sheds load.</summary>
internal sealed class TlsGate(NodeAdmission admission, FloodBacklog flood) : IConnectionGate
{
    /// <summary>The pause after a handshake, as a multiple of the time that the thread pool needed to get past it.</summary>
    private const int PauseFactor = 4;

    private const int MaxPauseMs = 250;

    private readonly WaitingHandshakes<Socket> _waiting = new();
    private readonly DroppedConnections _dropped = new(admission, flood);
    private long? _startedAtMs;
    private long _pausedUntilMs;

    public int ConnectionsPerTurn => Math.Max(1, Environment.ProcessorCount / 2);

    public bool IsEmpty => _waiting.Count == 0 && _startedAtMs is null;

    public bool NeedsMore => true;

    public void Add(Socket socket) => _waiting.Add(socket, DroppedConnections.HostOf(socket), admission.NowMs);

    public void Poll()
    {
        _dropped.Sweep();
        while (_waiting.TakeExpired(admission.NowMs, static socket => TcpState.Of(socket).IsClosed) is { } expired)
            Drop(expired);
    }

    public Socket? TakeNext()
    {
        long nowMs = admission.NowMs;
        if (_startedAtMs is { } startedAtMs && admission.IsShedding)
            _pausedUntilMs = nowMs + Math.Min(PauseFactor * (nowMs - startedAtMs), MaxPauseMs);
        _startedAtMs = null;
        while (nowMs >= _pausedUntilMs && _waiting.TakeNext(_dropped.CountByHost) is { } next)
        {
            if (!TcpState.Of(next).IsClosed)
            {
                _startedAtMs = admission.NowMs;
                return next;
            }

            Drop(next);
        }

        return null;
    }

    public void Dispose()
    {
        while (_waiting.TakeNext() is { } socket)
            socket.Dispose();
    }

    private void Drop(Socket socket)
    {
        _dropped.Record(socket, TcpState.Of(socket), "TLS handshakes", shareName: "");
        socket.Dispose();
    }
}
