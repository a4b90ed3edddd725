using System.Net.Sockets;

namespace RaftQueue.Server.Hosting;

/// <summary>Holds accepted connections until Kestrel should serve them. Disposing it closes them. Not thread-safe.</summary>
internal abstract class ConnectionGate(NodeAdmission admission, FloodBacklog flood) : IDisposable
{
    private const long GraceMs = 1_000;

    private (long FirstMs, long LastMs) _timeouts;

    /// <summary>How many connections the thread pool can set up without noticeably delaying other work.</summary>
    public abstract int ConnectionsPerTurn { get; }

    public abstract bool IsEmpty { get; }

    /// <summary>Whether further connections should be accepted before the next call of <see cref="TakeNext"/>.</summary>
    public virtual bool NeedsMore => true;

    /// <summary>Whether Kestrel has yet to take on a full turn of connections that the gate has let through.</summary>
    public virtual bool IsBehind => false;

    protected NodeAdmission Admission => admission;

    protected FloodBacklog Flood => flood;

    public abstract void Add(Socket socket);

    /// <summary>Sheds what is due on the connections that the gate holds. Called at intervals.</summary>
    public abstract void Poll();

    /// <summary>Returns a connection for Kestrel, or null if none is due yet.</summary>
    public abstract Socket? TakeNext();

    public abstract void Dispose();

    /// <summary>
    /// Closes an unserved connection. Callers that keep timing out count as shed, because new connections alone can overload a
    /// node, and no admission queue then sees a request.
    /// </summary>
    protected void Drop(Socket socket, TcpState state, string route, string shareName)
    {
        long nowMs = admission.NowMs;
        if (state.HasTimedOut)
            _timeouts = (nowMs - _timeouts.LastMs > GraceMs ? nowMs : _timeouts.FirstMs, nowMs);
        if (!state.IsClosed || (state.HasTimedOut && nowMs - _timeouts.FirstMs > GraceMs))
            admission.CountShed(route, shareName);
        else
            admission.CountAbandoned();
        if (admission.IsShedding)
            flood.RecordDrop(FloodBacklog.HostOf(socket));
        socket.Dispose();
    }
}
