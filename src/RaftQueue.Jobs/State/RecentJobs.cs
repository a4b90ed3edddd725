using System.Runtime.InteropServices;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Counts the jobs that were enqueued and finished in each interval of the last hour, by entry timestamp. The counts are for
/// display only: they are not part of the replicated state and start with the first entry that this process applies.
/// </summary>
internal sealed class RecentJobs
{
    private const int Capacity = 3_600_000 / JobCounts.StepMs;

    private readonly (long Step, JobCounts Counts)[] _ring = new (long, JobCounts)[Capacity];
    private long _first;
    private long _step;

    /// <summary>The job counts for the current interval of the throughput history.</summary>
    public ref JobCounts Now => ref _ring[_step % Capacity].Counts;

    /// <summary>
    /// Makes the counting interval that contains <c>nowMs</c>, a log entry's timestamp, the current one. Timestamps never
    /// decrease.
    /// </summary>
    public void Advance(long nowMs)
    {
        long step = nowMs / JobCounts.StepMs;
        if (step == _step)
            return;
        if (_first == 0)
            _first = step;
        _step = step;
        _ring[step % Capacity] = (step, default);
    }

    /// <summary>
    /// Writes one <see cref="JobCounts"/> for each time interval up to and including <paramref name="last"/>, oldest first. It
    /// covers at most an hour, and omits intervals from before this process started counting.
    /// </summary>
    public void Write(long last, PooledBuffer into)
    {
        if (_first == 0)
            return;
        for (long step = Math.Max(_first, last - Capacity + 1); step <= last; step++)
        {
            (long known, JobCounts counts) = _ring[step % Capacity];
            if (known != step)
                counts = default; // no entries in this interval
            into.Write(MemoryMarshal.AsBytes(new ReadOnlySpan<JobCounts>(in counts)));
        }
    }
}
