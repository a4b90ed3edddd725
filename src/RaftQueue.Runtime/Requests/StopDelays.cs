namespace RaftQueue.Runtime;

/// <summary>
/// Counts the operations that consist of several requests. A graceful stop waits for them, because it would otherwise find no
/// request in flight between two of their steps. Thread-safe.
/// </summary>
internal sealed class StopDelays
{
    private int _count;

    public bool Any => Volatile.Read(ref _count) > 0;

    /// <summary>Begins a delay, which the caller must dispose exactly once.</summary>
    public IDisposable Begin()
    {
        Interlocked.Increment(ref _count);
        return new Delay(this);
    }

    private sealed class Delay(StopDelays owner) : IDisposable
    {
        public void Dispose() => Interlocked.Decrement(ref owner._count);
    }
}
