using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>A job, as returned by the server.</summary>
public sealed record Job
{
    public required string Id { get; init; }

    public required string Queue { get; init; }

    public string? Type { get; init; }

    /// <summary>The producer that enqueued the job, if it identified itself.</summary>
    public string? Source
    {
        get => Rare.Source;
        init => Rare = (value ?? Source) is null ? Rare : Rare with { Source = value };
    }

    public JobState State { get; init; }

    /// <summary>
    /// Why the job died: <c>expired</c> (not leased in time), <c>attempts</c> (none left), <c>nacked</c> (a worker failed it
    /// permanently), <c>dependency</c> (a job that it depends on died or was cancelled) or <c>external</c> (it was completed with
    /// an error). The reason is also set if the job was moved to a dead-letter queue. A <see cref="JobState.Blocked"/> job has
    /// <c>dependency</c> while it waits for other jobs, and <c>external</c> while it waits to be completed. A ready job has
    /// <c>limit</c> while a named rate or concurrency limit holds it back.
    /// </summary>
    public string? Reason
    {
        get => Rare.Reason;
        init => Rare = (value ?? Reason) is null ? Rare : Rare with { Reason = value };
    }

    public int Priority { get; init; }

    /// <summary>The number of the current or last attempt, or 0 before the first lease.</summary>
    public int Attempt { get; init; }

    /// <summary>The number of <see cref="Failures"/> at which the job dies. <see cref="Attempt"/> can exceed it.</summary>
    public int MaxAttempts { get; init; }

    /// <summary>The number of attempts that have failed since the job last finished a step or moved a cursor.</summary>
    public int Failures { get; init; }

    /// <summary>The number of the attempt whose failure makes the job dead, unless it progresses. For display only.</summary>
    internal int AttemptLimit
    {
        get
        {
            bool hasOtherAttempt = Failures < MaxAttempts && State is JobState.Leased or JobState.Succeeded or JobState.Cancelled;
            return MaxAttempts + Math.Max(0, Attempt - Failures - (hasOtherAttempt ? 1 : 0));
        }
    }

    /// <summary>The number of times the job was rescheduled after a successful run.</summary>
    public long Runs { get; init; }

    /// <summary>A number that increases with every change to the job.</summary>
    public long Version { get; init; }

    public DateTimeOffset CreatedAt { get; init; }

    public DateTimeOffset? RunAt { get; init; }

    public DateTimeOffset? StartedAt { get; init; }

    public DateTimeOffset? FinishedAt
    {
        get => Rare.FinishedAt;
        init => Rare = (value ?? FinishedAt) is null ? Rare : Rare with { FinishedAt = value };
    }

    public string? Group
    {
        get => Rare.Group;
        init => Rare = (value ?? Group) is null ? Rare : Rare with { Group = value };
    }

    public string? UniqueKey
    {
        get => Rare.UniqueKey;
        init => Rare = (value ?? UniqueKey) is null ? Rare : Rare with { UniqueKey = value };
    }

    public IReadOnlyList<string> Tags
    {
        get => Rare.Tags;
        init => Rare = value is null && Tags.Count == 0 ? Rare : Rare with { Tags = value ?? [] };
    }

    // Source-generated deserialization sets omitted properties to null, overriding their initializers.
    public IReadOnlyDictionary<string, string> Headers
    {
        get;
        init => field = value ?? ImmutableDictionary<string, string>.Empty;
    } = ImmutableDictionary<string, string>.Empty;

    /// <summary>The message attributes of a job that was sent by an SQS client, by name.</summary>
    public IReadOnlyDictionary<string, MessageAttribute> Attributes
    {
        get => Rare.Attributes;
        init =>
            Rare =
                value is null && Attributes.Count == 0
                    ? Rare
                    : Rare with
                    {
                        Attributes = value ?? ImmutableDictionary<string, MessageAttribute>.Empty,
                    };
    }

    /// <summary>
    /// The names of the rate or concurrency limits that apply to the job. It starts only when all of them have capacity.
    /// </summary>
    public IReadOnlyList<string> Limits
    {
        get => Rare.Limits;
        init => Rare = value is null && Limits.Count == 0 ? Rare : Rare with { Limits = value ?? [] };
    }

    /// <summary>
    /// The name of the rate or concurrency limit in <see cref="Limits"/> that currently keeps the job from starting, or null if
    /// there is none. Such a job is in the ready state, and its <see cref="Reason"/> is <c>limit</c>.
    /// </summary>
    public string? Limit
    {
        get => Rare.Limit;
        init => Rare = (value ?? Limit) is null ? Rare : Rare with { Limit = value };
    }

    /// <summary>
    /// The JSON payload, exactly as it was enqueued. Null if the payload is JSON <c>null</c>, is binary, was not requested or
    /// is hidden (see <see cref="PayloadHidden"/>).
    /// </summary>
    public JsonText? Payload { get; init; }

    /// <summary>
    /// Whether the payload, result, resume state, headers, attributes and dependency results were omitted, because the client's
    /// token lacks <see cref="NewToken.Payloads"/>.
    /// </summary>
    public bool PayloadHidden { get; init; }

    /// <summary>The payload, if it was enqueued as bytes.</summary>
    [JsonPropertyName("payloadBase64")]
    public byte[]? PayloadBytes
    {
        get => Rare.PayloadBytes;
        init => Rare = (value ?? PayloadBytes) is null ? Rare : Rare with { PayloadBytes = value };
    }

    public string? ContentType
    {
        get => Rare.ContentType;
        init => Rare = (value ?? ContentType) is null ? Rare : Rare with { ContentType = value };
    }

    public JsonText? Result
    {
        get => Rare.Result;
        init => Rare = (value ?? Result) is null ? Rare : Rare with { Result = value };
    }

    public JsonText? Progress
    {
        get => Rare.Progress;
        init => Rare = (value ?? Progress) is null ? Rare : Rare with { Progress = value };
    }

    /// <summary>
    /// The state that an earlier run stored so that the job can resume, such as its finished steps. Null if there is none, or if
    /// it was not requested or is hidden (see <see cref="PayloadHidden"/>).
    /// </summary>
    public JsonText? ResumeState
    {
        get => Rare.ResumeState;
        init => Rare = (value ?? ResumeState) is null ? Rare : Rare with { ResumeState = value };
    }

    /// <summary>
    /// Whether the job is finished by <see cref="RaftQueueClient.CompleteAsync"/> instead of a worker. Omitted when jobs are
    /// listed without their content, but <see cref="Reason"/> still shows that such a job is waiting.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool External
    {
        get => Rare.External;
        init => Rare = value == External ? Rare : Rare with { External = value };
    }

    /// <summary>
    /// The name of the token that completed this external job, or null if the cluster requires no token. Omitted when jobs are
    /// listed without their content.
    /// </summary>
    public string? CompletedBy
    {
        get => Rare.CompletedBy;
        init => Rare = (value ?? CompletedBy) is null ? Rare : Rare with { CompletedBy = value };
    }

    /// <summary>
    /// The time at which a waiting external job times out, or null if it has no timeout. Omitted when jobs are listed without
    /// their content.
    /// </summary>
    public DateTimeOffset? ExpiresAt
    {
        get => Rare.ExpiresAt;
        init => Rare = (value ?? ExpiresAt) is null ? Rare : Rare with { ExpiresAt = value };
    }

    public string? Error
    {
        get => Rare.Error;
        init => Rare = (value ?? Error) is null ? Rare : Rare with { Error = value };
    }

    public bool CancelRequested { get; init; }

    /// <summary>
    /// The most recent attempts, at most ten. Of the successful runs of a rescheduled job, only the last is listed.
    /// </summary>
    public IReadOnlyList<Attempt> Attempts
    {
        get;
        init => field = value ?? [];
    } = [];

    public LeaseInfo? Lease { get; init; }

    /// <summary>
    /// The name of the recurring schedule that created the job. <see cref="ScheduledFor"/> is the scheduled time of that run.
    /// </summary>
    public string? Schedule
    {
        get => Rare.Schedule;
        init => Rare = (value ?? Schedule) is null ? Rare : Rare with { Schedule = value };
    }

    public DateTimeOffset? ScheduledFor
    {
        get => Rare.ScheduledFor;
        init => Rare = (value ?? ScheduledFor) is null ? Rare : Rare with { ScheduledFor = value };
    }

    /// <summary>
    /// The id of the job that enqueued this one as a follow-up (see <see cref="Ack.Then"/>) or as its event, or null.
    /// Omitted when jobs are listed without their content.
    /// </summary>
    public string? Parent
    {
        get => Rare.Parent;
        init => Rare = (value ?? Parent) is null ? Rare : Rare with { Parent = value };
    }

    /// <summary>How often the job has been given a different payload since it was first leased.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal long Revision
    {
        get => Rare.Revision;
        init => Rare = value == Revision ? Rare : Rare with { Revision = value };
    }

    /// <summary>The original job, if this job was created from a dead job in another queue.</summary>
    public JobReference? Origin
    {
        get => Rare.Origin;
        init => Rare = (value ?? Origin) is null ? Rare : Rare with { Origin = value };
    }

    /// <summary>The job that replaced this one, if this job was moved to a dead-letter queue.</summary>
    public JobReference? MovedTo
    {
        get => Rare.MovedTo;
        init => Rare = (value ?? MovedTo) is null ? Rare : Rare with { MovedTo = value };
    }

    /// <summary>
    /// The jobs in <see cref="NewJob.DependsOn"/> and then those of each <see cref="Release.DependsOn"/>, in the same order, with
    /// their results. Omitted when jobs are listed.
    /// </summary>
    public IReadOnlyList<JobDependency> Dependencies
    {
        get => Rare.Dependencies;
        init => Rare = value is null && Dependencies.Count == 0 ? Rare : Rare with { Dependencies = value ?? [] };
    }

    /// <summary>The ids of up to 100 jobs in the same shard that depend on this job. Omitted when jobs are listed.</summary>
    public IReadOnlyList<string> Dependents
    {
        get => Rare.Dependents;
        init => Rare = value is null && Dependents.Count == 0 ? Rare : Rare with { Dependents = value ?? [] };
    }

    /// <summary>Whether the job is in a final state: succeeded, dead or cancelled.</summary>
    [JsonIgnore]
    public bool IsFinished => State is JobState.Succeeded or JobState.Dead or JobState.Cancelled;

    /// <summary>
    /// Whether the job has failed permanently, as <see cref="Reason"/> and <see cref="Error"/> describe. This includes a job that
    /// has moved to a dead-letter queue, whose state is <see cref="JobState.Cancelled"/>.
    /// </summary>
    [JsonIgnore]
    public bool HasFailed =>
        this is { State: JobState.Dead } or { State: JobState.Cancelled, MovedTo: not null, Reason: not null };

    /// <summary>
    /// The storage of the members that most leased jobs do not have. The deserializer assigns every member, so their accessors
    /// copy this record only if the member has or gets a value.
    /// </summary>
    internal RareJobMembers Rare { get; init; } = RareJobMembers.None;
}
