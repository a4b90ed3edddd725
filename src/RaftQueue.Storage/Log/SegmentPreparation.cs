using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// Refills the log's reserve of zero-filled segment files on a separate loop, so that writers do not wait for zero-filling. It
/// fills a file in small slices and pauses between them, so that it does not delay the log's fsync. If it falls behind, the WAL
/// loop creates a segment itself. A <see cref="DiskException"/> thrown by <see cref="RunOnce"/> stops the process, as it does on
/// the WAL loop.
/// </summary>
internal sealed class SegmentPreparation(SegmentStore segments, IClock clock, Action changed) : ILoopBody
{
    /// <summary>
    /// How long to pause after zero-filling one slice of a file, as a multiple of the time that the slice took.
    /// </summary>
    private const int PauseFactor = 2;

    private bool _stopped;

    public long RunOnce()
    {
        Invariant.That(!_stopped, "nothing runs after the disk has failed");
        _stopped = true;
        long begin = clock.MonotonicMicroseconds;
        (bool full, bool exhausted) = (segments.IsFull, segments.IsExhausted);
        long next = segments.PrepareSlice(begin);
        _stopped = false;
        if (full != segments.IsFull || (exhausted && !segments.IsExhausted))
            changed();
        if (next > begin || segments.IsExhausted)
            return next;
        long end = clock.MonotonicMicroseconds;
        return end + (PauseFactor * (end - begin));
    }
}
