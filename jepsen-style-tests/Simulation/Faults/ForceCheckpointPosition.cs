using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>Makes a leader propose a checkpoint position as soon as possible, by pretending that its log has grown.</summary>
internal sealed class ForceCheckpointPosition(ShardId shard) : IReplicaInput
{
    private const long HugeLogBytes = 1L << 40;

    public void Run(ReplicaLoop loop, long nowMicroseconds) => loop.Shard(shard).LogBytesSinceCheckpoint = HugeLogBytes;
}
