using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>Provides this node's checkpoints to peers that fetch them. Called concurrently on thread pool threads.</summary>
public interface ITransferSource
{
    /// <summary>
    /// Opens the newest checkpoint of <paramref name="shard"/> if it is at or above <paramref name="atLeast"/>. Returns null if
    /// there is none or the limit of open readers has been reached. The network disposes the reader.
    /// </summary>
    ITransferReader? Open(ShardId shard, LogIndex atLeast);
}
