using System.Net.Sockets;

namespace RaftQueue.Server.Hosting;

/// <summary>Starts no TLS handshake for a caller that has left, and paces the others while the node sheds load.</summary>
internal sealed class TlsGate(NodeAdmission admission, FloodBacklog flood) : ConnectionGate(admission, flood)
{
    /// <summary>The pause after a handshake, as a multiple of the time that the thread pool needed to get past it.</summary>
    private const int PauseFactor = 4;

    private const int MaxPauseMs = 250;
    private const int MaxWaiting = 4096;
    private const long MaxWaitMs = 30_000;

    private readonly List<(Socket Socket, int Host, long AddedAtMs)> _waiting = [];
    private long? _startedAtMs;
    private long _pausedUntilMs;

    public override int ConnectionsPerTurn => 1;

    public override bool IsEmpty => _waiting.Count == 0 && _startedAtMs is null;

    public override void Add(Socket socket) => _waiting.Add((socket, FloodBacklog.HostOf(socket), Admission.NowMs));

    public override void Poll()
    {
        while (_waiting is [var (oldest, _, addedAtMs), ..])
        {
            if (_waiting.Count <= MaxWaiting && Admission.NowMs - addedAtMs < MaxWaitMs && !TcpState.Of(oldest).IsClosed)
                return;
            _waiting.RemoveAt(0);
            Drop(oldest);
        }
    }

    public override Socket? TakeNext()
    {
        long nowMs = Admission.NowMs;
        if (_startedAtMs is { } startedAtMs && Admission.IsShedding)
            _pausedUntilMs = nowMs + Math.Min(PauseFactor * (nowMs - startedAtMs), MaxPauseMs);
        _startedAtMs = null;
        while (nowMs >= _pausedUntilMs && _waiting.Count > 0)
        {
            // The requests are unknown, but health checks and workers have fewer connections than a flood. Among equal hosts, the
            // newest caller is the least likely to leave.
            Dictionary<int, int> counts = _waiting.CountBy(static each => each.Host).ToDictionary();
            var next = _waiting.MinBy(each => (counts[each.Host] + Flood.DropsOf(each.Host), -each.AddedAtMs));
            _waiting.Remove(next);
            if (!TcpState.Of(next.Socket).IsClosed)
            {
                _startedAtMs = Admission.NowMs;
                return next.Socket;
            }

            Drop(next.Socket);
        }

        return null;
    }

    public override void Dispose() => _waiting.ForEach(static each => each.Socket.Dispose());

    private void Drop(Socket socket) => Drop(socket, TcpState.Of(socket), "TLS handshakes", shareName: "");
}
