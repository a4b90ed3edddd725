using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// One shard as this node sees it. <see cref="Leader"/> is <see cref="NodeId.None"/> if unknown. <see cref="Transfer"/> is null
/// unless a checkpoint is being fetched, and <see cref="Repair"/> is null unless a local checkpoint page is known to be corrupt.
/// <see cref="IsStateUnconfirmed"/> means that the local state differs from a voter's and no majority is known to agree on any
/// state. <see cref="IsLogIncomplete"/> means that log entries were lost to corruption and have not been recovered yet.
/// </summary>
public sealed record ShardStatus(
    ShardId Id,
    string Role,
    Term Term,
    NodeId Leader,
    LogIndex CommitIndex,
    LogIndex AppliedIndex,
    LogIndex LastIndex,
    LogIndex HashIndex,
    ulong StateHash,
    PageCounters Pages,
    CheckpointStatus Checkpoint,
    IReadOnlyList<MemberStatus> Members,
    TransferStatus? Transfer,
    RepairStatus? Repair,
    bool IsStateUnconfirmed,
    bool IsLogIncomplete
)
{
    /// <summary>The number of new leaders that this node has seen since its first one, including re-elected leaders.</summary>
    public long LeaderChanges { get; init; }

    /// <summary>How often an outcome's follow-up jobs did not fit while this process led the shard.</summary>
    public long DeferredOutcomes { get; init; }

    /// <summary>The number of succeeded jobs that were removed to make room while this process led the shard.</summary>
    public long JobsRemovedEarly { get; init; }

    /// <summary>The same number for dead jobs, and for jobs with unread messages.</summary>
    public long FailedJobsRemoved { get; init; }

    /// <summary>The number of stored idempotency keys and their limit.</summary>
    public (long Count, long Max) IdempotencyKeys { get; init; }

    /// <summary>How long the earliest timer has been due without firing, or 0 if none is due.</summary>
    public long TimerOverdueMs { get; init; }

    /// <summary>The longest time for which a schedule that is not paused has failed to create a job that was due, or 0.</summary>
    public long ScheduleOverdueMs { get; init; }
}
