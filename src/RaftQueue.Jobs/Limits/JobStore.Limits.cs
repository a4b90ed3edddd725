using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

public sealed partial class JobStore
{
    private Func<ShardId, ShardState>? _otherShard;

    public PermitQueries Permits => field ??= new PermitQueries(_state, _states, _limits);

    /// <summary>
    /// Lets reads look at the node's other shards, to show that a limit which another shard manages is holding jobs back. All
    /// stores must be used by the same thread.
    /// </summary>
    public void ReadOtherShards(Func<ShardId, JobStore> storeOf) =>
        _state.OtherShard = _otherShard = shard => storeOf(shard)._state;
}
