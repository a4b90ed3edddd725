using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>The reference model's state of one job.</summary>
public sealed class ModelJob
{
    public ulong Sequence { get; init; }

    public ShardId Shard { get; init; }

    public ModelQueue Queue { get; init; } = null!;

    public PlainJob Spec { get; set; } = new();

    /// <summary>The job as its producer set it, without the defaults of its queue.</summary>
    public PlainJob Given { get; set; } = new();

    /// <summary>
    /// The job's own retry policy, otherwise its queue's policy when the job was created, otherwise the built-in policy.
    /// </summary>
    public RetryPolicy Retry { get; init; } = ModelBackOff.BuiltIn;

    public string? Payload { get; set; }

    public PayloadKind PayloadKind { get; set; }

    public string? ContentType { get; set; }

    public int Priority { get; set; }

    public long MaxAttempts { get; init; }

    public string? Key { get; init; }

    public string? Group { get; init; }

    /// <summary>A group that only takes turns with other groups. It applies if the job has no <see cref="Group"/>.</summary>
    public string? UnorderedGroup { get; init; }

    public string? AnyGroup => Group ?? UnorderedGroup;

    /// <summary>The job's key in <see cref="ModelQueue.Subqueues"/>, or null if it is in no subqueue.</summary>
    internal (string Group, int Priority, string Limits)? SubqueueKey { get; set; }

    /// <summary>Whether the job's subqueue had other jobs when the job joined it.</summary>
    internal bool WasInBacklog { get; set; }

    /// <summary>For the first job of a subqueue, the <see cref="ModelQueue.LastTurn"/> of its place.</summary>
    internal long Turn { get; set; }

    /// <summary>For the first job of a subqueue, when it got its place, or null if it got it when it became due.</summary>
    internal long? GotPlaceAt { get; set; }

    /// <summary>The <see cref="PlainCaller.Owner"/> that enqueued the job or replaced it last, or 0.</summary>
    public ulong Owner { get; set; }

    /// <summary>
    /// Whether the job occupies one of its group's concurrency slots. It does so from when it is allowed to start until it
    /// finishes.
    /// </summary>
    public bool HasGroupSlot { get; set; }

    /// <summary>
    /// Whether the job's last lease was granted before its due time (with <c>pullAheadMs</c>) and took one of its group's
    /// concurrency slots only for that lease. If the lease is released without a delay, the slot is freed again.
    /// </summary>
    public bool BorrowsGroupSlot { get; set; }

    /// <summary>
    /// Whether the job's lease was released and the job keeps its place at the head of its group. Setting a new due time clears
    /// this.
    /// </summary>
    public bool IsReleasedHead { get; set; }

    /// <summary>Whether the job has held its group slot since its last wait began, and has not been leased since.</summary>
    public bool HasKeptSlotForWait { get; set; }

    public bool HoldsGroupForWait => HasKeptSlotForWait && Waits.Count > 0 && Queue.Settings.GroupConcurrency == 1;

    /// <summary>Whether the job gave up its group slot for its last wait, and has not been leased since.</summary>
    public bool HasYieldedSlot { get; set; }

    /// <summary>When the job last joined the wait list of its group.</summary>
    public long GroupBlockedSince { get; set; }

    /// <summary>
    /// If the job is the copy of a postponed head of a group, the time of its move, at which it joined its group before it was
    /// due. Setting a new due time clears this.
    /// </summary>
    public long? JoinedGroupEarlyAt { get; set; }

    /// <summary>
    /// The job's earlier due time, if a replacement let it keep its position in its group. Setting a new due time clears this.
    /// </summary>
    public long? DueBeforeReplacement { get; set; }

    /// <summary>The time that determines the job's position in its group.</summary>
    public long DueInGroupAt => DueBeforeReplacement ?? Math.Max(RunAt, WaitedUntil ?? 0);

    /// <summary>The log indexes at which a newer job with the same unique key replaced this job.</summary>
    public List<long> ReplacedAt { get; } = [];

    /// <summary>The log indexes at which a replacement or a change gave the job a different payload.</summary>
    public List<long> StartedOverAt { get; } = [];

    /// <summary>How often that has happened since the job's first lease.</summary>
    public long Revision { get; set; }

    /// <summary>Whether an event for a later payload of its parent has taken the job's unique key.</summary>
    public bool IsSuperseded { get; set; }

    /// <summary>The fences of the releases that began no wait, because the job's cancellation had been requested.</summary>
    public List<ulong> CancelledWaits { get; } = [];

    /// <summary>The ends of the job that a retry or a late ack has undone.</summary>
    public List<UndoneEnd> UndoneEnds { get; } = [];

    /// <summary>The job's position in its group's wait list, or 0 if it is not waiting.</summary>
    public long GroupWaitPosition { get; set; }

    /// <summary>The <see cref="GroupWaitPosition"/> to which the member of an ordered batch returns, or 0.</summary>
    public long KeptPosition { get; set; }

    /// <summary>Whether the job goes before the later jobs of its group that have not started.</summary>
    public bool KeepsPlace { get; set; }

    public bool HasEverFinished { get; set; }

    /// <summary>Whether the job is dead, and its group waits for it.</summary>
    public bool HoldsGroup => State == JobState.Dead && HasGroupSlot;

    /// <summary>How often the job has given up its position in its group.</summary>
    public int GroupDepartures { get; set; }

    /// <summary>The named limits that must each have a free permit before the job starts.</summary>
    public IReadOnlyList<string> Limits { get; init; } = [];

    /// <summary>The job's own limits, followed by its queue's current default limits.</summary>
    public IReadOnlyList<string> AllLimits =>
        Queue.Settings.DefaultLimits.Count == 0 ? Limits : [.. Limits.Union(Queue.Settings.DefaultLimits)];

    /// <summary>
    /// The job's sort key in <see cref="ModelQueue.Limited"/>, the queue's set of ready jobs that have named limits. Null while
    /// the job is not in that set.
    /// </summary>
    internal (long Line, int Priority, bool IsNew, long Turn, ulong Sequence)? LimitedEntry { get; set; }

    /// <summary>
    /// The shard's named limits and their current usage, from which the job determines whether a limit holds it back.
    /// </summary>
    internal ModelLimits LimitUsage { get; init; } = new();

    /// <summary>
    /// The name of the first rate or concurrency limit that prevents this ready job from starting, or null if there is none.
    /// </summary>
    private string? HeldBackBy => State == JobState.Ready ? LimitUsage.FirstFull(this) : null;

    /// <summary>The job's dependencies, in the order given.</summary>
    public List<ModelDependency> Dependencies { get; } = [];

    /// <summary>The failure policy of the dependencies with which the job was enqueued.</summary>
    public bool RunsAfterFailure { get; set; }

    /// <summary>For each waiting release, the position of its first entry in <see cref="Dependencies"/> and its policy.</summary>
    public List<(int First, bool RunsAfterFailure)> Waits { get; } = [];

    /// <summary>The dependencies that can still block the job: those of its last wait, or all if it has never waited.</summary>
    public IEnumerable<ModelDependency> Unsettled => Dependencies.Skip(SettledCount);

    /// <summary>Whether the job runs even if one of the <see cref="Unsettled"/> dependencies fails.</summary>
    public bool ToleratesFailure => Waits.Count == 0 ? RunsAfterFailure : Waits[^1].RunsAfterFailure;

    private int SettledCount => Waits.Count == 0 ? 0 : Waits[^1].First;

    public bool IsExternal => Spec.IsExternal;

    public string? CompletedBy { get; set; }

    /// <summary>For an external job, the end of its unique window. The job is not removed automatically before then.</summary>
    public long? KeptUntil => IsExternal && WindowEnd > CreatedAt ? WindowEnd : null;

    public bool AwaitsEvent => IsExternal && State == JobState.Blocked;

    /// <summary>Whether the job is external and died, even if it has been moved since.</summary>
    public bool IsFailedEvent => IsExternal && State.IsFinished() && Reason != JobReason.None;

    public string? ResumeState { get; set; }

    /// <summary>The highest sequence number with which the last lease has stored a resume state.</summary>
    public long ResumeSequence { get; set; }

    public ModelLeaseWrites Writes { get; set; } = new();

    public ModelMailbox Mailbox { get; } = new();

    /// <summary>For a succeeded job, the number of messages that its handler had not read.</summary>
    public int UnreadMessages { get; set; }

    /// <summary>
    /// The dependencies that keep the job from running, each with the status of which the job was last notified.
    /// </summary>
    public Dictionary<ModelDependency, DependencyStatus> Unmet { get; } = [];

    /// <summary>The unmet dependencies that a job which tolerates failures was waiting for while it was cancelled.</summary>
    public HashSet<ModelDependency> Interrupted { get; } = [];

    /// <summary>The dependencies that were rejected events, or depended on one, when they were last found unmet.</summary>
    public HashSet<ModelDependency> Rejections { get; } = [];

    public bool DependsOnRejection => Rejections.Any(Unmet.ContainsKey);

    public bool WaitsToRun => !IsExternal && State is JobState.Scheduled or JobState.Ready or JobState.Blocked;

    /// <summary>Whether the job follows one whose cancellation was requested, and has not been retried.</summary>
    public bool WasCreatedCancelled => CancelRequested && Fence == 0;

    /// <summary>Whether the job is blocked by its dependencies.</summary>
    public bool AwaitsDependencies { get; set; }

    public bool EndedByDependency => State.IsFinished() && Reason == JobReason.Dependency;

    /// <summary>The time at which the last dependency was met; null if the job never waited for one.</summary>
    public long? WaitedUntil { get; set; }

    /// <summary>
    /// The record that tracks the status of this job's current run for the jobs that depend on it, or null if no job depends on
    /// this run.
    /// </summary>
    public ModelDependency? AsDependency
    {
        get => field is { IsInUse: true } ? field : null;
        set
        {
            field = value;
            if (value is not null)
                _everAsDependency.Add(value);
        }
    }

    /// <summary>
    /// Whether any job depends on this one, including jobs whose dependency was already met before this job was retried.
    /// </summary>
    public bool HasDependents => Subscribers.Count > 0 || _everAsDependency.Exists(dependency => dependency.IsInUse);

    /// <summary>The lasting subscriptions of other shards to this job.</summary>
    public HashSet<(ulong Number, Primitives.ShardId Shard)> Subscribers { get; } = [];

    /// <summary>The sequence numbers of up to 100 jobs in the same shard that are still waiting for this job's outcome.</summary>
    public string Dependents =>
        string.Join(
            ' ',
            (AsDependency?.Links ?? [])
                .Where(link => !link.IsRemote)
                .Select(link => link.Dependent)
                .Distinct()
                .Take(MaxShownDependents)
        );

    /// <summary>
    /// The value of <see cref="Dependents"/> (the jobs that depend on this one) at the moment this job last finished.
    /// </summary>
    public string DependentsAtEnd { get; set; } = "";

    /// <summary>
    /// For a job with dependencies, a snapshot of the job taken when it last finished. It is needed because the dependencies'
    /// states can change later in the same log entry.
    /// </summary>
    public JobDetails? SnapshotAtEnd { get; set; }

    private const int MaxShownDependents = 100;

    private readonly List<ModelDependency> _everAsDependency = [];

    public bool HoldsKey { get; set; }

    public bool HoldsKeyUntilLeased => Spec is { Key: not null, Until: UniqueUntil.Leased };

    /// <summary>Whether a version created or replaced the job, which therefore waits for the earlier jobs of its line.</summary>
    public bool IsReplacement { get; set; }

    /// <summary>Whether a later replacement succeeded while this one was dead, so that bulk retries skip it.</summary>
    public bool IsOutdated { get; set; }

    /// <summary>See <see cref="ModelLines"/>.</summary>
    public bool IsInLine => Key is not null && WindowEnd is null && !IsExternal && !State.IsFinished();

    public bool AwaitsPredecessor => State == JobState.Blocked && Reason == JobReason.Predecessor;

    public long? WindowEnd { get; set; }

    public JobState State { get; set; }

    /// <summary>The idempotency key of the lease request that holds the job.</summary>
    public Int128? LeasedUnder { get; set; }

    public JobReason Reason { get; set; }

    public long Attempt { get; set; }

    /// <summary>The attempts that have failed since the job last progressed.</summary>
    public long Failures { get; set; }

    public int FailureResets { get; set; }

    public long Runs { get; set; }

    public long Version { get; set; } = 1;

    public long CreatedAt { get; init; }

    public long RunAt { get; set; }

    /// <summary>
    /// The due time (<see cref="RunAt"/>) that the job had when its last lease expired. It is restored if the worker still uses
    /// that lease.
    /// </summary>
    public long RunAtBeforeExpiry { get; set; }

    /// <summary>
    /// Whether the job is ready because its lease was released, which puts it ahead of other ready jobs of the same priority.
    /// </summary>
    public bool WasRequeued { get; set; }

    /// <summary>The key by which ready jobs whose leases were released are ordered among themselves.</summary>
    public (long RunAt, ulong Sequence) RequeueOrder => (RunAt, Sequence);

    /// <summary>
    /// The name of the recurring schedule that created the job. <c>ScheduledFor</c> is the scheduled time of that run.
    /// </summary>
    public string? Schedule => FiredBy?.Name ?? Spec.Schedule;

    /// <summary>The schedule that created the job or replaced it last. It may have been deleted since.</summary>
    public ModelSchedule? FiredBy { get; set; }

    public long? ScheduledFor { get; set; }

    /// <summary>The dead or moved job from which this job was created.</summary>
    public string? Origin { get; set; }

    /// <summary>
    /// For a dead letter: the hashes of the names of the queues in which the job has already died. They prevent cycles between
    /// dead letter queues.
    /// </summary>
    public IReadOnlyList<ulong> DiedIn { get; set; } = [];

    /// <summary>
    /// A reference to the copy of this job in its dead letter queue or in the queue to which it was moved. Null if there is no
    /// copy, or if another shard has not confirmed the copy yet.
    /// </summary>
    public string? MovedTo { get; set; }

    /// <summary>Whether the job was moved and will therefore never run in this queue.</summary>
    public bool HasMoved { get; set; }

    /// <summary>The dead letter queue that applied when the job last died, or the queue to which it was moved.</summary>
    public string? TargetQueue { get; set; }

    /// <summary>
    /// A removal time so far in the future that it never arrives. It keeps a dead job stored while the job is being moved to
    /// another shard.
    /// </summary>
    public const long RetainUntilMoved = (1L << 48) - 1;

    /// <summary>The removal time of a job that stays until a client deals with it.</summary>
    public const long RetainIndefinitely = long.MaxValue;

    public bool IsKeptIndefinitely => State.IsFinished() && RemoveAt == RetainIndefinitely;

    /// <summary>
    /// Whether the job is dead and is being sent to a dead letter queue in another shard. Its state cannot change until the
    /// leader reports the outcome of the move.
    /// </summary>
    public bool IsInTransit => State == JobState.Dead && RemoveAt == RetainUntilMoved;

    public long? StartedAt { get; set; }

    public long? FinishedAt { get; set; }

    /// <summary>The log index at which the job last finished.</summary>
    public long FinishedIn { get; set; }

    /// <summary>The index of the entry that deleted the job before it had finished, if any.</summary>
    public long? DeletedUnfinishedIn { get; set; }

    public bool Retrying { get; set; }

    /// <summary>Whether the job, if it is scheduled, waits for its handler's delay, or was postponed and then nacked.</summary>
    public bool IsSleeping { get; set; }

    public bool IsRemoved { get; set; }

    public long? DiesAt { get; set; }

    public bool StartedThisRun { get; set; }

    /// <summary>The deadline that applies again if the last lease is released, or null if none does.</summary>
    public long? DiesAtIfReleased { get; set; }

    /// <summary>Whether the job has failed, or was released with <c>started</c>, at a time when it could have expired.</summary>
    public bool HasBegun { get; set; }

    /// <summary>Whether the last lease ended with a nack after which its token can still ack the job.</summary>
    public bool AllowsLateAck { get; set; }

    /// <summary>A number that orders leased jobs by the time at which their lease was granted or restored.</summary>
    public long LeaseTurn { get; set; }

    public long RemoveAt { get; set; }

    /// <summary>How long the job is retained after it finishes. If null, the cluster default at that time applies.</summary>
    public long? KeepMs { get; init; }

    public ulong Fence { get; set; }

    /// <summary>The fence of the last lease that a repeated request received.</summary>
    public ulong? ReplayedFence { get; set; }

    public bool AcceptsFence(ulong fence, string verb) => fence == Fence && !(verb == "revoke" && fence == ReplayedFence);

    public string? EndedBy { get; set; }

    public string? Worker { get; set; }

    public long LeaseEnd { get; set; }

    /// <summary>The time at which the current attempt reaches the job's timeout.</summary>
    public long LatestEnd => StartedAt + Spec.TimeoutMs ?? long.MaxValue;

    public bool CancelRequested { get; set; }

    public string? Result { get; set; }

    public string? Progress { get; set; }

    public ModelLog Log { get; set; } = ModelLog.Empty;

    public List<ModelAttempt> Attempts { get; } = [];

    /// <summary>The job's timers in the model, by kind; <see cref="long.MaxValue"/> if a timer is not set.</summary>
    internal long[] Timers { get; } = [.. Enumerable.Repeat(long.MaxValue, JobModel.TimerKinds)];

    /// <summary>The log index at which the job last changed.</summary>
    internal long TouchedAt { get; set; }

    /// <summary>
    /// The state in which the queue's per-state job counts currently include this job, so that the counts can be corrected when
    /// the state changes. Null if the job is not counted.
    /// </summary>
    internal JobState? Counted { get; set; }

    /// <summary>The key under which the job is stored in its queue's sets of scheduled jobs.</summary>
    internal (long At, bool Retrying)? ScheduledEntry { get; set; }

    /// <summary>The job's node in its queue's list of ready or finished jobs.</summary>
    internal LinkedListNode<ModelJob> ListNode { get; }

    public ModelJob() => ListNode = new LinkedListNode<ModelJob>(this);

    public JobDetails Snapshot(bool withPayload) =>
        new()
        {
            Sequence = Sequence,
            Queue = Queue.Name,
            Content = PlainContent.Text(Spec.Content, withLists: withPayload),
            State = State,
            Reason = HeldBackBy is null ? Reason : JobReason.Limit,
            Priority = Priority,
            Attempt = Attempt,
            Failures = Failures,
            MaxAttempts = MaxAttempts,
            Runs = Runs,
            Version = Version,
            CreatedAt = CreatedAt,
            RunAt = RunAt,
            StartedAt = StartedAt,
            FinishedAt = FinishedAt,
            UniqueKey = Key,
            PayloadKind = PayloadKind,
            Payload = withPayload ? Payload : null,
            ContentType = ContentType,
            Result = Result,
            Progress = Progress,
            Error = EndedByDependency ? DependencyError() : Error(),
            CancelRequested = CancelRequested,
            Attempts = string.Join(
                ";",
                Attempts.Select(a => ViewText.Attempt(a.Number, a.Worker, a.StartedAt, a.EndedAt, a.Outcome, a.Error, a.Count))
            ),
            Lease = State == JobState.Leased ? $"{Worker}/{Fence}/{LeaseEnd}" : null,
            Schedule = Schedule,
            ScheduledFor = ScheduledFor,
            Origin = Origin,
            MovedTo = MovedTo,
            Group = AnyGroup,
            Owner = Owner,
            Revision = Revision,
            Parent = Spec.Parent,
            ResumeState = withPayload ? ResumeState : null,
            IsExternal = IsExternal,
            CompletedBy = CompletedBy,
            ExpiresAt = AwaitsEvent ? DiesAt : null,
            Predecessor = AwaitsPredecessor ? ModelLines.PredecessorOf(this)?.Sequence : null,
            HoldsGroup = HoldsGroup,
            UnreadMessages = UnreadMessages,
            AwaitedMessage = WaitsToRun ? Mailbox.Awaited : null,
            Limits = string.Join(' ', Limits),
            HeldBackBy = HeldBackBy,
            Dependencies = withPayload
                ? string.Join("; ", Dependencies.Select((one, i) => one.TextFor(this, i < SettledCount)))
                : "",
            Dependents = withPayload ? Dependents : "",
        };

    /// <summary>
    /// Returns the job as the response to a command that changed it shows it, without a large payload, result or resume state.
    /// </summary>
    public JobDetails SnapshotForResponse(bool withPayload)
    {
        JobDetails snapshot = Snapshot(withPayload);
        return snapshot with
        {
            Payload = snapshot.Payload is { } payload && !ViewText.IsLong(payload) ? payload : null,
            Result = snapshot.Result is { } result && !ViewText.IsLong(result) ? result : null,
            ResumeState = snapshot.ResumeState is { } state && !ViewText.IsLong(state) ? state : null,
        };
    }

    /// <summary>Limits a due time to <c>unique.maxDelayMs</c> after the job's creation or the end of its latest run.</summary>
    internal long Debounce(long runAt, long? maxDelayMs, long now)
    {
        long since = Attempts.FindLast(attempt => attempt.Outcome != AttemptOutcome.Released)?.EndedAt ?? CreatedAt;
        return maxDelayMs is { } max ? Math.Clamp(since + max, now, runAt) : runAt;
    }

    internal bool DiffersFrom(PlainJob other, string? type) =>
        (Payload, PayloadKind, Spec.Type) != (other.Payload, other.PayloadKind, type);

    /// <summary>Returns what the job's dependents learn if it fails for this reason.</summary>
    internal (JobReason Reason, string? Error) FailureFor(JobReason reason) =>
        (reason, reason == JobReason.Dependency ? DependencyError() : Error());

    private string DependencyError()
    {
        (ModelDependency? failed, DependencyStatus seen) = Unmet
            .Where(pair => pair.Value != DependencyStatus.Pending)
            .OrderBy(pair => (pair.Value != DependencyStatus.Lost, Dependencies.IndexOf(pair.Key)))
            .FirstOrDefault();
        if (failed is null)
            return "a dependency had failed";
        string what =
            seen == DependencyStatus.Lost ? "no longer exists"
            : failed.WasCancelled ? "was cancelled"
            : "died";
        return $"dependency {failed.Id.Sequence} {what}";
    }

    internal string? Error() =>
        Attempts
            .AsEnumerable()
            .Reverse()
            .TakeWhile(a => a.Outcome is not (AttemptOutcome.Succeeded or AttemptOutcome.Rescheduled))
            .Where(a => a.Outcome != AttemptOutcome.Released)
            .Select(a => a.Error)
            .FirstOrDefault(e => e is not null);

    /// <summary>Returns the jobs that wait for this job, directly or through others, or that would do so after a retry.</summary>
    internal HashSet<ModelJob> WaitingJobs()
    {
        var found = new HashSet<ModelJob>();
        for (var open = new Stack<ModelJob>([this]); open.TryPop(out ModelJob? next); )
        {
            if (next.AsDependency is not { IsFinal: false } dependency)
                continue;
            foreach (
                ModelJob dependent in dependency.Dependents.Where(one => one.Unsettled.Contains(dependency)).Where(found.Add)
            )
                open.Push(dependent);
        }

        return found;
    }
}
