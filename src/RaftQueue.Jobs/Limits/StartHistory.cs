using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace RaftQueue.Jobs;

/// <summary>
/// A histogram of job start times, used to enforce rate limits. A queue keeps it even without a <c>rate</c>, so that a new or
/// changed limit counts earlier starts. It has a fixed number of buckets, and all starts in a bucket count as if they happened
/// with the last one. Within the limit's interval a bucket covers a sixteenth of the interval; older buckets are merged into
/// increasingly long ones.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct StartHistory
{
    private const int MaxBuckets = 64;

    /// <summary>
    /// The number of buckets per rate interval. The starts in a bucket expire together, so at most one bucket's share of the rate
    /// goes unused.
    /// </summary>
    public const int BucketsPerSpan = 16;

    /// <summary>
    /// Job starts are counted in time buckets whose length is a fraction of the rate limit's interval. This interval is used
    /// instead if the queue has no rate limit.
    /// </summary>
    private const long DefaultSpanMs = 16_000;

    /// <summary>The number of job starts in each time interval, oldest first.</summary>
    private BucketList _buckets;
    private int _count;

    /// <summary>
    /// Records job starts. <paramref name="spanMs"/> is the rate limit's interval, or null if there is no rate limit.
    /// </summary>
    public void Add(long nowMs, long? spanMs, long starts = 1, int bucketsPerSpan = BucketsPerSpan)
    {
        long span = spanMs ?? DefaultSpanMs;
        long length = (span + bucketsPerSpan - 1) / bucketsPerSpan;
        if (_count == 0 || _buckets[_count - 1].LastMs / length != nowMs / length)
        {
            if (_count == MaxBuckets)
                MergeTwoBuckets(nowMs, span, length);
            _buckets[_count++] = default;
        }

        _buckets[_count - 1].LastMs = nowMs;
        _buckets[_count - 1].Starts += starts;
    }

    /// <summary>Returns an upper bound for the number of jobs that started at or after <paramref name="fromMs"/>.</summary>
    public readonly long Since(long fromMs)
    {
        long starts = 0;
        for (int i = _count - 1; i >= 0 && _buckets[i].LastMs >= fromMs; i--)
            starts += _buckets[i].Starts;
        return starts;
    }

    /// <summary>
    /// Returns the earliest time at which the last <paramref name="spanMs"/> milliseconds contain fewer than
    /// <paramref name="starts"/> job starts, assuming that no more jobs start.
    /// </summary>
    public readonly long FewerFrom(long starts, long spanMs)
    {
        int i = _count;
        while (i > 0 && starts > 0)
            starts -= _buckets[--i].Starts;
        return starts > 0 ? 0 : _buckets[i].LastMs + spanMs + 1;
    }

    /// <summary>
    /// Frees a bucket (a count of job starts up to a point in time) by merging the two adjacent buckets whose time difference is
    /// smallest relative to their age. Within the rate limit's interval, <c>spanMs</c>, only buckets at most <c>length</c> ms
    /// apart may be merged. An eligible pair always exists.
    /// </summary>
    private void MergeTwoBuckets(long nowMs, long spanMs, long length)
    {
        int merged = 0;
        long minRatio = long.MaxValue;
        for (int i = 1; i < _count; i++)
        {
            long distance = _buckets[i].LastMs - _buckets[i - 1].LastMs;
            if (distance > length && _buckets[i].LastMs >= nowMs - spanMs)
                continue;
            long ratio = distance * 1_024 / (nowMs - _buckets[i - 1].LastMs);
            if (ratio < minRatio)
                (merged, minRatio) = (i, ratio);
        }

        _buckets[merged].Starts += _buckets[merged - 1].Starts;
        Span<Bucket> buckets = _buckets;
        buckets[merged.._count].CopyTo(buckets[(merged - 1)..]);
        _count--;
    }

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private struct Bucket
    {
        public long LastMs;
        public long Starts;
    }

    [InlineArray(MaxBuckets)]
    private struct BucketList
    {
        private Bucket _first;
    }
}
