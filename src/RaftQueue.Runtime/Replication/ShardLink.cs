using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// What the loops of a node tell each other, and status pages, of one shard. Each value is written by one loop and read by any thread; the newest
/// counts, and none is a protocol.
/// </summary>
internal sealed class ShardLink
{
    private volatile AppliedView _applied = new(default, 0, default, long.MaxValue, false, false, default, 0, false, false);
    private volatile ShardView _view = null!; // published before the loops start
    private volatile CheckpointStatus _checkpoint = new(LogIndex.Zero, 0, 0, 0, 0, 0, 0);
    private long _fetchedBytes;
    private long _repairedPages;

    /// <summary>By the apply loop, after each slice.</summary>
    public AppliedView Applied
    {
        get => _applied;
        set => _applied = value;
    }

    public LogIndex AppliedIndex => _applied.Index;

    public long NextDueMs => _applied.NextDueMs;

    public LogIndex CheckpointIndex => _applied.CheckpointIndex;

    /// <summary>How long applying took since the newest checkpoint position: about what a restart would take to do it again. By the apply loop.</summary>
    public long AppliedMicroseconds
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>By the replica loop.</summary>
    public ShardView View
    {
        get => _view;
        set => _view = value;
    }

    /// <summary>How far fetching a checkpoint is; null while none is fetched. By whoever has the transfer in hand.</summary>
    public TransferStatus? Transfer
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>How far getting damaged pages back is; null while none is known. By the replica loop.</summary>
    public RepairStatus? Repair
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>What checkpoints cost.</summary>
    public CheckpointStatus Checkpoint => _checkpoint with
    {
        LongestPauseMicroseconds = _applied.LongestCheckpointPauseMicroseconds,
        FetchedBytes = Interlocked.Read(ref _fetchedBytes),
        MendedPages = Interlocked.Read(ref _repairedPages),
    };

    /// <summary>Checkpoint loop: one was written.</summary>
    public void CheckpointWritten(LogIndex index, long microseconds, long bytes, long fileBytes) =>
        _checkpoint = new CheckpointStatus(index, microseconds, bytes, fileBytes, 0, 0, 0);

    /// <summary>Whoever has the transfer in hand: it is over.</summary>
    public void Fetched(long bytes) => Interlocked.Add(ref _fetchedBytes, bytes);

    /// <summary>Replica loop: so many damaged pages are whole again.</summary>
    public void Mended(long pages) => Interlocked.Add(ref _repairedPages, pages);
}

/// <summary>The state of a shard as the apply loop last published it.</summary>
/// <param name="Index">What is applied.</param>
/// <param name="StateHash">The state's at that index.</param>
/// <param name="Pages">What the state's pages take and cost.</param>
/// <param name="NextDueMs">When the earliest timer of the state falls due, Unix ms of cluster time.</param>
/// <param name="HasDueWork">The last tick stopped at its bound: more is due already.</param>
/// <param name="SettingsDiffer">The replicated settings are not this node's: it writes its own when it leads.</param>
/// <param name="CheckpointIndex">The newest checkpoint position that was applied.</param>
/// <param name="LongestCheckpointPauseMicroseconds">The longest time for which a checkpoint held up applying.</param>
/// <param name="AwaitsScheduleTimes">The leader is to compute times of recurring schedules.</param>
/// <param name="HasMessages">The leader is to bring messages to other shards.</param>
internal sealed record AppliedView(
    LogIndex Index,
    ulong StateHash,
    PageCounters Pages,
    long NextDueMs,
    bool HasDueWork,
    bool SettingsDiffer,
    LogIndex CheckpointIndex,
    long LongestCheckpointPauseMicroseconds,
    bool AwaitsScheduleTimes,
    bool HasMessages)
{
    /// <summary>How many idempotency keys are remembered, and how many may be.</summary>
    public (long Count, long Most) IdempotencyKeys { get; init; }

    /// <inheritdoc cref="Jobs.JobStore.DeliveryPausedUntilMs"/>
    public long DeliveryPausedUntilMs { get; init; }

    /// <summary>
    /// Index of the newest checkpoint that this node started to write; <see cref="CheckpointIndex"/> may have been skipped.
    /// </summary>
    public LogIndex StartedCheckpointIndex { get; init; }
}
