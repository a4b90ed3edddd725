using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using RaftQueue.JobService;

namespace RaftQueue.Server.Hosting;

/// <summary>A connection of the HTTP listener and the time since which it has been idle. Thread-safe.</summary>
public sealed class OpenConnection(ConnectionContext connection, long opened)
{
    private long _idleSince = opened;

    /// <summary>
    /// The monotonic time in microseconds at which the last request completed or the connection was opened, or
    /// <see cref="long.MaxValue"/> while a request is in flight.
    /// </summary>
    public long IdleSince => Volatile.Read(ref _idleSince);

    /// <summary>
    /// Whether the connection was accepted beyond the connection limit, so that it serves only health checks and requests that
    /// finish existing work, such as acks. See <see cref="OpenConnections.MayBeginWork"/>.
    /// </summary>
    public bool IsExtra { get; internal set; }

    /// <summary>
    /// Whether the token of the last request had already used its share of the connections. The connection then serves no new
    /// work, and its requests do not protect it from eviction. See <see cref="OpenConnections.Assign"/>.
    /// </summary>
    public bool IsOverShare { get; internal set; }

    internal long RequestCount { get; set; }

    internal Socket? Socket => connection.Features.Get<IConnectionSocketFeature>()?.Socket;

    internal CancellationToken Closed { get; } = connection.ConnectionClosed;

    /// <summary>The caller of the last authenticated request.</summary>
    internal Caller Caller { get; set; } = Caller.Anonymous;

    /// <summary>The monotonic time in microseconds at which <see cref="Caller"/> was first found to be revoked.</summary>
    internal long? RevokedAt { get; set; }

    /// <summary>Whether the connection counts toward the shares.</summary>
    internal bool IsAssigned => Caller != Caller.Anonymous && !IsOverShare;

    /// <summary>Marks the connection as busy with a request, so that it is not evicted as idle.</summary>
    public void Begin()
    {
        if (!IsOverShare)
            Volatile.Write(ref _idleSince, long.MaxValue);
    }

    /// <summary>Marks the connection as idle after a request.</summary>
    /// <param name="now">The monotonic time in microseconds.</param>
    public void End(long now)
    {
        if (!IsOverShare)
            Volatile.Write(ref _idleSince, now);
    }

    /// <summary>Aborts the connection, which releases its resources shortly afterward.</summary>
    public void Close(string reason) => connection.Abort(new ConnectionAbortedException(reason));
}
