namespace RaftQueue.Client;

/// <summary>
/// Counts the jobs that wait in the batches of a worker's handlers. If they hold all slots, no batch can grow, so waiting longer
/// would only reduce the throughput. A batch is identified by the action that closes it. Thread-safe.
/// </summary>
internal sealed class OpenBatches(int concurrency)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<Action, int> _sizes = [];
    private int _jobs;

    /// <summary>Records the size of a batch, which is 0 once it is closed.</summary>
    public void SetSize(Action close, int size)
    {
        lock (_lock)
        {
            _sizes.Remove(close, out int previous);
            _jobs += size - previous;
            if (size > 0)
                _sizes.Add(close, size);
        }
    }

    /// <summary>The caller must not hold a batcher's lock, because the fullest batch may belong to another batcher.</summary>
    public void CloseFullestIfAllSlotsWait()
    {
        Action? close;
        lock (_lock)
            close = _jobs >= concurrency ? _sizes.MaxBy(batch => batch.Value).Key : null;
        close?.Invoke();
    }
}
