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
    private long _nextTurnMs;
    private long _lastDueMs;

    /// <summary>The time until all jobs are due again.</summary>
    public TimeSpan UntilLast => TimeSpan.FromMilliseconds(Math.Max(0, Volatile.Read(ref _lastDueMs) - Environment.TickCount64));

    public TimeSpan NextDelay()
    {
        lock (_lock)
        {
            long now = Environment.TickCount64;
            _nextTurnMs = Math.Max(_nextTurnMs + MinSpacingMs, now + MinDelayMs);
            // A broker rejects a whole batch. The random part separates the valid records of that batch from the invalid one.
            long dueMs = _nextTurnMs + Random.Shared.Next(MinDelayMs);
            _lastDueMs = Math.Max(_lastDueMs, dueMs);
            return TimeSpan.FromMilliseconds(dueMs - now);
        }
    }
}
