using System.Text.Json.Serialization;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>One job of an enqueue call: what the client requested and what the response reported.</summary>
public sealed class RequestedJob
{
    /// <summary>
    /// Gets the payload as formatted by <see cref="Model.ViewText.PayloadText"/>. It is unique within a run, except that it is
    /// empty for requests without a payload.
    /// </summary>
    public string Payload { get; init; } = "";

    public string? UniqueKey { get; init; }

    public string? DeduplicationKey { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public UniqueUntil Until { get; init; } = UniqueUntil.Finished;

    public long WindowMs { get; init; }

    public ConflictChoice OnConflict { get; init; }

    public long? DelayMs { get; init; }

    /// <summary>Gets the due time in Unix milliseconds of cluster time.</summary>
    public long? RunAtMs { get; init; }

    public long? ExpireAfterMs { get; init; }

    /// <summary>Gets the retry policy, or null if the queue's default or the built-in policy applies.</summary>
    public RetryPolicy? Retry { get; init; }

    public string? Group { get; init; }

    /// <summary>Gets the jobs that must succeed first.</summary>
    [JsonIgnore]
    public IReadOnlyList<Dependency> DependsOn { get; init; } = [];

    /// <summary>Gets whether the job also runs if its dependencies fail.</summary>
    [JsonIgnore]
    public bool RunsAfterFailure { get; init; }

    /// <summary>Gets whether the job is created directly in the dead state instead of being queued to run.</summary>
    public bool IsDead { get; init; }

    /// <summary>Gets whether the job waits for a completion instead of a worker.</summary>
    public bool IsExternal { get; init; }

    /// <summary>Gets whether the job has a key by which a later version waits for it.</summary>
    [JsonIgnore]
    public bool IsInLine => UniqueKey is not null && Until != UniqueUntil.Window && !IsExternal;

    /// <summary>
    /// Returns a copy of this job that has only the fields that the client sent, without those filled in from the response.
    /// </summary>
    public RequestedJob CopyRequest() =>
        new()
        {
            Payload = Payload,
            UniqueKey = UniqueKey,
            DeduplicationKey = DeduplicationKey,
            Until = Until,
            WindowMs = WindowMs,
            OnConflict = OnConflict,
            DelayMs = DelayMs,
            RunAtMs = RunAtMs,
            ExpireAfterMs = ExpireAfterMs,
            Retry = Retry,
            Group = Group,
            DependsOn = DependsOn,
            RunsAfterFailure = RunsAfterFailure,
            IsDead = IsDead,
            IsExternal = IsExternal,
        };

    /// <summary>
    /// Gets or sets the job id in the response: the new job or, for a duplicate, the existing job that holds the unique key.
    /// </summary>
    public JobId? Job { get; set; }

    public bool Created { get; set; }

    public bool? Replaced { get; set; }
}
