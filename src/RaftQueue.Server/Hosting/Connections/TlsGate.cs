using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace RaftQueue.Server.Hosting;

/// <summary>Starts no TLS handshake for a caller that has left, and paces the others while the node sheds load.</summary>
internal sealed class TlsGate(NodeAdmission admission, FloodBacklog flood) : IConnectionGate
{
    /// <summary>The pause after a handshake, as a multiple of the time that the thread pool needed to get past it.</summary>
    private const int PauseFactor = 4;

    private const int MaxPauseMs = 250;
    private const int MinFloodConnections = 8;
    private const long MinPatienceMs = 300;
    private const long GraceMs = 1_000;

    private readonly WaitingHandshakes<Socket> _waiting = new();
    private readonly Dictionary<IPAddress, int> _dropsByHost = [];
    private long? _startedAtMs;
    private long _pausedUntilMs;
    private (long FirstMs, long LastMs) _timeouts;

    public int ConnectionsPerTurn => Math.Max(1, Environment.ProcessorCount / 2);

    public bool IsEmpty => _waiting.Count == 0 && _startedAtMs is null;

    public bool NeedsMore => true;

    public void Add(Socket socket) => _waiting.Add(socket, HostOf(socket), admission.NowMs);

    public void Poll()
    {
        if (!admission.IsShedding || _dropsByHost.Count > WaitingHandshakes<Socket>.MaxCount)
            _dropsByHost.Clear();
        while (_waiting.TakeExpired(admission.NowMs, static socket => TcpState.Of(socket).IsClosed) is { } expired)
            Drop(expired);
    }

    public Socket? TakeNext()
    {
        long nowMs = admission.NowMs;
        if (_startedAtMs is { } startedAtMs && admission.IsShedding)
            _pausedUntilMs = nowMs + Math.Min(PauseFactor * (nowMs - startedAtMs), MaxPauseMs);
        _startedAtMs = null;
        while (nowMs >= _pausedUntilMs && _waiting.TakeNext(_dropsByHost) is { } next)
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

    private static IPAddress HostOf(Socket socket) => ((IPEndPoint)socket.RemoteEndPoint!).Address;

    /// <summary>
    /// Returns whether callers have kept timing out. Handshakes alone can overload a node, and then no admission queue notices.
    /// </summary>
    private bool RecordTimeout()
    {
        long nowMs = admission.NowMs;
        _timeouts = (nowMs - _timeouts.LastMs > GraceMs ? nowMs : _timeouts.FirstMs, nowMs);
        return nowMs - _timeouts.FirstMs > GraceMs;
    }

    private void Drop(Socket socket)
    {
        TcpState state = TcpState.Of(socket);
        if (state.IsClosed && !(state.DataAgeMs >= MinPatienceMs && RecordTimeout()))
            admission.CountAbandoned();
        else
            admission.CountShed("TLS handshakes", shareName: "");
        if (
            admission.IsShedding
            && ++CollectionsMarshal.GetValueRefOrAddDefault(_dropsByHost, HostOf(socket), out _) >= MinFloodConnections
        )
            flood.Divert(socket);
        socket.Dispose();
    }
}
