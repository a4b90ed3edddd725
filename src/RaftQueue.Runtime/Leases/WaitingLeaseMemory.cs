using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>
/// The memory used by the lease requests that wait on a node, across all shards. Thread-safe. A request is charged after it was
/// admitted, so each apply loop can exceed the limit by one request.
/// </summary>
internal sealed class WaitingLeaseMemory
{
    private readonly Lock _gate = new();
    private readonly TokenShares _shares = new();
    private long _bytes;

    public long Bytes => Volatile.Read(ref _bytes);

    public void Add(long bytes) => Interlocked.Add(ref _bytes, bytes);

    /// <summary>Changes a token's part of <see cref="Bytes"/>, which excludes the memory for the queues.</summary>
    public void AddToShare(string? shareName, long bytes)
    {
        lock (_gate)
            _shares.Add(shareName, bytes);
    }

    public bool HasRoom(string? shareName, long bytes, long maxBytes)
    {
        long freeBytes = maxBytes - Bytes;
        lock (_gate)
            return bytes <= freeBytes && _shares.Allows(shareName, bytes, freeBytes);
    }
}
