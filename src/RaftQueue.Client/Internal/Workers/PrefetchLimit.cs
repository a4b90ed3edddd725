namespace RaftQueue.Client;

/// <summary>
/// Estimates how many jobs a worker can start within <see cref="Horizon"/>. See docs/internals/architecture.md#prefetching. Not
/// thread-safe.
/// </summary>
internal sealed class PrefetchLimit(int concurrency, int maxPrefetch)
{
    private static readonly TimeSpan Horizon = TimeSpan.FromMilliseconds(50);

    private double? _averageMs;

    // The number of waiting jobs that really started per horizon. It is lower than the handlers' durations suggest if they
    // compete for the processor.
    private double _window = 8;

    public int Jobs =>
        _averageMs <= Horizon.TotalMilliseconds
            ? (int)Math.Min(Math.Min(maxPrefetch, _window), concurrency * Horizon.TotalMilliseconds / _averageMs.Value)
            : 0;

    public void OnHandled(TimeSpan duration) =>
        _averageMs = _averageMs is { } average
            ? average + ((duration.TotalMilliseconds - average) / 8)
            : duration.TotalMilliseconds;

    /// <summary>Records how many waiting jobs of a response started before none was left.</summary>
    public void OnDrained(int started, TimeSpan elapsed) =>
        _window = started == 0 ? 1 : Math.Max(1, started * (Horizon / elapsed));
}
