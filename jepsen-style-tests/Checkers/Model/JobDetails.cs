using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// All fields of a job as simple values, so that the real store's jobs can be compared with the reference model's. The storage
/// slot is omitted because the model cannot know it.
/// </summary>
public sealed record JobDetails
{
    public ulong Sequence { get; init; }
    public string Queue { get; init; } = "";

    /// <summary>
    /// The job's fields that the state machine stores but never interprets, such as its type, tags and headers, as text.
    /// </summary>
    public string Content { get; init; } = "{}";
    public JobState State { get; init; }
    public JobReason Reason { get; init; }
    public int Priority { get; init; }
    public long Attempt { get; init; }
    public long MaxAttempts { get; init; }
    public long Runs { get; init; }
    public long Version { get; init; }

    public long Failures { get; init; }
    public long CreatedAt { get; init; }
    public long RunAt { get; init; }
    public long? StartedAt { get; init; }
    public long? FinishedAt { get; init; }
    public string? UniqueKey { get; init; }
    public PayloadKind PayloadKind { get; init; }
    public string? Payload { get; init; }
    public string? ContentType { get; init; }
    public string? Result { get; init; }
    public string? Progress { get; init; }
    public string? Error { get; init; }
    public bool CancelRequested { get; init; }
    public string Attempts { get; init; } = "";
    public string? Lease { get; init; }
    public string? Schedule { get; init; }
    public long? ScheduledFor { get; init; }
    public string? Origin { get; init; }
    public string? MovedTo { get; init; }
    public string? Group { get; init; }
    public ulong Owner { get; init; }
    public JobId? Parent { get; init; }
    public long Revision { get; init; }
    public string? ResumeState { get; init; }
    public bool IsExternal { get; init; }
    public string? CompletedBy { get; init; }

    /// <summary>The time at which an external job stops waiting for its event.</summary>
    public long? ExpiresAt { get; init; }

    /// <summary>The sequence number of the earlier version for which the job waits.</summary>
    public ulong? Predecessor { get; init; }

    public bool HoldsGroup { get; init; }

    public int UnreadMessages { get; init; }

    public ModelMailbox.Position? AwaitedMessage { get; init; }

    public string Limits { get; init; } = "";

    /// <summary>
    /// The name of the first rate or concurrency limit that prevents the job from starting, or null if there is none.
    /// </summary>
    public string? HeldBackBy { get; init; }

    /// <summary>The job's dependencies, in the order given.</summary>
    public string Dependencies { get; init; } = "";

    /// <summary>The jobs that depend on this job. Only the first ones are listed if there are many.</summary>
    public string Dependents { get; init; } = "";
}
