using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// Receives notifications about what has become durable. All calls are made on the WAL loop. Except at the end of a batch, they
/// must only hand the work off.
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

    /// <summary>Reports that this hard state of the shard, or a newer one, is durable in both copies.</summary>
    void HardStatePersisted(ShardId shard, HardState state);

    /// <summary>Reports whether only the reserved segments are left. See <see cref="WriteAheadLog.IsFull"/>.</summary>
    void DiskFullChanged(bool full);
}
