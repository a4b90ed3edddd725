using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The status of one shard that the node's loops share with each other and with status pages. Each value is written by one loop
/// and may be read from any thread. Readers see only the latest value, so no protocol may depend on seeing every update.
/// </summary>
internal sealed class ShardLink
{
    private volatile AppliedView _applied = new(default, 0, default, long.MaxValue, false, default, 0, false, false);
    private volatile ShardView _view = null!; // published before the loops start
    private volatile CheckpointStatus _checkpoint = new(LogIndex.Zero, 0, 0, 0, 0, 0, 0);
    private long _fetchedBytes;
    private long _repairedPages;

    public ReserveGuard Reserve { get; } = new();

    /// <summary>The status of the applied state. The apply loop updates it after each batch of entries.</summary>
    public AppliedView Applied
    {
        get => _applied;
        set => _applied = value;
    }

    public LogIndex AppliedIndex => _applied.Index;

    public long NextDueMs => _applied.NextDueMs;

    public LogIndex CheckpointIndex => _applied.CheckpointIndex;

    /// <summary>
    /// The time spent applying entries since this node last started a checkpoint, which approximates the replay time of a
    /// restart. Written by the apply loop.
    /// </summary>
    public long AppliedMicroseconds
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The monotonic time at which this node last proposed a tick. Written by the replica loop.</summary>
    public long TickedAtMicroseconds
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>See <see cref="ShardStatus.DeferredOutcomes"/>. Written by the apply loop.</summary>
    public long DeferredOutcomes
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>See <see cref="ShardStatus.FailedJobsRemoved"/>. Written by the apply loop.</summary>
    public long FailedJobsRemoved
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>See <see cref="ShardStatus.JobsRemovedEarly"/>. Written by the apply loop.</summary>
    public long JobsRemovedEarly
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The shard's consensus status. Written by the replica loop.</summary>
    public ShardView View
    {
        get => _view;
        set => _view = value;
    }

    /// <summary>Why this node is not ready to serve the shard.</summary>
    public NodeProblem Problem
    {
        get
        {
            ShardView view = _view;
            bool isBehind = view.ReadinessIndex == LogIndex.Zero || AppliedIndex < view.ReadinessIndex;
            return view.Problem == NodeProblem.None && isBehind ? NodeProblem.Behind : view.Problem;
        }
    }

    /// <summary>
    /// The progress of a checkpoint transfer, or null if there is none. Written by the thread that currently runs the transfer.
    /// </summary>
    public TransferStatus? Transfer
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The progress of page repair, or null if no corrupt page is known. Written by the replica loop.</summary>
    public RepairStatus? Repair
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Statistics on the cost of checkpoints.</summary>
    public CheckpointStatus Checkpoint =>
        _checkpoint with
        {
            LongestPauseMicroseconds = _applied.LongestCheckpointPauseMicroseconds,
            FetchedBytes = Interlocked.Read(ref _fetchedBytes),
            RepairedPages = Interlocked.Read(ref _repairedPages),
        };

    /// <summary>Records the statistics of the checkpoint that was just written. Called on the checkpoint loop.</summary>
    public void CheckpointWritten(LogIndex index, long microseconds, long bytes, long fileBytes) =>
        _checkpoint = new CheckpointStatus(index, microseconds, bytes, fileBytes, 0, 0, 0);

    /// <summary>Adds the bytes of a finished transfer. Called by the thread that ran it.</summary>
    public void AddFetchedBytes(long bytes) => Interlocked.Add(ref _fetchedBytes, bytes);

    /// <summary>Adds to the number of repaired pages. Called on the replica loop.</summary>
    public void AddRepairedPages(long pages) => Interlocked.Add(ref _repairedPages, pages);
}

/// <summary>The state of a shard as last published by the apply loop.</summary>
/// <param name="Index">The applied index.</param>
/// <param name="StateHash">The state hash at that index.</param>
/// <param name="Pages">The counters of the state's pages.</param>
/// <param name="NextDueMs">When the earliest timer is due, in Unix milliseconds of cluster time.</param>
/// <param name="HasDueWork">Whether a bulk operation is running or timers are already due.</param>
/// <param name="CheckpointIndex">The newest applied checkpoint position.</param>
/// <param name="LongestCheckpointPauseMicroseconds">The longest time for which a checkpoint blocked applying.</param>
/// <param name="AwaitsScheduleTimes">Whether the leader must compute the next times of recurring schedules.</param>
/// <param name="HasMessages">Whether the leader must deliver messages to other shards.</param>
internal sealed record AppliedView(
    LogIndex Index,
    ulong StateHash,
    PageCounters Pages,
    long NextDueMs,
    bool HasDueWork,
    LogIndex CheckpointIndex,
    long LongestCheckpointPauseMicroseconds,
    bool AwaitsScheduleTimes,
    bool HasMessages
)
{
    private static readonly ReplicatedSettings DefaultSettings = new();

    /// <summary>The term of the last applied entry.</summary>
    public Term Term { get; init; }

    /// <inheritdoc cref="JobStore.ClusterVersion"/>
    public byte ClusterVersion { get; init; }

    public ReplicatedSettings Settings { get; init; } = DefaultSettings;

    /// <inheritdoc cref="JobStore.CommitMs"/>
    public int CommitMs { get; init; }

    public TableUsage Tables { get; init; }

    /// <summary>The number of stored idempotency keys and their limit.</summary>
    public (long Count, long Max) IdempotencyKeys { get; init; }

    /// <inheritdoc cref="JobStore.ScheduleOverdueSinceMs"/>
    public long ScheduleOverdueSinceMs { get; init; } = long.MaxValue;

    /// <inheritdoc cref="JobStore.DeliveryPausedUntilMs"/>
    public long DeliveryPausedUntilMs { get; init; }

    /// <summary>
    /// The index of the newest checkpoint that this node started to write. It is lower than <see cref="CheckpointIndex"/> if the
    /// node skipped that checkpoint.
    /// </summary>
    public LogIndex StartedCheckpointIndex { get; init; }

    /// <summary>How the leader proposes the next step while <see cref="HasDueWork"/> is true.</summary>
    public StepPace Pace { get; init; }

    /// <inheritdoc cref="JobStore.HasTimerBacklog"/>
    public bool HasTimerBacklog { get; init; }
}
