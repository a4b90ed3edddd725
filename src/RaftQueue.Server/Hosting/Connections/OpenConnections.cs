using Microsoft.AspNetCore.Connections;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Limits the number of connections to the HTTP listener. At the limit, a new connection closes the one that has been idle
/// longest. If none is idle, up to <see cref="Extra"/> more are accepted, which serve only health checks and requests that finish
/// work. Each token gets only its share of the limit (see <see cref="TokenShares"/>). Thread-safe.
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

    /// <summary>How long a revoked token's connections stay open, so that its requests can receive a rejection.</summary>
    private const long RevocationGraceMicroseconds = 5_000_000;

    private const string EvictionReason = "The idle connection was closed to make space for another one.";

    private readonly Lock _gate = new();
    private readonly HashSet<OpenConnection> _all = [];
    private readonly TokenShares _shares = new();
    private int _assigned; // the number of connections that count toward the shares, including those of administrators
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
    /// Counts a connection toward the share of the caller of its current request, or sets
    /// <see cref="OpenConnection.IsOverShare"/> and moves it to the <see cref="Extra"/> allowance if that has space. Idle
    /// connections are closed to make space in a share: the token's own, and then those of callers that hold more.
    /// </summary>
    public void Assign(OpenConnection connection, Caller caller)
    {
        if (connection.Caller == caller && !connection.IsOverShare)
            return;
        List<OpenConnection> evicted = [];
        lock (_gate)
        {
            if (!_all.Contains(connection))
                return;
            Charge(connection, -1);
            (connection.Caller, connection.RevokedAt, connection.IsOverShare) = (caller, null, true);
            while (!IsWithinShare(caller) && FindIdleAssigned(caller) is { } idle)
            {
                Remove(idle);
                evicted.Add(idle);
            }

            connection.IsOverShare = !IsWithinShare(caller);
            Charge(connection, 1);
            if (connection is { IsOverShare: true, IsExtra: false } && _extra < Extra)
            {
                connection.IsExtra = true;
                _extra++;
            }
        }

        evicted.ForEach(static idle => idle.Close(EvictionReason));
    }

    /// <summary>Closes the connections whose callers have been invalid for a while. Must be called periodically.</summary>
    public void CloseRevoked(Predicate<Caller> isValid)
    {
        long now = clock.MonotonicMicroseconds;
        List<OpenConnection> revoked = [];
        lock (_gate)
        {
            foreach (OpenConnection connection in _all)
            {
                connection.RevokedAt = isValid(connection.Caller) ? null : connection.RevokedAt ?? now;
                if (now - connection.RevokedAt >= RevocationGraceMicroseconds)
                    revoked.Add(connection);
            }

            revoked.ForEach(Remove);
        }

        revoked.ForEach(static connection => connection.Close("The connection's token has expired or was revoked."));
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

    /// <summary>
    /// Removes the connection that has been idle longest, which the caller must close. A connection that occupies a regular slot
    /// beyond its token's share need not be idle, and goes first.
    /// </summary>
    private bool TryTakeIdle(bool extra, out OpenConnection? idle)
    {
        long before = clock.MonotonicMicroseconds - IdleMicroseconds;
        idle = _all.Where(connection => connection.IsExtra == extra)
            .Where(connection => connection.IdleSince <= before || (connection.IsOverShare && !extra))
            .MinBy(static connection => (!connection.IsOverShare, connection.IdleSince));
        if (idle is not null)
            Remove(idle);
        return idle is not null;
    }

    private bool IsWithinShare(Caller caller) => _shares.Allows(caller.ShareName, 1, maxConnections - _assigned);

    private OpenConnection? FindIdleAssigned(Caller caller)
    {
        long before = clock.MonotonicMicroseconds - IdleMicroseconds;
        Dictionary<string, int> held = _all.Where(static connection => connection.IsAssigned)
            .CountBy(static connection => connection.Caller.ShareName ?? "", StringComparer.Ordinal)
            .ToDictionary(StringComparer.Ordinal);
        int own = held.GetValueOrDefault(caller.ShareName!);
        return _all.Where(connection => connection.IsAssigned && connection.IdleSince <= before)
            .Where(connection =>
                connection.Caller.ShareName == caller.ShareName || held[connection.Caller.ShareName ?? ""] > own + 1
            )
            .MinBy(connection => (connection.Caller.ShareName != caller.ShareName, connection.IdleSince));
    }

    private void Charge(OpenConnection connection, int count)
    {
        if (!connection.IsAssigned)
            return;
        _assigned += count;
        _shares.Add(connection.Caller.ShareName, count);
    }

    private void Remove(OpenConnection connection)
    {
        if (!_all.Remove(connection))
            return;
        Charge(connection, -1);
        if (connection.IsExtra)
            _extra--;
    }
}
