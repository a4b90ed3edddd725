using Microsoft.AspNetCore.Connections;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Limits the number of connections to the HTTP listener. At the limit, a new connection closes the one that has been idle
/// longest. If none is idle, up to <see cref="Extra"/> more are accepted, which serve only health checks and requests that finish
/// work. Thread-safe.
/// </summary>
/// <param name="maxConnections">The connection limit.</param>
public sealed class OpenConnections(int maxConnections, IClock clock)
{
    /// <summary>The number of connections allowed beyond the limit.</summary>
    public const int Extra = 200;

    /// <summary>
    /// A connection counts as idle only after this time. Until then, its client may still be reading the last response or be
    /// about to send another request.
    /// </summary>
    private const long IdleMicroseconds = 1_000_000;

    private const string EvictionReason = "The idle connection was closed to make space for another one.";

    private readonly Lock _gate = new();
    private readonly HashSet<OpenConnection> _all = [];
    private int _extra; // the number of connections beyond the limit

    public int Count
    {
        get
        {
            lock (_gate)
                return _all.Count;
        }
    }

    /// <summary>The connections that cannot be closed to make space, because they are not idle.</summary>
    public BoundUsage Usage
    {
        get
        {
            long before = clock.MonotonicMicroseconds - IdleMicroseconds;
            lock (_gate)
                return new(Bound.Connections, _all.Count(connection => connection.IdleSince > before), maxConnections);
        }
    }

    /// <summary>Serves one connection until it closes.</summary>
    public async Task ServeAsync(ConnectionContext context, ConnectionDelegate next)
    {
        var connection = new OpenConnection(context, clock.MonotonicMicroseconds);
        if (!TryAdd(connection))
        {
            context.Abort();
            return;
        }

        context.Features.Set(connection);
        try
        {
            await next(context);
        }
        finally
        {
            lock (_gate)
                Remove(connection);
        }
    }

    /// <summary>
    /// Returns whether a request for new work, such as an enqueue, may start on this connection. A connection that was accepted
    /// beyond the limit qualifies only if a regular slot is free or can be freed by closing an idle connection.
    /// </summary>
    public bool MayBeginWork(OpenConnection connection)
    {
        if (!connection.IsExtra)
            return true;
        OpenConnection? idle = null;
        lock (_gate)
        {
            // The connection is no longer in `_all` if it was closed to make space for another one just as its request arrived.
            if (_all.Contains(connection) && (_all.Count - _extra < maxConnections || TryTakeIdle(extra: false, out idle)))
            {
                connection.IsExtra = false;
                _extra--;
            }
        }

        idle?.Close(EvictionReason);
        return !connection.IsExtra;
    }

    /// <summary>
    /// Registers a new connection, evicting an idle one if necessary. Returns false if both the limit and the <see cref="Extra"/>
    /// allowance are used up and no connection is idle.
    /// </summary>
    internal bool TryAdd(OpenConnection connection)
    {
        OpenConnection? idle = null;
        lock (_gate)
        {
            connection.IsExtra = _all.Count - _extra >= maxConnections && !TryTakeIdle(extra: false, out idle);
            if (connection.IsExtra && _extra >= Extra && !TryTakeIdle(extra: true, out idle))
                return false;
            if (connection.IsExtra)
                _extra++;
            _all.Add(connection);
        }

        idle?.Close(EvictionReason);
        return true;
    }

    /// <summary>Removes the connection that has been idle longest, which the caller must close.</summary>
    private bool TryTakeIdle(bool extra, out OpenConnection? idle)
    {
        long before = clock.MonotonicMicroseconds - IdleMicroseconds;
        idle = _all.Where(connection => connection.IsExtra == extra && connection.IdleSince <= before)
            .MinBy(static connection => connection.IdleSince);
        if (idle is not null)
            Remove(idle);
        return idle is not null;
    }

    private void Remove(OpenConnection connection)
    {
        if (_all.Remove(connection) && connection.IsExtra)
            _extra--;
    }
}
