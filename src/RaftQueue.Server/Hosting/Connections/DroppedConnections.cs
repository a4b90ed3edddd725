using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Counts the connections that a gate drops unserved, and diverts the hosts that cause them. New connections alone can overload a
/// node. Their callers then time out before any admission queue sees a request, and retry on yet another connection. Not
/// thread-safe.
/// </summary>
internal sealed class DroppedConnections(NodeAdmission admission, FloodBacklog flood)
{
    private const int MinFloodConnections = 8;
    private const long GraceMs = 1_000;

    private (long FirstMs, long LastMs) _timeouts;

    public Dictionary<IPAddress, int> CountByHost { get; } = [];

    public static IPAddress HostOf(Socket socket) => ((IPEndPoint)socket.RemoteEndPoint!).Address;

    /// <summary>Forgets the hosts once the overload has ended, or if there are too many. Must be called periodically.</summary>
    public void Sweep()
    {
        if (!admission.IsShedding || CountByHost.Count > WaitingHandshakes<Socket>.MaxCount)
            CountByHost.Clear();
    }

    /// <summary>Counts a connection as shed, or as abandoned if its caller has left and that is not a lasting pattern.</summary>
    public void Record(Socket socket, TcpState state, string route, string shareName)
    {
        if (state.IsClosed && !(state.HasTimedOut && RecordTimeout()))
            admission.CountAbandoned();
        else
            admission.CountShed(route, shareName);
        if (
            admission.IsShedding
            && ++CollectionsMarshal.GetValueRefOrAddDefault(CountByHost, HostOf(socket), out _) >= MinFloodConnections
        )
            flood.Divert(socket);
    }

    /// <summary>Returns whether callers have kept timing out.</summary>
    private bool RecordTimeout()
    {
        long nowMs = admission.NowMs;
        _timeouts = (nowMs - _timeouts.LastMs > GraceMs ? nowMs : _timeouts.FirstMs, nowMs);
        return nowMs - _timeouts.FirstMs > GraceMs;
    }
}
