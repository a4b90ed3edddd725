using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Storage;

namespace RaftQueue.Runtime;

/// <summary>
/// Keeps results from using a full disk's whole reserve, without which even a purge cannot be stored. Acks must be accepted, so
/// the leader rejects lease requests instead.
/// </summary>
internal sealed class ReserveGuard
{
    // The reserve is as large as the state, up to 256 MiB. The rest of it is left for running jobs and for changed pages.
    private const int ReserveDivisor = 4;
    private const long MinGrowthPages = (4 << 20) / PageStore.PageSize;
    private const long MaxGrowthPages = (64 << 20) / PageStore.PageSize;

    private long _minPagesWhileFull = long.MaxValue;
    private volatile bool _hasGrownTooMuch;

    /// <summary>Returns whether the rest of the log is needed for the checkpoints that free its segments. Thread-safe.</summary>
    public static bool AwaitsCheckpoint(WriteAheadLog wal, ShardId shard) =>
        wal.IsNearlyExhausted && wal.SegmentsPinnedBy(shard) > 1;

    /// <summary>Returns whether the state or the log has grown too much since the disk became full. Thread-safe.</summary>
    public bool RejectsLeases(WriteAheadLog wal, ShardId shard) => _hasGrownTooMuch || AwaitsCheckpoint(wal, shard);

    /// <summary>Called on the replica loop while this node leads the shard.</summary>
    public void Update(bool isDiskFull, long pages)
    {
        _minPagesWhileFull = isDiskFull ? Math.Min(_minPagesWhileFull, pages) : long.MaxValue;
        long allowedPages = Math.Clamp(_minPagesWhileFull / ReserveDivisor, MinGrowthPages, MaxGrowthPages);
        _hasGrownTooMuch = pages - _minPagesWhileFull > allowedPages;
    }
}
