namespace RaftQueue.Jobs;

/// <summary>How a recurring schedule handles fire times that were missed.</summary>
public enum MissedChoice : byte
{
    /// <summary>A single job is created for all missed times.</summary>
    One = 0,
    Skip = 1,
    All = 2,
}
