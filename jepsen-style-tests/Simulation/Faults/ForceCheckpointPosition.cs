using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Makes a leader propose the log entry that triggers a checkpoint on all replicas, by pretending that its log has grown very
/// large.
/// </summary>
internal sealed class ForceCheckpointPosition(ShardId shard) : IReplicaInput
{
    private const long HugeLogBytes = 1L << 40;

    public void Run(ReplicaLoop loop, long nowMicroseconds) => loop.Shard(shard).LogBytesSinceCheckpoint = HugeLogBytes;
}
