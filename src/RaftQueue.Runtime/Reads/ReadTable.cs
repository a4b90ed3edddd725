using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>A bounded set of all open reads of this node's clients, wherever they are waiting. Thread-safe.</summary>
internal sealed class ReadTable(int maxReads)
{
    private readonly Lock _gate = new();
    private readonly HashSet<PendingRead> _reads = [];
    private bool _isClosed;

    public int Count
    {
        get
        {
            lock (_gate)
                return _reads.Count;
        }
    }

    /// <summary>Returns false if too many reads are in flight or the node is stopping.</summary>
    public bool TryAdd(PendingRead read)
    {
        read.Table = this;
        lock (_gate)
            return !_isClosed && _reads.Count < maxReads && _reads.Add(read);
    }

    public void Close()
    {
        lock (_gate)
            _isClosed = true;
    }

    public void Remove(PendingRead read)
    {
        lock (_gate)
            _reads.Remove(read);
    }

    /// <summary>
    /// Completes a shard's reads as behind, because the apply loop, which would run or expire them, is stalled.
    /// </summary>
    /// <returns>Whether there were any.</returns>
    public bool GiveUp(ShardId shard)
    {
        PendingRead[] open;
        lock (_gate)
            open = [.. _reads.Where(read => read.Shard == shard)];
        foreach (PendingRead read in open)
            read.TryGiveUp(ReadOutcome.Behind(shard));
        return open.Length > 0;
    }

    /// <summary>Completes the remaining reads without a result after the node has stopped.</summary>
    public void Abandon()
    {
        PendingRead[] open;
        lock (_gate)
            open = [.. _reads];
        foreach (PendingRead read in open)
            read.Undecided();
    }
}
