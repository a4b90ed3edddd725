using System.Collections.Concurrent;

namespace RaftQueue.Extensions.Hosting;

/// <summary>
/// Suppresses repeated log messages. For example, while the cluster is unreachable, every lease extension fails repeatedly.
/// </summary>
internal sealed class RecentMessages
{
    private const long RepeatIntervalMs = 60_000;
    private const int Capacity = 100;

    private readonly ConcurrentDictionary<string, long> _loggedAt = new(StringComparer.Ordinal);

    /// <summary>Returns true unless the same message was logged within the last minute.</summary>
    public bool ShouldLog(string message)
    {
        long now = Environment.TickCount64;
        if (_loggedAt.TryGetValue(message, out long before) && now - before < RepeatIntervalMs)
            return false;
        if (_loggedAt.Count >= Capacity)
            _loggedAt.Clear();
        _loggedAt[message] = now;
        return true;
    }
}
