using System.Net;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Orders the connections that wait for their TLS handshakes. Their requests are unknown, so the host with the fewest waiting
/// connections goes first, which favors health checks and workers over a flood. Among equals, the newest connection goes first,
/// because its caller is the least likely to leave. Not thread-safe.
/// </summary>
internal sealed class WaitingHandshakes<TConnection>
    where TConnection : class
{
    public const int MaxCount = 4096;
    public const long MaxWaitMs = 30_000;

    private readonly LinkedList<Waiter> _all = [];
    private readonly Dictionary<IPAddress, LinkedList<LinkedListNode<Waiter>>> _hosts = [];

    public int Count => _all.Count;

    public void Add(TConnection connection, IPAddress address, long nowMs)
    {
        if (!_hosts.TryGetValue(address, out LinkedList<LinkedListNode<Waiter>>? host))
            _hosts[address] = host = [];
        host.AddLast(_all.AddLast(new Waiter(connection, address, nowMs)));
    }

    /// <param name="dropped">How many connections of each host were dropped recently. They count like waiting ones.</param>
    public TConnection? TakeNext(IReadOnlyDictionary<IPAddress, int>? dropped = null)
    {
        return Count == 0 ? null : Take(_hosts.MinBy(RankOf).Value.Last!);

        (int, long) RankOf(KeyValuePair<IPAddress, LinkedList<LinkedListNode<Waiter>>> host) =>
            (host.Value.Count + (dropped?.GetValueOrDefault(host.Key) ?? 0), -host.Value.Last!.Value.Value.AddedAtMs);
    }

    /// <summary>Removes the oldest connection if it is closed, has waited too long, or too many are waiting.</summary>
    public TConnection? TakeExpired(long nowMs, Predicate<TConnection>? isClosed = null) =>
        _all.First?.Value is { } oldest
        && (Count > MaxCount || nowMs - oldest.AddedAtMs >= MaxWaitMs || isClosed?.Invoke(oldest.Connection) == true)
            ? Take(_hosts[oldest.Address].First!)
            : null;

    private TConnection Take(LinkedListNode<LinkedListNode<Waiter>> inHost)
    {
        Waiter waiter = inHost.Value.Value;
        _all.Remove(inHost.Value);
        if (inHost.List!.Count == 1)
            _hosts.Remove(waiter.Address);
        inHost.List.Remove(inHost);
        return waiter.Connection;
    }

    private sealed record Waiter(TConnection Connection, IPAddress Address, long AddedAtMs);
}
