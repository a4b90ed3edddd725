namespace RaftQueue.Client;

/// <summary>
/// A timeout that grows to twice the longest recent duration of the work that it covers, so that work which is always slow still
/// completes. It returns to its initial value a minute after the work was last slow. Thread-safe.
/// </summary>
internal sealed class GrowingTimeout(TimeSpan initial, TimeSpan max)
{
    private const long MemoryMs = 60_000;

    private readonly Lock _lock = new();
    private TimeSpan _grown;
    private long _expiresAt;

    public TimeSpan Initial => initial;

    public TimeSpan Current
    {
        get
        {
            lock (_lock)
                return Environment.TickCount64 < _expiresAt ? _grown : initial;
        }
    }

    /// <summary>Records how long the work ran until it succeeded or timed out.</summary>
    public void Record(TimeSpan duration)
    {
        lock (_lock)
        {
            TimeSpan current = Current;
            if (duration < current / 4)
                return;
            _grown = TimeSpan.FromTicks(Math.Clamp(2 * duration.Ticks, current.Ticks, max.Ticks));
            _expiresAt = Environment.TickCount64 + MemoryMs;
        }
    }
}
