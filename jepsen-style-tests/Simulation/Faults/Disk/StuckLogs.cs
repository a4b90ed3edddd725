using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Tracks how long a leader's log writer has been hanging while the leader has entries that are not on disk yet. It inspects the
/// simulated threads and disks instead of trusting what the leader reports.
/// </summary>
internal sealed class StuckLogs
{
    private readonly Dictionary<(NodeId Leader, ShardId), long> _heldSince = [];

    /// <summary>Returns since when the leader's log has been stuck, in true monotonic time, or null if it is not stuck.</summary>
    public long? Since(SimulatedNode leader, ShardReplica replica, long nowMicroseconds)
    {
        // A delayed sync always finishes, so it is not a hang. SlowRun requires progress on such disks.
        if (leader.Disk.BeforeSync is not null)
            return null;
        (NodeId, ShardId) key = (leader.Id, replica.Shard);
        if (
            leader.Loops!.StalledSince(Loop.Log) is not { } stalledSince
            || IsStored(leader, replica.Shard, replica.Raft.LastIndex)
        )
        {
            _heldSince.Remove(key);
            return null;
        }

        _heldSince.TryAdd(key, nowMicroseconds);
        return Math.Max(leader.Clock.ToTrue(stalledSince), _heldSince[key]);
    }

    private static bool IsStored(SimulatedNode node, ShardId shard, LogIndex index)
    {
        // An entry that is no longer in the log has been replaced by a checkpoint, so it counts as stored.
        if (node.Node!.Parts.Shared.Wal.LocationOf(shard, index) is not { } position)
            return true;
        return position.Path is not null && node.Disk.IsDurable(position.Path, position.Offset, position.Bytes);
    }
}
