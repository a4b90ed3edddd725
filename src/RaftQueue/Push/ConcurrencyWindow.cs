namespace RaftQueue.Push;

/// <summary>
/// The number of requests that one queue may have in flight, with additive increase and multiplicative decrease (Chiu and Jain,
/// 1989). Times are monotonic milliseconds. Not thread-safe.
/// </summary>
/// <remarks>
/// Each queue has its own window, so that a few throttled jobs cannot stop the others. As in Cloud Tasks, the status alone
/// signals overload. A 404 does not, or a few missing records would delay healthy jobs by minutes. Unlike in TCP, every failure
/// halves the window, because it costs an attempt. A window finds the capacity only by exceeding it, and each process has its
/// own.
/// </remarks>
internal sealed class ConcurrencyWindow(int maxSize)
{
    private const int MinProbeIntervalMs = 250;
    private const int MaxProbeIntervalMs = 8000;

    /// <summary>A window grows by one request per round trip, or by more if it would otherwise need more round trips.</summary>
    private const double MaxRecoveryRounds = 10;

    private readonly int _maxSize = maxSize;
    private double _size = maxSize;
    private long _nextProbeAtMs;

    public int Size => (int)_size;

    /// <summary>The pause after the last failed request, or 0 if the queue is not down to single probes.</summary>
    public int ProbeIntervalMs { get; private set; }

    public int InFlight { get; set; }

    public bool IsReduced => Size < _maxSize || ProbeIntervalMs > 0;

    /// <summary>Returns how many more requests may start. At full size, only the worker's concurrency limits them.</summary>
    public int CapacityAt(long nowMs) =>
        !IsReduced ? int.MaxValue
        : nowMs < _nextProbeAtMs ? 0
        : Math.Max(0, Size - InFlight);

    public void Increase()
    {
        double perRound = Math.Clamp(_maxSize / MaxRecoveryRounds, 1, _size);
        _size = Math.Min(_size + (perRound / _size), _maxSize);
        (ProbeIntervalMs, _nextProbeAtMs) = (0, 0);
    }

    /// <summary>Call this while the failed request still counts as in flight.</summary>
    public void Decrease(long nowMs)
    {
        // Requests that fail together are not probes, so a short outage does not cause the longest pause.
        if (Size == 1 && InFlight == 1)
        {
            ProbeIntervalMs = Math.Clamp(2 * ProbeIntervalMs, MinProbeIntervalMs, MaxProbeIntervalMs);
            _nextProbeAtMs = nowMs + ProbeIntervalMs;
        }

        _size = Math.Max(1, _size / 2);
    }
}
