namespace RaftQueue.Jobs;

/// <summary>The reads with which a request coordinates a change to a name that all shards share.</summary>
public sealed partial class JobStore
{
    /// <summary>Returns the status of the names in a bucket (see <see cref="NameClaim"/>).</summary>
    public NameStatus NameStatusOf(int bucket)
    {
        _pages.BeginStep();
        return _state.Claims.StatusOf(bucket);
    }
}
