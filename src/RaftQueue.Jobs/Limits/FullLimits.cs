using System.Collections.Concurrent;
using System.Text;

namespace RaftQueue.Jobs;

/// <summary>
/// Publishes which of the cluster-wide limits that a shard manages have no free permit, for reads in the node's other shards. It
/// is not part of the replicated state. Only <see cref="Contains"/> is thread-safe.
/// </summary>
internal sealed class FullLimits(ShardState state)
{
    /// <summary>Beyond this number, another shard shows a limit as full only after it has requested a permit.</summary>
    public const int MaxCount = 10_000;

    private readonly ConcurrentDictionary<string, long> _untilMs = new(StringComparer.Ordinal);
    private readonly Dictionary<long, string> _names = [];
    private readonly HashSet<long> _used = [];
    private long _nowMs;

    public bool Contains(ReadOnlySpan<byte> name, long nowMs) =>
        _untilMs.TryGetValue(Encoding.UTF8.GetString(name), out long untilMs)
        && Math.Max(nowMs, Volatile.Read(ref _nowMs)) < untilMs;

    /// <summary>Records that the current entry may change a limit's usage. Does nothing during a read.</summary>
    public void MarkUsed(long limit)
    {
        if (state.FullLimitsOf is null)
            _used.Add(limit);
    }

    public void Publish()
    {
        foreach (long limit in _used)
        {
            byte[]? name = state.LimitUses.NameOf(limit);
            bool isManaged = name is not null && state.Limits.For(name) is { IsClusterWide: true } && state.IsOwn(name);
            long untilMs = isManaged ? state.LimitUses.FullUntilMs(name, state.Now) : 0;
            if (untilMs > state.Now && (_names.Count < MaxCount || _names.ContainsKey(limit)))
                _untilMs[_names[limit] = Encoding.UTF8.GetString(name!)] = untilMs;
            else if (_names.Remove(limit, out string? published))
                _untilMs.TryRemove(published, out _);
        }

        _used.Clear();
        Volatile.Write(ref _nowMs, state.Now);
    }
}
