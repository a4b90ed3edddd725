using System.Text.Json;
using System.Text.Json.Serialization;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>A client call and its response: one line of the history.</summary>
public sealed class Operation
{
    [JsonPropertyName("op")]
    public required int Id { get; init; }

    public int Client { get; init; }

    /// <summary>The node that received the call.</summary>
    public int Node { get; set; }

    [JsonPropertyName("f")]
    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public required OperationKind Kind { get; init; }

    /// <summary>
    /// The number of times that the node's process had been started when it received the call, or 0 if the harness does not count
    /// starts.
    /// </summary>
    [JsonIgnore]
    public int Life { get; set; }

    /// <summary>
    /// The shard in which the call takes effect. For a lease request that spans shards, the shard in which it took effect.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public required ShardId Shard { get; set; }

    public string Queue { get; init; } = "";

    /// <summary>For leases: all requested queues, in order.</summary>
    public IReadOnlyList<string> Queues { get; init; } = [];

    /// <summary>
    /// The call's idempotency key, if any. <c>KeyBody</c> identifies the request body that was sent with the key.
    /// </summary>
    [JsonPropertyName("key")]
    public string? IdempotencyKey { get; set; }

    public string? KeyBody { get; set; }

    /// <summary>The invocation time in nanoseconds on the harness's monotonic clock. All times are distinct.</summary>
    [JsonPropertyName("t_inv")]
    public required long InvokedNs { get; init; }

    /// <summary>The return time in nanoseconds, or <see cref="long.MaxValue"/> if the call has not returned.</summary>
    [JsonPropertyName("t_ret")]
    public long ReturnedNs { get; set; } = long.MaxValue;

    /// <summary>For enqueues: the requested jobs.</summary>
    public IReadOnlyList<RequestedJob> Jobs { get; init; } = [];

    public JobId? Job { get; init; }

    /// <summary>
    /// For a call on several leases: one row per lease. Each row appears in the history as a separate call so that it is checked
    /// like any other. The enclosing call has no job id.
    /// </summary>
    [JsonIgnore]
    public IReadOnlyList<Operation> Rows { get; init; } = [];

    /// <summary>
    /// For calls that present a lease token: the lease's fence, a number that increases with every grant in the shard.
    /// </summary>
    public ulong Fence { get; init; }

    /// <summary>The lease token in the API's format.</summary>
    public string? Token => Fence == 0 || Job is not { } job ? null : new LeaseToken(job, Fence).ToString();

    /// <summary>
    /// For nacks, releases and reschedules: the delay until the job is due again. For extends and leases: the requested lease
    /// duration.
    /// </summary>
    public long? DelayMs { get; init; }

    /// <summary>For reschedules: the job's new due time (cluster time, Unix ms), as an alternative to a delay.</summary>
    public long? RunAtMs { get; init; }

    /// <summary>Whether a single job was enqueued as a batch of one.</summary>
    public bool IsList { get; init; }

    /// <summary>For listings: the name after which the page starts. <c>Limit</c> is the page size, or 0 for no limit.</summary>
    public string? After { get; init; }

    public int Limit { get; init; }

    /// <summary>
    /// For a paged queue listing: the id of the call that requested the first page, which links the pages of one listing.
    /// </summary>
    public int FirstPage { get; init; }

    /// <summary>For listings: the names on the page.</summary>
    public IReadOnlyList<string> Names { get; set; } = [];

    /// <summary>For queue settings: the default age in ms at which the queue's jobs expire, if the call sets it.</summary>
    public long? ExpireAfterMs { get; set; }

    /// <summary>For queue settings: the number of jobs per group that may run concurrently, if the call sets it.</summary>
    public long? GroupConcurrency { get; set; }

    /// <summary>For queue settings: whether the call makes the queue derive unique keys from payloads.</summary>
    public bool DerivesKeys { get; set; }

    /// <summary>For queue settings: whether the call sets <c>onDead</c> to <c>hold</c>.</summary>
    public bool SetsHold { get; set; }

    public bool Dead { get; init; }

    /// <summary>For a cancel: whether it also ends the job's lease.</summary>
    public bool IsForced { get; set; }

    /// <summary>For a call that updates a job's fields: whether it sets a new due time.</summary>
    public bool IsTimed { get; init; }

    /// <summary>For reschedules and changes: the new payload, if any.</summary>
    public string? NewPayload { get; init; }

    /// <summary>For calls that end a lease: the jobs to enqueue atomically with the call.</summary>
    [JsonIgnore]
    public IReadOnlyList<ModelFollowUp> FollowUps { get; init; } = [];

    /// <summary>The ids of <see cref="FollowUps"/> in the response, with null for a job in another shard.</summary>
    [JsonIgnore]
    public IReadOnlyList<JobId?> FollowUpIds { get; set; } = [];

    /// <summary>For releases: the follow-up jobs and external jobs that the released job waits for.</summary>
    [JsonIgnore]
    public IReadOnlyList<Dependency> DependsOn { get; init; } = [];

    /// <summary>For releases: whether the job also continues if one of <see cref="DependsOn"/> fails.</summary>
    public bool RunsAfterFailure { get; init; }

    /// <summary>For extends, nacks, releases, retries and changes: the resume state to store, if any.</summary>
    public RequestedResume? Resume { get; init; }

    /// <summary>For acks and completions: the result, if any.</summary>
    public string? Result { get; init; }

    /// <summary>For completions: the error with which the job dies, or null if it succeeds.</summary>
    public string? Error { get; init; }

    /// <summary>For leases: how many further jobs may be granted if they can wait in the worker.</summary>
    public int Prefetch { get; set; }

    public long PullAheadMs { get; init; }

    public IReadOnlyList<string>? OrderedBatchTypes { get; set; }

    /// <summary>How many consecutive jobs a group may get before the next group, or 0 if the groups alternate.</summary>
    public int OrderedBatchSize { get; set; }

    public long WaitMs { get; init; }

    public long? IfVersion { get; init; }

    /// <summary>For calls on a recurring schedule: the schedule's name.</summary>
    public string? Schedule { get; init; }

    /// <summary>The payload of every job that a schedule creates.</summary>
    public const string ScheduledPayload = "1";

    /// <summary>For a PUT of a schedule: its timing.</summary>
    public RequestedTiming? Timing { get; set; }

    /// <summary>For writes of a schedule: the condition. A backfill always has an entity tag.</summary>
    public WriteCondition Condition { get; set; }

    /// <summary>For a backfill: the period, which includes its beginning and excludes its end.</summary>
    [JsonIgnore]
    public (long FromMs, long ToMs) Period { get; set; }

    /// <summary>The schedule in the response, if there is one.</summary>
    public SeenSchedule? SeenSchedule { get; set; }

    /// <summary>For bulk changes: the action. <c>Filter</c> selects the jobs.</summary>
    public BulkAction Action { get; init; }

    public ModelFilter? Filter { get; init; }

    /// <summary>For a bulk move: the target queue. Null for other actions.</summary>
    public string? To { get; init; }

    /// <summary>
    /// For purges, redrives and bulk changes: the operation id returned on acceptance. For reads of an operation: the id that is
    /// read.
    /// </summary>
    [JsonIgnore]
    public OperationId? Operated { get; set; }

    /// <summary>
    /// Whether the call is a stale read, which a node serves from its local state without consulting the leader.
    /// </summary>
    public bool Stale { get; init; }

    /// <summary>The worker name in a lease request, which identifies the request that a grant belongs to.</summary>
    public string Worker { get; init; } = "";

    /// <summary>
    /// A unique marker that identifies the call's command in the log when the node's request number (<c>Request</c>) is unknown.
    /// The client sends the marker as the trace context of an enqueue, or as the result, error or progress text of an ack, nack
    /// or extend. For a lease request, see <see cref="LeaseMark"/>.
    /// </summary>
    public string? Mark { get; set; }

    /// <summary>Returns the marker of a lease request whose repeats differ only in their size limits.</summary>
    public static string LeaseMark(string worker, long maxBytes) => $"{worker} up to {maxBytes} bytes";

    /// <summary>
    /// Whether this is an enqueue that may wait for capacity. Its node may send the command several times; all but the last are
    /// rejected.
    /// </summary>
    [JsonIgnore]
    public bool WaitsForCapacity => Kind == OperationKind.Enqueue && WaitMs > 0;

    /// <summary>
    /// Whether this lease request names queues in several shards. The shards are queried in order, so the log index of an empty
    /// response refers only to the last one.
    /// </summary>
    public bool SpansShards { get; init; }

    [JsonIgnore]
    public OperationEnd End { get; set; } = OperationEnd.Info;

    /// <summary>
    /// The outcome: <c>ok</c>, <c>fail</c> (definitely no effect) or <c>info</c> (unknown; the call may take effect at any time).
    /// </summary>
    public string Type
    {
        get =>
            End switch
            {
                OperationEnd.Info => "info",
                OperationEnd.Applied when Code is ResultCode.Ok or ResultCode.Empty => "ok",
                _ => "fail",
            };
        set =>
            End = value switch
            {
                "info" => OperationEnd.Info,
                "ok" => OperationEnd.Applied,
                "fail" => OperationEnd.NotApplied,
                _ => throw new JsonException($"unknown operation type: {value}"),
            };
    }

    public ResultCode Code { get; set; }

    /// <summary>A one-word reason if the call was rejected without effect; otherwise null.</summary>
    public string? Rejection { get; set; }

    /// <summary>
    /// The log index at which the call took effect or which a read observed. For a response that was replayed for a repeated
    /// idempotency key, the index of the original call.
    /// </summary>
    public LogIndex Index { get; set; }

    /// <summary>The term of the entry at <see cref="Index"/>, if the log is known.</summary>
    public long Term { get; set; }

    /// <summary>The position of the call's command in the entry at <see cref="Index"/>, or 0 if the log is not known.</summary>
    [JsonIgnore]
    public int Position { get; set; }

    /// <summary>Orders the calls of one shard as they took effect.</summary>
    [JsonIgnore]
    public (long Index, int Position) Place => (Index.Value, Position);

    public bool Replayed { get; set; }

    /// <summary>For calls that present a lease token: whether the server accepted the token, or why it did not.</summary>
    public LeaseVerbStatus Status { get; set; }

    /// <summary>For extends: the lease's new expiry time.</summary>
    public long ExpiresAtMs { get; set; }

    public IReadOnlyList<Grant> Grants { get; set; } = [];

    /// <summary>For reads: the job that was found, or null.</summary>
    public JobSnapshot? Found { get; set; }

    public JobState? State => Found?.State;

    public long? Version => Found?.Version;

    /// <summary>The complete response in the reference model's text format, or null if there is none.</summary>
    public string? Response { get; set; }

    /// <summary>
    /// Identifies the call's command in the log: the receiving node's incarnation (the random id of its data directory) and the
    /// request number that the node assigned. Null if unknown.
    /// </summary>
    [JsonIgnore]
    public (Incarnation Origin, ulong Number)? Request { get; set; }

    /// <summary>
    /// Whether the call had no definite response but the log shows that it took effect. The response fields then come from the
    /// reference model.
    /// </summary>
    [JsonIgnore]
    public bool FoundInLog { get; set; }

    /// <summary>Whether the log shows that a retry found its job blocked, and therefore did not restart it.</summary>
    [JsonIgnore]
    public bool IsRetryOfBlockedJob { get; set; }

    /// <summary>Whether the call took effect as requested, according to its response or the log.</summary>
    [JsonIgnore]
    public bool IsOk => (End == OperationEnd.Applied || FoundInLog) && Code == ResultCode.Ok;

    /// <summary>Whether the outcome of the call is unknown.</summary>
    [JsonIgnore]
    public bool IsOpen => End == OperationEnd.Info && !FoundInLog;

    /// <summary>Whether this kind of call presents a lease token.</summary>
    [JsonIgnore]
    public bool IsOnLease =>
        Kind
            is OperationKind.Ack
                or OperationKind.Nack
                or OperationKind.Extend
                or OperationKind.Release
                or OperationKind.Reschedule;

    /// <summary>Whether the call finishes, extends or returns leased work, or cancels or completes a job.</summary>
    [JsonIgnore]
    public bool IsFinishing => IsOnLease || Kind is OperationKind.Cancel or OperationKind.Complete;

    /// <summary>
    /// For a rejected call: whether acks and other calls that finish work had used up their share of the node's capacity at that
    /// time, which justifies an overload rejection.
    /// </summary>
    [JsonIgnore]
    public bool FoundNoCapacity { get; set; }

    /// <summary>
    /// Whether the call presented a lease token and the server accepted it. This includes idempotent repeats of such a call.
    /// </summary>
    [JsonIgnore]
    public bool TokenAccepted => IsOnLease && IsOk && Status == LeaseVerbStatus.Ok;

    /// <summary>
    /// Returns whether this call definitely took effect after <paramref name="other"/>. Calls to different shards are compared by
    /// real time, because their logs have no common order.
    /// </summary>
    internal bool IsAfter(Operation other) => Shard == other.Shard ? Index > other.Index : InvokedNs > other.ReturnedNs;

    /// <summary>
    /// Returns a copy of the request without its response, so that any client can send it again through any node.
    /// </summary>
    public Operation Repeat(int id, int client, int node, ShardId shard, long invokedNs, IReadOnlyList<Operation>? rows = null) =>
        new()
        {
            Id = id,
            Client = client,
            Node = node,
            Kind = Kind,
            Shard = shard,
            InvokedNs = invokedNs,
            Queue = Queue,
            Queues = Queues,
            IdempotencyKey = IdempotencyKey,
            KeyBody = KeyBody,
            Jobs = [.. Jobs.Select(job => job.CopyRequest())],
            Job = Job,
            Rows = rows ?? [],
            Fence = Fence,
            DelayMs = DelayMs,
            RunAtMs = RunAtMs,
            IsList = IsList,
            ExpireAfterMs = ExpireAfterMs,
            GroupConcurrency = GroupConcurrency,
            DerivesKeys = DerivesKeys,
            SetsHold = SetsHold,
            Dead = Dead,
            IsForced = IsForced,
            IsTimed = IsTimed,
            NewPayload = NewPayload,
            FollowUps = FollowUps,
            DependsOn = DependsOn,
            RunsAfterFailure = RunsAfterFailure,
            Resume = Resume,
            Result = Result,
            Error = Error,
            Prefetch = Prefetch,
            PullAheadMs = PullAheadMs,
            OrderedBatchTypes = OrderedBatchTypes,
            OrderedBatchSize = OrderedBatchSize,
            WaitMs = WaitMs,
            IfVersion = IfVersion,
            Action = Action,
            Filter = Filter,
            Schedule = Schedule,
            Timing = Timing,
            Condition = Condition,
            Period = Period,
            Worker = Worker,
            SpansShards = SpansShards,
        };

    public override string ToString() =>
        $"#{Id} client {Client} node {Node} {Kind} {Queue} "
        + $"{string.Join(' ', Jobs.Select(job => job.Payload[..Math.Min(24, job.Payload.Length)]).Take(3))} "
        + $"{(Filter is null ? "" : $"{Action} of {Filter} ")}job {Job} fence {Fence}: "
        + $"{End} {Code} {Status} at {Index}{(FoundInLog ? " (from the log)" : "")}";
}
