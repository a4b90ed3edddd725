using System.Collections.Concurrent;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The bounds that refused a request in the last minute. The usage of a bound on requests in flight changes within milliseconds,
/// so sampling it would miss most refusals. Thread-safe.
/// </summary>
public sealed class RecentRejections(IClock clock)
{
    private const long WindowMicroseconds = 60_000_000;

    private readonly ConcurrentDictionary<string, long> _lastRejections = new(StringComparer.Ordinal);

    public void Add(Bound bound)
    {
        ArgumentNullException.ThrowIfNull(bound);
        _lastRejections[bound.Name] = clock.MonotonicMicroseconds;
    }

    internal bool Contains(Bound bound) =>
        _lastRejections.TryGetValue(bound.Name, out long at) && clock.MonotonicMicroseconds - at < WindowMicroseconds;
}
