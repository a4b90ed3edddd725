using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// A background task of the loop that writes checkpoints. It runs in short slices, so that the loop's other tasks can run in
/// between.
/// </summary>
internal interface ICheckpointJob
{
    /// <summary>
    /// Runs one short step (slice) of this background task. Returns the monotonic time of the next step (a time in the past means
    /// immediately), or <see cref="Primitives.ILoopBody.Never"/> when the task is done.
    /// </summary>
    long RunSlice(long nowMicroseconds);
}

/// <summary>
/// Syncs the pages that the apply loop evicted to a checkpoint file before they accumulate enough to delay the log's fsync, and
/// preallocates space, so that the apply loop has to do neither.
/// </summary>
internal sealed class MaintainPagesJob(PageStore pages, Action<bool> done) : ICheckpointJob
{
    public long RunSlice(long nowMicroseconds)
    {
        done(pages.MaintainFile());
        return ILoopBody.Never;
    }
}

/// <summary>
/// A background task that creates the marker file that records a shard's state as corrupt, while the node keeps running. It is
/// posted whenever corruption is detected, and retries for as long as the disk is too full to create the file.
/// </summary>
internal sealed class MarkCorruptJob(CheckpointLoop loop, CheckpointFiles files, ShardId shard) : ICheckpointJob
{
    private const long RetryMicroseconds = 10_000_000;

    private long? _retryAt;

    public long RunSlice(long nowMicroseconds)
    {
        if (_retryAt <= nowMicroseconds)
            _retryAt = null;
        if (files.TryMark(shard, StateMark.Corrupt) || _retryAt is not null)
            return ILoopBody.Never;
        _retryAt = nowMicroseconds + RetryMicroseconds;
        loop.PostLater(this, _retryAt.Value);
        return ILoopBody.Never;
    }
}

/// <summary>A short action that runs on the checkpoint loop after the work that is already queued there.</summary>
internal sealed class CheckpointTask(Action action) : ICheckpointJob
{
    public long RunSlice(long nowMicroseconds)
    {
        action();
        return ILoopBody.Never;
    }
}
