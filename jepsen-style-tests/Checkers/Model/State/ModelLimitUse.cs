using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// The usage of one named limit. Its rate works like a queue's rate, but counts only jobs that started while a rate was set.
/// Changing the rate does not refill the burst allowance.
/// </summary>
public sealed class ModelLimitUse
{
    private ModelStarts _starts = new();
    private long _lastStart = -1;
    private Int128 _owed; // the used part of the burst allowance; each job start adds perMs
    private long _owedAt;

    /// <summary>The number of leased jobs that use the limit.</summary>
    public long Running { get; private set; }

    public bool HasSlot(Limit limit, int reserved)
    {
        ArgumentNullException.ThrowIfNull(limit);
        return !(Running + reserved >= limit.Concurrency);
    }

    public bool HasStart(Limit limit, long now, int reserved)
    {
        ArgumentNullException.ThrowIfNull(limit);
        if (limit.Rate is not { } rate)
            return true;
        return _starts.Since(now - rate.PerMs) + reserved < rate.Permits
            && ((Int128)(rate.Burst - reserved) * rate.PerMs) - Owed(rate, now) >= rate.PerMs;
    }

    /// <summary>
    /// Takes a permit for a new lease. If <paramref name="starts"/> is false, the job is already running (for example, its
    /// expired lease was restored), so it counts only against the concurrency and not the rate.
    /// </summary>
    public void Take(Limit? limit, long now, bool starts)
    {
        if (starts && limit?.Rate is { } rate)
        {
            // Forget earlier job starts if no job is running and none has started within the rate limit's interval (`PerMs`).
            if (Running == 0 && now - rate.PerMs > _lastStart)
                (_starts, _owed) = (new ModelStarts(), 0);
            _owed = Owed(rate, now) + rate.PerMs;
            _owedAt = _lastStart = now;
            _starts.Add(now, rate.PerMs);
        }

        Running++;
    }

    public void Release() => Running--;

    private Int128 Owed(RateLimit rate, long now) =>
        Int128.Max(
            0,
            Int128.Min(_owed, (Int128)rate.Burst * rate.PerMs) - ((Int128)(now - _owedAt) * (rate.Permits + (rate.Permits / 4)))
        );
}
