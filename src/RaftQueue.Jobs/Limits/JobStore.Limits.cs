using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

public sealed partial class JobStore
{
    private Func<ShardId, FullLimits?>? _fullLimitsOf;

    public PermitQueries Permits => field ??= new PermitQueries(_state, _states, _limits);

    /// <summary>
    /// Lets reads show that a limit which another shard manages is holding jobs back, and publishes the same for the other
    /// shards, which may run on other threads.
    /// </summary>
    public void ShareFullLimits(Func<ShardId, JobStore> storeOf)
    {
        _pages.BeginStep();
        _state.LimitUses.BeginPublishing();
        _state.FullLimitsOf = _fullLimitsOf = shard => storeOf(shard)._state.LimitUses.Full;
        _state.LimitUses.Full!.Publish();
    }
}
