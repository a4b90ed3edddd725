using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Logs why a peer cannot be reached, at a bounded rate. The first failures are not logged, because they are normal while nodes
/// start or restart. Thread-safe.
/// </summary>
internal sealed class UnreachablePeerLog(INodeLog log, IClock clock)
{
    private const long FirstAfterMicroseconds = 5_000_000;
    private const long RepeatMicroseconds = 30_000_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, long> _nextLogAt = [];

    public void DialFailed(NodeId peer, string address, string reason)
    {
        lock (_gate)
        {
            long now = clock.MonotonicMicroseconds;
            if (_nextLogAt.TryAdd(peer, now + FirstAfterMicroseconds) || now < _nextLogAt[peer])
                return;
            _nextLogAt[peer] = now + RepeatMicroseconds;
        }

        log.Warning($"cannot reach node {peer} at {address}: {reason}");
    }

    public void Connected(NodeId peer)
    {
        lock (_gate)
            _nextLogAt.Remove(peer);
    }
}
