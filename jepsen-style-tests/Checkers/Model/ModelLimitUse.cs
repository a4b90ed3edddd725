using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// How much of one named limit is taken. Its rate counts as a queue's does, but from the first job that started while there was one; a changed rate does not
/// forget what the earlier one is owed.
/// </summary>
public sealed class ModelLimitUse
{
    private ModelStarts _starts = new();
    private long _lastStart = -1;
    private Int128 _owed; // in parts of a start, of which perMs make one
    private long _owedAt;

    /// <summary>Leased jobs that name the limit.</summary>
    public long Running { get; private set; }

    public bool HasSlot(Limit limit, int reserved)
    {
        ArgumentNullException.ThrowIfNull(limit);
        return !(Running + reserved >= limit.Concurrency);
    }

    public bool HasStart(Limit limit, long now, int reserved)
    {
        ArgumentNullException.ThrowIfNull(limit);
        if (limit.Rate is not { } rate) return true;
        return _starts.Since(now - rate.PerMs) + reserved < rate.Permits
            && ((Int128)(rate.Burst - reserved) * rate.PerMs) - Owed(rate, now) >= rate.PerMs;
    }

    /// <summary>A job is leased, anew or because its lease did not end after all.</summary>
    public void Take(Limit? limit, long now, bool starts)
    {
        if (starts && limit?.Rate is { } rate)
        {
            // "Forgotten when nobody uses it for perMs."
            if (Running == 0 && now - rate.PerMs > _lastStart) (_starts, _owed) = (new ModelStarts(), 0);
            _owed = Owed(rate, now) + rate.PerMs;
            _owedAt = _lastStart = now;
            _starts.Add(now, rate.PerMs);
        }

        Running++;
    }

    public void GiveBack() => Running--;

    private Int128 Owed(RateLimit rate, long now) =>
        Int128.Max(0, Int128.Min(_owed, (Int128)rate.Burst * rate.PerMs) - ((Int128)(now - _owedAt) * (rate.Permits + (rate.Permits / 4))));
}
