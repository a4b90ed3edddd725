namespace RaftQueue.Jobs;

/// <summary>
/// Why an operation left a selected job unchanged, or why a job cannot be retried. The numbers are stored in pages, and the
/// names, in camel case, are part of the HTTP API.
/// </summary>
public enum SkipReason : byte
{
    /// <summary>The job was skipped before the cluster had a version that records reasons.</summary>
    Unknown = 0,

    /// <summary>The job has changed since it was selected.</summary>
    NoLongerMatches = 1,

    /// <summary>The job is leased, and its cancellation had already been requested.</summary>
    AlreadyCancelling = 2,

    /// <summary>The job has moved to another queue, or is on its way there.</summary>
    Moved = 3,

    /// <summary>The job is external, so an outside system decides its outcome and knows its id.</summary>
    External = 4,

    /// <summary>The job depends on an external job that was completed with an error.</summary>
    DependencyRejected = 5,

    /// <summary>A dependency was removed before it succeeded.</summary>
    DependencyLost = 6,

    /// <summary>A later version of the job has started or succeeded.</summary>
    Superseded = 7,

    /// <summary>Another job holds the job's unique key.</summary>
    UniqueConflict = 8,

    /// <summary>A bulk cancel that was accepted after the retry matches the job.</summary>
    CancelledLater = 9,

    /// <summary>The caller may not use the job's queue, or the queue to which it would move.</summary>
    Forbidden = 10,

    /// <summary>The move was stopped.</summary>
    Stopped = 11,

    /// <summary>The job is already in the target queue.</summary>
    SameQueue = 12,

    /// <summary>The job is not a dead letter, so there is no queue to move it back to.</summary>
    NoTarget = 13,

    /// <summary>The job has dependencies or dependents, which refer to ids that a copy would not have.</summary>
    HasDependencies = 14,

    /// <summary>The job has or awaits messages, which are sent to its id.</summary>
    HasMessages = 15,

    /// <summary>The job must run in order with other versions of it.</summary>
    HasVersions = 16,

    /// <summary>The target queue cannot be created.</summary>
    TooManyQueues = 17,

    /// <summary>The copy would exceed a quota.</summary>
    QuotaExceeded = 18,
}
