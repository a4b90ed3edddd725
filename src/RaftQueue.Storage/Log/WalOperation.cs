using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>An operation queued for the WAL loop.</summary>
internal sealed class WalOperation(WalOperationKind kind, ShardId shard, long enqueuedAt)
{
    public WalOperationKind Kind { get; } = kind;

    public ShardId Shard { get; } = shard;

    /// <summary>Gets the time at which the operation was queued, in monotonic microseconds.</summary>
    public long EnqueuedAt { get; } = enqueuedAt;

    public LogEntry[] Entries { get; init; } = [];

    /// <summary>Gets or sets how many entries of an append have been added to a batch.</summary>
    public int Taken { get; set; }

    /// <summary>
    /// Gets or sets a log position whose meaning depends on the kind. For an append, it is the entry just before the first one
    /// that is not yet in a batch. For a release or restart, it is the last entry that is no longer needed.
    /// </summary>
    public LogPosition Position { get; set; }

    /// <summary>
    /// Gets the vote floor to record with a restart: the end of the log that is being abandoned, or zero if there is none. See
    /// <c>RecoveredShard.VoteFloor</c>.
    /// </summary>
    public LogPosition Floor { get; init; }

    public HardState HardState { get; init; }
}
