using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>Source-generated serialization for the listed request and response types and the types that they contain.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    MaxDepth = ClientJson.MaxDepth,
    Converters = [
        typeof(MillisecondsConverter),
        typeof(SnakeCaseEnumConverter<JobState>),
        typeof(SnakeCaseEnumConverter<LeaseStatus>),
        typeof(SnakeCaseEnumConverter<UniqueUntil>),
        typeof(SnakeCaseEnumConverter<UniqueConflict>),
        typeof(SnakeCaseEnumConverter<DependencyFailureBehavior>),
        typeof(SnakeCaseEnumConverter<MessageHandling>),
        typeof(SnakeCaseEnumConverter<Backoff>),
        typeof(SnakeCaseEnumConverter<QueueFullBehavior>),
        typeof(SnakeCaseEnumConverter<OnDead>),
        typeof(SnakeCaseEnumConverter<OperationState>),
        typeof(SnakeCaseEnumConverter<BulkAction>),
        typeof(SnakeCaseEnumConverter<DayMatch>),
        typeof(SnakeCaseEnumConverter<MissedRuns>),
        typeof(SnakeCaseEnumConverter<ScheduleOverlap>),
        typeof(SnakeCaseEnumConverter<LimitScope>),
        typeof(SnakeCaseEnumConverter<TokenRole>),
    ]
)]
[JsonSerializable(typeof(EnqueueBatchRequest))]
[JsonSerializable(typeof(EnqueueBatchReply))]
[JsonSerializable(typeof(LeaseRequest))]
[JsonSerializable(typeof(UnreadLeaseReply))]
[JsonSerializable(typeof(JobChange))]
[JsonSerializable(typeof(CompleteRequest))]
[JsonSerializable(typeof(MessageRequest))]
[JsonSerializable(typeof(SentMessage))]
[JsonSerializable(typeof(MessageList))]
[JsonSerializable(typeof(RetryRequest))]
[JsonSerializable(typeof(JobLog))]
[JsonSerializable(typeof(JobEvent))]
[JsonSerializable(typeof(BulkRequest))]
[JsonSerializable(typeof(CountPage))]
[JsonSerializable(typeof(Page))]
[JsonSerializable(typeof(OperationReply))]
[JsonSerializable(typeof(OperationInfo))]
[JsonSerializable(typeof(NewSchedule))]
[JsonSerializable(typeof(BackfillRequest))]
[JsonSerializable(typeof(Backfill))]
[JsonSerializable(typeof(LimitSettings))]
[JsonSerializable(typeof(QuotaSettings))]
[JsonSerializable(typeof(Flow))]
[JsonSerializable(typeof(ClusterInfo))]
[JsonSerializable(typeof(LeaderRequest))]
[JsonSerializable(typeof(MemberRequest))]
[JsonSerializable(typeof(UpgradeReply))]
[JsonSerializable(typeof(NewToken))]
[JsonSerializable(typeof(CreatedToken))]
[JsonSerializable(typeof(SessionInfo))]
[JsonSerializable(typeof(Problem))]
internal sealed partial class ClientJson : JsonSerializerContext
{
    /// <summary>
    /// The maximum JSON nesting depth, which is high enough to read any payload that the cluster accepts. The cluster enforces
    /// the actual limit.
    /// </summary>
    internal const int MaxDepth = 1000;

    private static ClientJson? _relaxed;

    /// <summary>A context that only escapes the characters that JSON requires, instead of all non-ASCII characters.</summary>
    public static ClientJson Relaxed =>
        _relaxed ??= new ClientJson(
            new JsonSerializerOptions(Default.Options!) { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }
        );
}

internal sealed record MessageRequest(string Name, JsonText? Payload, string? Key, string? UniqueKey);

internal sealed record MessageList(IReadOnlyList<ListedMessage> Messages);

internal sealed record ListedMessage(string Name, int Index, JsonText Payload, DateTimeOffset SentAt, bool PayloadHidden = false);

internal sealed record EnqueueBatchRequest(IReadOnlyList<NewJob> Jobs);

internal sealed record EnqueueBatchReply(IReadOnlyList<EnqueuedJob> Jobs);

/// <summary>The response to a lease request.</summary>
/// <param name="Results">One result for each item of <see cref="LeaseRequest.Finish"/>.</param>
internal sealed record LeaseReply(IReadOnlyList<JobInfo> Jobs, IReadOnlyList<LeaseResult>? Results = null);

/// <summary>A lease response whose jobs have not been deserialized yet.</summary>
internal sealed record UnreadLeaseReply(IReadOnlyList<JsonElement> Jobs, IReadOnlyList<LeaseResult>? Results = null);

/// <summary>A batch of acks, nacks, extensions, releases and reschedules that a worker sends for its leased jobs.</summary>
internal sealed record LeaseItems
{
    public IEnumerable<Ack>? Acks { get; init; }

    public IEnumerable<Nack>? Nacks { get; init; }

    public IEnumerable<Extend>? Extends { get; init; }

    public IEnumerable<Release>? Releases { get; init; }

    public IEnumerable<Reschedule>? Reschedules { get; init; }

    /// <summary>
    /// Returns the items of one operation without log lines and without a release's reason, or null if they have none.
    /// </summary>
    public LeaseItems? WithoutDiagnostics() =>
        Acks?.Any(ack => ack.Logs is not null) == true ? this with { Acks = Acks.Select(ack => ack with { Logs = null }) }
        : Nacks?.Any(nack => nack.Logs is not null) == true
            ? this with
            {
                Nacks = Nacks.Select(nack => nack with { Logs = null }),
            }
        : Extends?.Any(extend => extend.Logs is not null) == true
            ? this with
            {
                Extends = Extends.Select(extend => extend with { Logs = null }),
            }
        : Reschedules?.Any(again => again.Logs is not null) == true
            ? this with
            {
                Reschedules = Reschedules.Select(again => again with { Logs = null }),
            }
        : Releases?.Any(release => release.Reason is not null) == true
            ? this with
            {
                Releases = Releases.Select(release => release with { Reason = null }),
            }
        : null;

    /// <summary>Returns the lease tokens of all items, in the order of their results.</summary>
    public IEnumerable<string> Tokens() =>
        (Acks ?? [])
            .Select(ack => ack.Token)
            .Concat((Nacks ?? []).Select(nack => nack.Token))
            .Concat((Extends ?? []).Select(extend => extend.Token))
            .Concat((Releases ?? []).Select(release => release.Token))
            .Concat((Reschedules ?? []).Select(reschedule => reschedule.Token));
}

/// <summary>One page of a list. <c>Next</c> is the cursor of the next page, or null on the last page.</summary>
internal sealed record Page(
    IReadOnlyList<JobInfo>? Jobs = null,
    IReadOnlyList<QueueInfo>? Queues = null,
    IReadOnlyList<ScheduleInfo>? Schedules = null,
    IReadOnlyList<LimitInfo>? Limits = null,
    IReadOnlyList<QuotaInfo>? Quotas = null,
    IReadOnlyList<JobDependency>? Dependencies = null,
    IReadOnlyList<TokenInfo>? Tokens = null,
    IReadOnlyList<AuditEntry>? Entries = null,
    string? Next = null
);

internal sealed record BulkRequest(JobFilter Filter, BulkAction Action, bool All, string? To, DateTimeOffset? CountedAt);

internal sealed record BackfillRequest(DateTimeOffset From, DateTimeOffset To, bool DryRun);

internal sealed record CountPage(long Count, DateTimeOffset CountedAt, string? Next, int? SearchedPercent);

internal sealed record RetryRequest(bool Force, JsonText? ResumeState = null, MessageHandling? Messages = null);

internal sealed record CompleteRequest(JsonText? Result, string? Error);

internal sealed record OperationReply(string Operation);

internal sealed record LeaderRequest(int To, int? Shard);

internal sealed record MemberRequest(int Id, string Peer, string Http);

internal sealed record UpgradeReply(int ClusterVersion);
