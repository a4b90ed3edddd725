using System.Collections.Immutable;

namespace RaftQueue.Client;

/// <summary>
/// The members of a <see cref="Job"/> that most leased jobs do not have. Those jobs share <see cref="None"/>, which halves their
/// size.
/// </summary>
internal sealed record RareJobMembers
{
    public static RareJobMembers None { get; } = new();

    public string? Source { get; init; }
    public string? Reason { get; init; }
    public DateTimeOffset? FinishedAt { get; init; }
    public string? Group { get; init; }
    public string? UniqueKey { get; init; }
    public string? Limit { get; init; }
    public byte[]? PayloadBytes { get; init; }
    public string? ContentType { get; init; }
    public JsonText? Result { get; init; }
    public JsonText? Progress { get; init; }
    public JsonText? ResumeState { get; init; }
    public bool External { get; init; }
    public string? CompletedBy { get; init; }
    public DateTimeOffset? ExpiresAt { get; init; }
    public string? Error { get; init; }
    public string? Schedule { get; init; }
    public DateTimeOffset? ScheduledFor { get; init; }
    public JobReference? Origin { get; init; }
    public string? Parent { get; init; }
    public long Revision { get; init; }

    public JobReference? MovedTo { get; init; }
    public IReadOnlyList<string> Tags { get; init; } = [];
    public IReadOnlyDictionary<string, MessageAttribute> Attributes { get; init; } =
        ImmutableDictionary<string, MessageAttribute>.Empty;
    public IReadOnlyList<string> Limits { get; init; } = [];
    public IReadOnlyList<JobDependency> Dependencies { get; init; } = [];
    public IReadOnlyList<string> Dependents { get; init; } = [];
}
