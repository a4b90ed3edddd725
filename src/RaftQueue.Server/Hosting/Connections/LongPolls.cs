using RaftQueue.Jobs;
using RaftQueue.Runtime;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Keeps waiting requests from taking a node's last connections. The rule is that of <see cref="TokenShares"/>, but with lower
/// factors, so that a token's idle workers leave room for its other waits, and those for its enqueues. Thread-safe.
/// </summary>
internal sealed class LongPolls(int maxConnections, RecentRejections rejections)
{
    private const double LeasesPerFree = TokenShares.HeldPerFree - 1;
    private const double OthersPerFree = TokenShares.HeldPerFree - 0.5;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _held = new(StringComparer.Ordinal);
    private int _count;

    public BoundUsage Usage =>
        new(Bound.LongPolls, Volatile.Read(ref _count), (long)(maxConnections * LeasesPerFree / (LeasesPerFree + 1)));

    public bool TryAdd(string shareName, LongPollKind kind)
    {
        lock (_gate)
        {
            int held = _held.GetValueOrDefault(shareName) + 1;
            if (held <= (kind == LongPollKind.Lease ? LeasesPerFree : OthersPerFree) * (maxConnections - _count - 1))
            {
                _held[shareName] = held;
                _count++;
                return true;
            }
        }

        rejections.Add(Bound.LongPolls);
        return false;
    }

    public void Remove(string shareName)
    {
        lock (_gate)
        {
            _count--;
            if (--_held[shareName] == 0)
                _held.Remove(shareName);
        }
    }
}
