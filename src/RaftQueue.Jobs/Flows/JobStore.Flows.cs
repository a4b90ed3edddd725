namespace RaftQueue.Jobs;

public sealed partial class JobStore
{
    /// <summary>Performs one step of the search for a flow's jobs in this shard.</summary>
    public void Advance(FlowWalk walk)
    {
        ArgumentNullException.ThrowIfNull(walk);
        _pages.BeginStep();
        walk.Advance(_state);
    }
}
