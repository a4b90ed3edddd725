using System.Collections.Concurrent;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The leader's own commands that its shard has rejected as invalid, which is a bug. Their duty would repeat them at once and
/// flood the log, so it must pause. Thread-safe.
/// </summary>
internal sealed class RejectedCommands(ShardId shard, NodeShared node)
{
    private const long PauseMicroseconds = 1_000_000;
    private const long QuietMicroseconds = 60_000_000;

    private readonly ConcurrentDictionary<CommandType, long> _rejectedAt = [];

    public void Add(CommandType type)
    {
        long now = node.Clock.MonotonicMicroseconds;
        if (!_rejectedAt.TryGetValue(type, out long at) || now - at >= QuietMicroseconds)
            node.Log.Error(
                $"shard {shard}: the leader's {type} command is invalid, and is retried every second. Report this bug."
            );
        _rejectedAt[type] = now;
    }

    public bool MayPropose(CommandType type, long nowMicroseconds) =>
        !_rejectedAt.TryGetValue(type, out long at) || nowMicroseconds - at >= PauseMicroseconds;
}
