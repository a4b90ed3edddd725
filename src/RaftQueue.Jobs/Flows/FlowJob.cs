namespace RaftQueue.Jobs;

/// <summary>A job that a <see cref="FlowWalk"/> has found.</summary>
/// <param name="Reason">Why the job died or was cancelled, or <see cref="JobReason.None"/> if it is not finished.</param>
/// <param name="Copy">The job that this job became when it was moved to another queue.</param>
public sealed record FlowJob(
    JobId Id,
    string Queue,
    string? Type,
    JobState State,
    JobReason Reason,
    JobId? Parent,
    IReadOnlyList<JobId> DependsOn,
    JobId? Copy,
    bool AwaitsMessage
);
