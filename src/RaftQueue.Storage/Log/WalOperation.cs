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

    /// <summary>Gets the entries of an append.</summary>
    public LogEntry[] Entries { get; init; } = [];

    /// <summary>Gets or sets how many entries of an append have been added to a batch.</summary>
    public int Taken { get; set; }

    /// <summary>
    /// For an append, the entry before the first one that is not yet in a batch. For a release or restart, the last entry that is
    /// no longer needed.
    /// </summary>
    public LogPosition Position { get; set; }

    /// <summary>For a restart, the end of the abandoned log, or zero if no entries have to be recovered.</summary>
    public LogPosition Floor { get; init; }

    public HardState HardState { get; init; }
}
