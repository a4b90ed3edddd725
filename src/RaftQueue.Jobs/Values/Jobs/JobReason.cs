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

    /// <summary>
    /// For a blocked job, the job is waiting for its dependencies. For a dead or cancelled job, the job ended because one of its
    /// dependencies failed.
    /// </summary>
    Dependency = 4,

    /// <summary>
    /// The value that is stored while a job is blocked on its dependencies. Reads report it as <see cref="Dependency"/>, so
    /// clients never see it.
    /// </summary>
    AwaitsDependencies = 5,

    /// <summary>
    /// The job is ready but cannot be leased, because a named rate or concurrency limit is exhausted. This value is computed when
    /// the job is read, and is never stored.
    /// </summary>
    Limit = 6,

    /// <summary>For a blocked job, the job is waiting for its event. For a dead job, the event reported an error.</summary>
    External = 7,

    /// <summary>
    /// The job is a replacement, and is blocked until the earlier jobs with its unique key have finished. This value is computed
    /// when the job is read.
    /// </summary>
    Predecessor = 8,
}
