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
    /// that is not yet in a batch. For a release or restart, which discard entries that a checkpoint covers, it is the last entry
    /// that is no longer needed.
    /// </summary>
    public LogPosition Position { get; set; }

    /// <summary>
    /// Gets the position at which the log ended before it was discarded in favor of a checkpoint from a peer, or zero if there is
    /// none. Until its log reaches this position again, the node must not campaign or vote for a candidate whose log ends before
    /// it. See <c>RecoveredShard.VoteFloor</c>.
    /// </summary>
    public LogPosition Floor { get; init; }

    public HardState HardState { get; init; }
}
