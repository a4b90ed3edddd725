using System.Diagnostics;

namespace RaftQueue.Bench;

/// <summary>The combined counters of all connections in a benchmark run. Thread-safe.</summary>
internal sealed class BenchTally(BenchOptions options)
{
    private readonly long _start = Stopwatch.GetTimestamp();
    private long _taken;
    private long _done;
    private long _slowest;

    // These counters are updated with Interlocked.
    public long Enqueued;
    public long Acked;

    /// <summary>The number of requests that were rejected and retried.</summary>
    public long Rejected;

    /// <summary>The number of requests with an unknown outcome. Their jobs count as not done.</summary>
    public long Unknown;

    /// <summary>Gets the time from the start until now, or until the run finished.</summary>
    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(_start, _done == 0 ? Stopwatch.GetTimestamp() : _done);

    /// <summary>Gets the reason why the run ended early, or null if it did not.</summary>
    public string? Failure { get; private set; }

    public bool IsOver => Failure is not null || Volatile.Read(ref _done) != 0;

    /// <summary>
    /// Gets whether the time limit has passed. After that, no batch is started and rejected requests are not retried.
    /// </summary>
    public bool IsTimeUp => options.Time is { } time && Elapsed >= time;

    /// <summary>
    /// Claims the next batch of jobs for a connection to send. Returns false if the job count or the time limit has been reached,
    /// or the run has ended.
    /// </summary>
    public bool TryTakeBatch()
    {
        if (IsOver || IsTimeUp)
            return false;
        return options.Jobs is not { } jobs || Interlocked.Add(ref _taken, options.Batch) <= jobs;
    }

    /// <summary>
    /// Records a request's duration. Concurrent calls may lose a value, which is acceptable because it is used only for the
    /// progress line.
    /// </summary>
    /// <param name="stopwatchTicks">The difference between two <see cref="Stopwatch.GetTimestamp"/> values.</param>
    public void RecordDuration(long stopwatchTicks)
    {
        if (stopwatchTicks > Volatile.Read(ref _slowest))
            Volatile.Write(ref _slowest, stopwatchTicks);
    }

    /// <summary>Returns the duration of the slowest request since the last call.</summary>
    public TimeSpan TakeSlowest() => Stopwatch.GetElapsedTime(0, Interlocked.Exchange(ref _slowest, 0));

    public void Fail(string reason) => Failure ??= reason;

    public void Finish() => _done = Stopwatch.GetTimestamp();
}
