using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>A job, as returned by the server.</summary>
public sealed record JobInfo
{
    private readonly RareMembers _rare = RareMembers.None;

    public required string Id { get; init; }

    public required string Queue { get; init; }

    public string? Type { get; init; }

    /// <summary>The producer that enqueued the job, if it identified itself.</summary>
    public string? Source { get; init; }

    public JobState State { get; init; }

    /// <summary>
    /// Why the job died: <c>expired</c> (not leased in time), <c>attempts</c> (none left), <c>nacked</c> (a worker failed it
    /// permanently), <c>dependency</c> (a job that it depends on died or was cancelled) or <c>external</c> (it was completed with
    /// an error). The reason is also set if the job was moved to a dead-letter queue. A <see cref="JobState.Blocked"/> job has
    /// <c>dependency</c> while it waits for other jobs, <c>predecessor</c> while it waits for its <see cref="Predecessor"/>, and
    /// <c>external</c> while it waits to be completed. A ready job has <c>limit</c> while a named rate or concurrency limit holds
    /// it back.
    /// </summary>
    public string? Reason { get; init; }

    /// <summary>
    /// The id of the earlier job with the same unique key that must finish before this one starts, or null. See
    /// <see cref="UniqueConflict.Replace"/>.
    /// </summary>
    public string? Predecessor
    {
        get => _rare.Predecessor;
        init => _rare = value == Predecessor ? _rare : _rare with { Predecessor = value };
    }

    /// <summary>Whether the job is dead and its ordered group waits for it. See <see cref="OnDead.Hold"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HoldsGroup
    {
        get => _rare.HoldsGroup;
        init => _rare = value == HoldsGroup ? _rare : _rare with { HoldsGroup = value };
    }

    /// <summary>
    /// The number of messages that the job had not received when it succeeded. A job with any is retained like a dead job.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int UnreadMessages
    {
        get => _rare.UnreadMessages;
        init => _rare = value == UnreadMessages ? _rare : _rare with { UnreadMessages = value };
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

    /// <summary>The number of times the job was rescheduled or retried after a successful run.</summary>
    public long Runs { get; init; }

    /// <summary>A number that increases with every change to the job.</summary>
    public long Version { get; init; }

    public DateTimeOffset CreatedAt { get; init; }

    public DateTimeOffset? RunAt { get; init; }

    public DateTimeOffset? StartedAt { get; init; }

    public DateTimeOffset? FinishedAt { get; init; }

    public string? Group { get; init; }

    public string? UniqueKey { get; init; }

    public IReadOnlyList<string> Tags
    {
        get;
        init => field = value ?? [];
    } = [];

    // Source-generated deserialization sets omitted properties to null, overriding their initializers.
    public IReadOnlyDictionary<string, string> Headers
    {
        get;
        init => field = value ?? ImmutableDictionary<string, string>.Empty;
    } = ImmutableDictionary<string, string>.Empty;

    /// <summary>The message attributes of a job that was sent by an SQS client, by name.</summary>
    public IReadOnlyDictionary<string, MessageAttribute> Attributes
    {
        get;
        init => field = value ?? ImmutableDictionary<string, MessageAttribute>.Empty;
    } = ImmutableDictionary<string, MessageAttribute>.Empty;

    /// <summary>
    /// The names of the rate or concurrency limits that apply to the job. It starts only when all of them have capacity.
    /// </summary>
    public IReadOnlyList<string> Limits
    {
        get;
        init => field = value ?? [];
    } = [];

    /// <summary>
    /// The name of the rate or concurrency limit in <see cref="Limits"/> that currently keeps the job from starting, or null if
    /// there is none. Such a job is in the ready state, and its <see cref="Reason"/> is <c>limit</c>.
    /// </summary>
    public string? Limit { get; init; }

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
    public byte[]? PayloadBytes { get; init; }

    public string? ContentType { get; init; }

    public JsonText? Result { get; init; }

    public JsonText? Progress { get; init; }

    /// <summary>
    /// The state that an earlier run stored so that the job can resume, such as its finished steps. Null if there is none, or if
    /// it was not requested or is hidden (see <see cref="PayloadHidden"/>).
    /// </summary>
    public JsonText? ResumeState { get; init; }

    /// <summary>
    /// Whether the job is finished by <c>IRaftQueueClient.CompleteAsync</c> instead of a worker. Omitted when jobs are
    /// listed without their content, but <see cref="Reason"/> still shows that such a job is waiting.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool External { get; init; }

    /// <summary>
    /// The name of the token that completed this external job, or null if the cluster requires no token. Omitted when jobs are
    /// listed without their content.
    /// </summary>
    public string? CompletedBy
    {
        get => _rare.CompletedBy;
        init => _rare = value == CompletedBy ? _rare : _rare with { CompletedBy = value };
    }

    /// <summary>The message for which the job waits until <see cref="RunAt"/>, if any.</summary>
    public AwaitedMessage? AwaitMessage { get; init; }

    /// <summary>
    /// The time at which a waiting external job times out, or null if it has no timeout. Omitted when jobs are listed without
    /// their content.
    /// </summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    public string? Error { get; init; }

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
    /// The name of the recurring schedule that created the job or its <see cref="Origin"/>. <see cref="ScheduledFor"/> is the
    /// scheduled time of that run.
    /// </summary>
    public string? Schedule { get; init; }

    public DateTimeOffset? ScheduledFor { get; init; }

    /// <summary>
    /// The id of the job that enqueued this one as a follow-up (see <see cref="Ack.Then"/>) or as its event, or null.
    /// Omitted when jobs are listed without their content.
    /// </summary>
    public string? Parent { get; init; }

    /// <summary>How often the job has been given a different payload since it was first leased.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal long Revision { get; init; }

    /// <summary>The original job, if this job was created from a dead job in another queue.</summary>
    public JobReference? Origin { get; init; }

    /// <summary>The job that replaced this one, if this job was moved to a dead-letter queue.</summary>
    public JobReference? MovedTo { get; init; }

    /// <summary>
    /// The jobs in <see cref="NewJob.DependsOn"/> and then those of each <see cref="Release.DependsOn"/>, in the same order, with
    /// their results. Omitted when jobs are listed.
    /// </summary>
    public IReadOnlyList<JobDependency> Dependencies
    {
        get;
        init => field = value ?? [];
    } = [];

    /// <summary>The ids of up to 100 jobs in the same shard that depend on this job. Omitted when jobs are listed.</summary>
    public IReadOnlyList<string> Dependents
    {
        get;
        init => field = value ?? [];
    } = [];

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

    /// <summary>Members that a leased job does not have. Such jobs share one instance, so a worker allocates less.</summary>
    private sealed record RareMembers(string? Predecessor, bool HoldsGroup, int UnreadMessages, string? CompletedBy)
    {
        public static RareMembers None { get; } = new(null, false, 0, null);
    }
}
