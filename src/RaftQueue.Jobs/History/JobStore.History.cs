namespace RaftQueue.Jobs;

/// <summary>The early removal of succeeded jobs.</summary>
public sealed partial class JobStore
{
    /// <summary>The size of the succeeded jobs, counted as for a quota. Other threads may read it as an estimate.</summary>
    public long HistoryBytes => Root.HistoryBytes;

    /// <summary>The numbers of dead and cancelled jobs. Other threads may read them as an estimate.</summary>
    public (long Dead, long Cancelled) UnsuccessfulJobs => (Root.DeadJobs, Root.CancelledJobs);

    /// <summary>The size of the state. Other threads may read it as an estimate.</summary>
    public StateSize Size => _state.Size;

    internal ShardState Tables => _state;
}
