using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// Receives notifications from the write-ahead log about what has become durable. All methods are called on the WAL loop. Except
/// for <see cref="EndOfBatch"/>, they must only pass the notification on and return immediately.
/// </summary>
public interface IWalListener
{
    /// <summary>
    /// Reports that the shard's log is durable through <paramref name="index"/>, whose entry has <paramref name="term"/>. The
    /// notification is stale if that entry has since been superseded.
    /// </summary>
    void Persisted(ShardId shard, LogIndex index, Term term);

    /// <summary>
    /// Called after the last <see cref="Persisted"/> of a write. The log holds no lock, so the listener may do short work here
    /// and may append.
    /// </summary>
    void EndOfBatch() { }

    /// <summary>Reports that the shard's term and vote, or newer ones, are durable in both hard state files.</summary>
    void HardStatePersisted(ShardId shard, HardState state);

    /// <summary>
    /// Reports that the disk has become full, so that the log is running on its reserve of preallocated segments, or that space
    /// is available again. See <see cref="WriteAheadLog.IsFull"/>.
    /// </summary>
    void DiskFullChanged(bool full);
}
