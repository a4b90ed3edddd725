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
        PublishFullLimits();
        _state.FullLimitsOf = _fullLimitsOf = shard => storeOf(shard)._state.LimitUses.Full;
    }

    /// <summary>Does the part of <see cref="ShareFullLimits"/> that reads pages, unless that has been done.</summary>
    public void PublishFullLimits()
    {
        if (_state.LimitUses.Full is not null)
            return;
        _pages.BeginStep();
        _state.LimitUses.BeginPublishing();
    }
}
