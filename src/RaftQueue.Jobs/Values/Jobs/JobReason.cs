namespace RaftQueue.Jobs;

/// <summary>Why a job is dead or, for some values, blocked, cancelled or held back.</summary>
public enum JobReason : byte
{
    None = 0,

    /// <summary>The job was not leased within <c>expireAfterMs</c>.</summary>
    Expired = 1,

    /// <summary>The job has used all its attempts.</summary>
    Attempts = 2,

    /// <summary>A worker nacked the job with <c>dead: true</c>.</summary>
    Nacked = 3,

    /// <summary>A blocked job waits for its dependencies; a dead or cancelled job ended because one of them did.</summary>
    Dependency = 4,

    /// <summary>The stored form of <see cref="Dependency"/> while the job is blocked. It never appears in views.</summary>
    AwaitsDependencies = 5,

    /// <summary>The job is ready but held back by a named limit. This value appears only in views.</summary>
    Limit = 6,
}
