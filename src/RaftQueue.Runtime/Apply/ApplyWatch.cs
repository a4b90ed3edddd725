namespace RaftQueue.Runtime;

/// <summary>Detects whether an apply loop is busy but has stopped making progress. Runs on the replica loop.</summary>
internal sealed class ApplyWatch(ApplyLoop loop)
{
    /// <summary>
    /// The longest expected interval between two calls to <see cref="Sweep"/>. A longer gap means that the replica loop itself
    /// was not running.
    /// </summary>
    private const long MaxSweepIntervalMicroseconds = 100_000;

    private (long Slice, long Headway) _seen;
    private long _seenAt;
    private long _sweptAt;

    /// <summary>
    /// The time since which the apply loop has been busy without making progress in any shard, or 0 while it is idle. A leader
    /// that is stuck for too long steps down. Slow work that still advances from job to job does not count: every node must apply
    /// the same entries, so stepping down would only rotate the leadership.
    /// </summary>
    public long StuckSinceMicroseconds { get; private set; }

    /// <summary>
    /// Samples the apply loop's progress and updates <see cref="StuckSinceMicroseconds"/>. Called every few dozen milliseconds.
    /// </summary>
    public void Sweep(long nowMicroseconds)
    {
        (long Slice, long Headway) seen = (loop.BusySinceMicroseconds, loop.Progress);
        // Discount time in which the replica loop itself did not run, as in a suspended process. The apply loop may not have run
        // either.
        _seenAt += Math.Max(0, nowMicroseconds - _sweptAt - MaxSweepIntervalMicroseconds);
        _sweptAt = nowMicroseconds;
        if (seen != _seen)
            _seenAt = nowMicroseconds;
        _seen = seen;
        StuckSinceMicroseconds = seen.Slice == 0 ? 0 : _seenAt;
    }
}
