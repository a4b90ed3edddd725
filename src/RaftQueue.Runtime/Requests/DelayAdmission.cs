using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>
/// Rejects new work for one shard while it would only wait in a queue, so that admitted requests finish before their clients give
/// up. Thread-safe.
/// </summary>
/// <remarks>
/// As in CoDel (Nichols and Jacobson, "Controlling Queue Delay", 2012), the queue is too long if even the fastest request of an
/// interval exceeded the target delay, which a short burst or a failover does not cause. The requests in flight are then limited
/// to the number that complete within the target (Little's law), until an interval passes without a rejection.
/// </remarks>
internal sealed class DelayAdmission
{
    /// <summary>This many requests may always be in flight, so that some work is admitted however slow the node is.</summary>
    public const int MinLimit = 4;

    private const long MinTargetMs = 500;
    private const long CommitsPerTarget = 4;
    private const int Unlimited = int.MaxValue;

    private readonly Lock _gate = new();
    private readonly TokenShares _shares = new();
    private long _limit = Unlimited;
    private int _inFlight;
    private long _intervalStartMs;
    private int _completed;
    private long _minDelayMs = long.MaxValue;
    private bool _hasRejected;
    private bool _wasSlow;

    /// <summary>Returns whether a request is admitted. If so, <see cref="Release"/> must be called when it ends.</summary>
    public bool TryAdmit(string? shareName)
    {
        lock (_gate)
        {
            if (_inFlight >= _limit || !_shares.Allows(shareName, 1, _limit - _inFlight))
            {
                _hasRejected = true;
                return false;
            }

            _inFlight++;
            _shares.Add(shareName, 1);
            return true;
        }
    }

    public void Release(string? shareName)
    {
        lock (_gate)
        {
            _inFlight--;
            _shares.Add(shareName, -1);
        }
    }

    /// <summary>Records that an admitted request was applied or timed out this long after it arrived.</summary>
    public void RecordDelay(long delayMs)
    {
        lock (_gate)
        {
            _completed++;
            _minDelayMs = Math.Min(_minDelayMs, delayMs);
        }
    }

    /// <summary>Adjusts the limit at the end of an interval. Called every few dozen milliseconds.</summary>
    public void Sweep(long nowMs, long commitMs)
    {
        long targetMs = Math.Max(MinTargetMs, CommitsPerTarget * commitMs);
        long elapsedMs = nowMs - _intervalStartMs;
        if (elapsedMs < targetMs / 2)
            return;
        lock (_gate)
        {
            // Requests that each take longer than an interval extend it.
            if (_completed == 0 && _inFlight > 0)
                return;
            // The requests that waited for a failover may be the only ones of an interval, so two intervals must be slow.
            bool isSlow = _completed > 0 && _minDelayMs > targetMs;
            _limit = (isSlow && _wasSlow) || _hasRejected ? Math.Max(MinLimit, _completed * targetMs / elapsedMs) : Unlimited;
            (_intervalStartMs, _completed, _minDelayMs, _hasRejected, _wasSlow) = (nowMs, 0, long.MaxValue, false, isSlow);
        }
    }
}
