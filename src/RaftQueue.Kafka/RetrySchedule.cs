namespace RaftQueue.Kafka;

/// <summary>
/// Chooses the delays of the jobs that Kafka has not taken. Released jobs are leased before all others, so their retries are
/// spread out, or many of them would keep the forwarder from its other jobs. Thread-safe.
/// </summary>
internal sealed class RetrySchedule
{
    private const int MinDelayMs = 5000;
    private const int MinSpacingMs = 2;

    private readonly Lock _lock = new();
    private long _lastDueMs;

    /// <summary>The time until all jobs are due again.</summary>
    public TimeSpan UntilLast => TimeSpan.FromMilliseconds(Math.Max(0, Volatile.Read(ref _lastDueMs) - Environment.TickCount64));

    public TimeSpan NextDelay()
    {
        lock (_lock)
        {
            long now = Environment.TickCount64;
            _lastDueMs = Math.Max(_lastDueMs + MinSpacingMs, now + MinDelayMs);
            return TimeSpan.FromMilliseconds(_lastDueMs - now);
        }
    }
}
