using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The reads of one shard that wait for the local state to reach an index. A node may be far behind the index that the leader
/// confirmed, so a read that exceeds the request timeout completes as "behind" instead of waiting until its caller gives up. Used
/// on the apply loop.
/// </summary>
internal sealed class WaitingReads(ShardApply apply, NodeShared node)
{
    private const long SweepMicroseconds = 200_000;
    private const long SliceMicroseconds = 5_000;

    private readonly PriorityQueue<PendingRead, long> _byIndex = new();
    private readonly List<(PendingRead Read, long Index)> _waiting = [];
    private long _sweepAt;

    public void Add(PendingRead read, LogIndex index) => _byIndex.Enqueue(read, index.Value);

    /// <summary>
    /// Runs the reads whose index has been applied, for at most a few milliseconds so that entries are applied in between.
    /// Returns the time of the next check in monotonic microseconds.
    /// </summary>
    public long Serve(long nowMicroseconds)
    {
        while (_byIndex.TryPeek(out PendingRead? read, out long index) && index <= apply.Store.AppliedIndex.Value)
        {
            _byIndex.Dequeue();
            read.Execute(apply);
            if (node.Clock.MonotonicMicroseconds - nowMicroseconds >= SliceMicroseconds)
                break;
        }

        if (_byIndex.Count == 0)
            return ILoopBody.Never;
        if (nowMicroseconds >= _sweepAt)
        {
            _sweepAt = nowMicroseconds + SweepMicroseconds;
            GiveUpOverdue(nowMicroseconds - (apply.Replica.Health.RequestTimeoutMs * 1000L));
        }

        if (_byIndex.Count == 0)
            return ILoopBody.Never;
        return _byIndex.TryPeek(out _, out long first) && first <= apply.Store.AppliedIndex.Value ? nowMicroseconds : _sweepAt;
    }

    /// <summary>Completes all reads without a result because the node is stopping.</summary>
    public void Abandon()
    {
        while (_byIndex.TryDequeue(out PendingRead? read, out _))
            read.Undecided();
    }

    private void GiveUpOverdue(long arrivedBefore)
    {
        var behind = ReadOutcome.Behind(apply.Shard);
        _waiting.AddRange(_byIndex.UnorderedItems);
        if (_waiting.RemoveAll(waiting => waiting.Read.ArrivedMicroseconds < arrivedBefore && waiting.Read.TryGiveUp(behind)) > 0)
        {
            _byIndex.Clear();
            _byIndex.EnqueueRange(_waiting);
        }

        _waiting.Clear();
    }
}

/// <summary>Reads that share one read index request to the leader, and the time at which it was first sent.</summary>
internal sealed record ReadBatch(List<PendingRead> Reads, long SentMicroseconds)
{
    public long LastSentMicroseconds { get; set; } = SentMicroseconds;
}
