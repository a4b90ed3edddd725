namespace RaftQueue.Jobs;

/// <summary>
/// The action that a bulk change applies to the jobs that match its filter. The numbers are stored in logs and pages.
/// </summary>
public enum BulkAction : byte
{
    /// <summary>Applies to unfinished jobs.</summary>
    Cancel = 1,

    /// <summary>Applies to dead and cancelled jobs.</summary>
    Retry = 2,

    /// <summary>Applies to finished jobs.</summary>
    Delete = 3,

    /// <summary>Applies to waiting and dead jobs.</summary>
    Move = 4,
}
