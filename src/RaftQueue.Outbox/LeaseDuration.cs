namespace RaftQueue.Outbox;

/// <summary>
/// The duration of a relay's lease, which grows after a renewal came too late. With a fixed duration, relays on a slow database
/// would take the lease from each other forever, each before the other has sent a row.
/// </summary>
internal sealed class LeaseDuration
{
    private const int MinSeconds = 10;
    private const int MaxSeconds = 160;
    private const long ResetAfterMs = 5 * 60_000;

    private long _resetAtMs;

    public int Seconds { get; private set; } = MinSeconds;

    /// <summary>Records the time from the start of one renewal to the end of the next, which the lease has to cover.</summary>
    public void Observe(TimeSpan needed, long nowMs)
    {
        if (nowMs >= _resetAtMs)
            Seconds = MinSeconds;
        if (needed.TotalSeconds < MinSeconds)
            return;
        Seconds = (int)Math.Clamp(2 * needed.TotalSeconds, Seconds, MaxSeconds);
        _resetAtMs = nowMs + ResetAfterMs;
    }
}
