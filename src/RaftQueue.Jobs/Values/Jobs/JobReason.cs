namespace RaftQueue.Jobs;

/// <summary>Why a job is dead.</summary>
public enum JobReason : byte
{
    None = 0,

    /// <summary>Not leased within <c>expireAfterMs</c>.</summary>
    Expired = 1,

    /// <summary>Its attempts are used up.</summary>
    Attempts = 2,

    /// <summary>A worker said so (<c>dead: true</c>).</summary>
    Nacked = 3,

    /// <summary>A blocked job waits for its dependencies; a dead or cancelled job ended because one of them did.</summary>
    Dependency = 4,

    /// <summary>What the state has for <see cref="Dependency"/> while the job is blocked. Views do not show it.</summary>
    AwaitsOthers = 5,

    /// <summary>Ready, a named limit holds it back. Only views have it.</summary>
    Limit = 6,
}
