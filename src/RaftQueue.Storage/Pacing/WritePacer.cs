namespace RaftQueue.Storage;

/// <summary>
/// Spreads a background write over time, so that the log's syncs do not wait behind a burst. Like PostgreSQL's checkpointer, it
/// compares the write's progress with both the log's growth and the elapsed time, and pauses while the write is ahead of both.
/// </summary>
/// <param name="totalBytes">The size of the whole write.</param>
/// <param name="intervalBytes">The log's growth between two such writes. This one is due after half of it.</param>
public sealed class WritePacer(LogActivity log, long totalBytes, long intervalBytes, long startMicroseconds)
{
    private const long TargetMicroseconds = 4_000_000;
    private const long MinBytesPerMicrosecond = 16;
    private const long MaxPauseMicroseconds = 500_000;
    private const long PollMicroseconds = 4_000;

    /// <summary>Unless the log's growth demands more, the write pauses for this multiple of the time that it works.</summary>
    private const int PauseFactor = 3;

    private readonly long _logBytesAtStart = log.WrittenBytes;
    private long _writtenBytes;
    private long _nextSliceMicroseconds;

    /// <summary>Records that a part of the write ran between these monotonic times.</summary>
    public void RecordSlice(long bytes, long beginMicroseconds, long endMicroseconds)
    {
        _writtenBytes += bytes;
        long bytesPerMicrosecond = Math.Max(MinBytesPerMicrosecond, totalBytes / TargetMicroseconds);
        _nextSliceMicroseconds = Math.Max(
            PauseAfter(beginMicroseconds, endMicroseconds),
            startMicroseconds + (_writtenBytes / bytesPerMicrosecond)
        );
    }

    /// <summary>Returns the monotonic time until which to leave the disk to the log, after work between these times.</summary>
    public long PauseAfter(long beginMicroseconds, long endMicroseconds) =>
        log.IsIdle(endMicroseconds)
            ? endMicroseconds
            : endMicroseconds + Math.Min(PauseFactor * (endMicroseconds - beginMicroseconds), MaxPauseMicroseconds);

    /// <summary>Returns the monotonic time at which to ask again, or null if the next slice may be written now.</summary>
    public long? PausedUntil(long nowMicroseconds)
    {
        // A write that is smaller than the interval still proceeds at twice the log's rate.
        double dueFraction = 2.0 * (log.WrittenBytes - _logBytesAtStart) / intervalBytes;
        bool isBehindLog = _writtenBytes < dueFraction * Math.Max(totalBytes, intervalBytes);
        if (isBehindLog || nowMicroseconds >= _nextSliceMicroseconds || log.IsIdle(nowMicroseconds))
            return null;
        return Math.Min(_nextSliceMicroseconds, nowMicroseconds + PollMicroseconds);
    }
}
