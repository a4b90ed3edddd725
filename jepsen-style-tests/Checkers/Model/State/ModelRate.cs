namespace RaftQueue.Checkers.Model;

/// <summary>
/// A queue's <c>rate { permits, perMs, burst }</c>. No span of <c>perMs</c> contains more than <c>permits</c> leases. At most
/// <c>burst</c> jobs (by default a tenth of <c>permits</c>) may start together, and the burst allowance refills 25% faster than
/// the rate.
/// </summary>
public sealed class ModelRate
{
    private readonly long _permits;
    private readonly long _perMs;
    private readonly long _burst;
    private readonly ModelStarts _starts;
    private Int128 _saved; // the remaining burst allowance; each job start subtracts perMs
    private long _savedAt;

    /// <summary>Creates a rate limit.</summary>
    /// <param name="map">The <c>rate</c> setting.</param>
    /// <param name="starts">All starts in the queue, including those before this rate was set.</param>
    /// <param name="now">The time at which the rate takes effect.</param>
    public ModelRate(ModelMap map, ModelStarts starts, long now)
    {
        ArgumentNullException.ThrowIfNull(map);
        _permits = (long)map["permits"]!;
        _perMs = (long)map["perMs"]!;
        _burst = map["burst"] as long? ?? Math.Max(1, _permits / 10);
        _starts = starts;
        _saved = (Int128)_burst * _perMs;
        _savedAt = now;
        Text = map.ToString();
    }

    public string Text { get; }

    public long PerMs => _perMs;

    public long Permits => _permits;

    private long Pace => _permits + (_permits / 4);

    public long Left(long now) => Math.Max(0, Math.Min((long)(Saved(now) / _perMs), _permits - _starts.Since(now - _perMs)));

    public void Take(long now)
    {
        _saved = Saved(now) - _perMs;
        _savedAt = now;
    }

    /// <summary>Returns the time at which the next job may start, or null if one may start now.</summary>
    public long? NextAt(long now)
    {
        if (Left(now) > 0)
            return null;
        Int128 missing = Int128.Max(0, _perMs - Saved(now));
        return Math.Max(now + (long)((missing + Pace - 1) / Pace), _starts.Newest(_permits) + _perMs + 1 ?? 0);
    }

    private Int128 Saved(long now) => Int128.Min((Int128)_burst * _perMs, _saved + ((Int128)(now - _savedAt) * Pace));
}
