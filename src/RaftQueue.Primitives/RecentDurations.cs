namespace RaftQueue.Primitives;

/// <summary>
/// How long the last two repetitions of some work took, so that a timeout can grow with the work that it covers. Two samples
/// distinguish lasting slowness from a single stall, which is soon forgotten. One thread adds samples, and any thread may read.
/// </summary>
public sealed class RecentDurations
{
    private long _lastMs;
    private long _previousMs;

    /// <summary>The longer sample, which rises as soon as the work slows down. Zero before the first sample.</summary>
    public long MaxMs => Math.Max(Volatile.Read(ref _lastMs), Volatile.Read(ref _previousMs));

    /// <summary>The shorter sample, which ignores a single stall. Zero before the second sample.</summary>
    public long MinMs => Math.Min(Volatile.Read(ref _lastMs), Volatile.Read(ref _previousMs));

    public void Add(long durationMs)
    {
        Volatile.Write(ref _previousMs, _lastMs);
        Volatile.Write(ref _lastMs, durationMs);
    }
}
