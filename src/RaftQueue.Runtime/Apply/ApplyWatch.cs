namespace RaftQueue.Runtime;

/// <summary>
/// Runs on the replica loop and detects whether the apply loop, which all shards share, has stalled in the middle of a slice.
/// </summary>
internal sealed class ApplyWatch(NodeShared node)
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
    /// The time since which the apply loop has been in the same slice, of any shard, without advancing to another job, or 0 while
    /// it is idle. A long slice that makes progress does not count: every node must apply the same entries, so stepping down
    /// would only rotate the leadership.
    /// </summary>
    public long StuckSinceMicroseconds { get; private set; }

    /// <summary>
    /// Samples the apply loop's progress and updates <see cref="StuckSinceMicroseconds"/>. Called every few dozen milliseconds.
    /// </summary>
    public void Sweep(IReadOnlyList<ShardReplica> shards, long nowMicroseconds)
    {
        long progress = 0;
        foreach (ShardReplica shard in shards)
            progress += shard.Apply.Progress;
        (long Slice, long Headway) seen = (node.ApplyBusySinceMicroseconds, progress);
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
