using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>A job as the interface's page describes it.</summary>
public sealed class ModelJob
{
    public ulong Sequence { get; init; }

    public ModelQueue Queue { get; init; } = null!;

    public PlainJob Spec { get; set; } = new();

    /// <summary>The job as its producer set it, without the defaults of its queue.</summary>
    public PlainJob Given { get; init; } = new();

    /// <summary>The job's own policy, else its queue's when it was made, else the built-in one.</summary>
    public RetryPolicy Retry { get; init; } = ModelBackOff.BuiltIn;

    public string? Payload { get; set; }

    public PayloadKind PayloadKind { get; set; }

    public string? ContentType { get; set; }

    public int Priority { get; set; }

    public long MaxAttempts { get; init; }

    public string? Key { get; init; }

    public string? Group { get; init; }

    /// <summary>It is the group's turn with this job: it may start, or has begun and is not finished.</summary>
    public bool HasPlace { get; set; }

    /// <summary>The last lease pulled the job ahead while it had no place in its group.</summary>
    public bool BorrowsPlace { get; set; }

    /// <summary>The job was released after its turn had come, and has not been given another time since.</summary>
    public bool IsReleasedHead { get; set; }

    /// <summary>The indexes at which a newer job with the same unique key replaced this job.</summary>
    public List<long> ReplacedAt { get; } = [];

    /// <summary>Where it stands in its group's line; 0 when it does not.</summary>
    public long PlaceInLine { get; set; }

    /// <summary>Named limits that must each have room before it starts.</summary>
    public IReadOnlyList<string> Limits { get; init; } = [];

    /// <summary>Its own limits, then those that its queue names now.</summary>
    public IReadOnlyList<string> AllLimits =>
        Queue.Settings.DefaultLimits.Count == 0 ? Limits : [.. Limits.Union(Queue.Settings.DefaultLimits)];

    /// <summary>While it is ready and has limits: where it stands in <see cref="ModelQueue.Limited"/>.</summary>
    internal (long Line, int Priority, bool IsNew, long Turn, ulong Sequence)? LimitedPlace { get; set; }

    /// <summary>What is taken of all limits.</summary>
    internal ModelLimits LimitsTaken { get; init; } = new();

    /// <summary>The first of its limits that keeps it from starting.</summary>
    private string? HeldBackBy => State == JobState.Ready ? LimitsTaken.FirstFull(this) : null;

    /// <summary>What it depends on, in the order given.</summary>
    public List<ModelDependency> Dependencies { get; } = [];

    public bool RunsAfterFailure { get; set; }

    /// <summary>The dependencies that keep the job from running, each with the status that the job saw last.</summary>
    public Dictionary<ModelDependency, DependencyStatus> Unmet { get; } = [];

    /// <summary>The job is blocked by its dependencies.</summary>
    public bool AwaitsDependencies { get; set; }

    public bool EndedByDependency => State.IsFinished() && Reason == JobReason.Dependency;

    /// <summary>When the last of them ended; null unless it waited for any.</summary>
    public long? WaitedUntil { get; set; }

    /// <summary>What the dependents of the job's current run refer to; null while there are none.</summary>
    public ModelDependency? AsDependency
    {
        get => field is { IsInUse: true } ? field : null;
        set
        {
            field = value;
            if (value is not null) _everAsDependency.Add(value);
        }
    }

    /// <summary>Also counts dependents that recorded the success of an earlier run.</summary>
    public bool HasDependents => _everAsDependency.Exists(dependency => dependency.IsInUse);

    /// <summary>The first jobs of its shard that still follow it.</summary>
    public string Dependents => string.Join(
        ' ', (AsDependency?.Links ?? []).Where(link => !link.IsRemote).Take(MostShownDependents).Select(link => link.Dependent));

    /// <summary><see cref="Dependents"/> when it was finished last.</summary>
    public string DependentsAtEnd { get; set; } = "";

    /// <summary>A job with dependencies as it was when it finished last: their states can change later in the same entry.</summary>
    public JobShot? ShotAtEnd { get; set; }

    private const int MostShownDependents = 100;

    private readonly List<ModelDependency> _everAsDependency = [];

    public bool HoldsKey { get; set; }

    public long? WindowEnd { get; set; }

    public JobState State { get; set; }

    /// <summary>The idempotency key of the request that has it.</summary>
    public Int128? LeasedUnder { get; set; }

    public JobReason Reason { get; set; }

    public long Attempt { get; set; }

    public long Runs { get; set; }

    public long Version { get; set; } = 1;

    public long CreatedAt { get; init; }

    public long RunAt { get; set; }

    /// <summary>What <see cref="RunAt"/> was when its last lease ran out.</summary>
    public long RunAtBeforeExpiry { get; set; }

    /// <summary>It is ready because it was handed back.</summary>
    public bool CameBack { get; set; }

    /// <summary>By this those stand that came back.</summary>
    public (long RunAt, ulong Sequence) Turn => (RunAt, Sequence);

    /// <summary>The recurring schedule that made it, and for which of its times.</summary>
    public string? Schedule { get; set; }

    public long? ScheduledFor { get; set; }

    /// <summary>The job that died, or was moved, and went on as this one.</summary>
    public string? Origin { get; set; }

    /// <summary>For a dead letter, see <see cref="ModelLetter.DiedIn"/>.</summary>
    public IReadOnlyList<ulong> DiedIn { get; set; } = [];

    /// <summary>The job as which this one went on when it died or was moved; not known while that is on its way to another shard.</summary>
    public string? MovedTo { get; set; }

    /// <summary>It was moved, and is never done here.</summary>
    public bool HasMoved { get; set; }

    /// <summary>The dead letter queue of its queue when it died last, or where it was moved to.</summary>
    public string? GoesTo { get; set; }

    /// <summary>When a dead job is forgotten that is to go on in another shard.</summary>
    public const long NotBeforeItMoved = (1L << 48) - 1;

    /// <summary>It is dead, and to go on in another shard: nothing else can become of it until the leader has said what came of that.</summary>
    public bool IsUnderWay => State == JobState.Dead && ForgetAt == NotBeforeItMoved;

    public long? StartedAt { get; set; }

    public long? FinishedAt { get; set; }

    /// <summary>The index at which it was finished last.</summary>
    public long FinishedIn { get; set; }

    public bool Retrying { get; set; }

    public bool Forgotten { get; set; }

    public long? DiesAt { get; set; }

    public bool StartedThisRun { get; set; }

    public long ForgetAt { get; set; }

    /// <summary>Null: what counts for all queues when it finishes.</summary>
    public long? KeepMs { get; init; }

    public ulong Fence { get; set; }

    public string? EndedBy { get; set; }

    public string? Worker { get; set; }

    public long LeaseEnd { get; set; }

    /// <summary>"Longest run of one attempt."</summary>
    public long LatestEnd => StartedAt + Spec.TimeoutMs ?? long.MaxValue;

    public bool CancelRequested { get; set; }

    public string? Result { get; set; }

    public string? Progress { get; set; }

    public List<ModelAttempt> Attempts { get; } = [];

    /// <summary>The times for which the model's calendar knows this job, by kind; <see cref="long.MaxValue"/> for none.</summary>
    internal long[] Booked { get; } = [.. Enumerable.Repeat(long.MaxValue, JobModel.TimerKinds)];

    /// <summary>The index at which something last happened to it.</summary>
    internal long TouchedAt { get; set; }

    /// <summary>As what its queue counts it.</summary>
    internal JobState? Counted { get; set; }

    /// <summary>When it is to run as its queue's lines of waiting jobs know it.</summary>
    internal (long At, bool Retrying)? LinedUp { get; set; }

    /// <summary>Its place among the ready or finished jobs of its queue.</summary>
    internal LinkedListNode<ModelJob> Place { get; }

    public ModelJob() => Place = new LinkedListNode<ModelJob>(this);

    public JobShot Shot(bool withPayload) => new()
    {
        Sequence = Sequence,
        Queue = Queue.Name,
        Content = PlainContent.Text(Spec.Content, withLists: withPayload),
        State = State,
        Reason = HeldBackBy is null ? Reason : JobReason.Limit,
        Priority = Priority,
        Attempt = Attempt,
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
        Attempts = string.Join(";", Attempts.TakeLast(10).Select(a =>
            Shots.Attempt(a.Number, a.Worker, a.StartedAt, a.EndedAt, a.Outcome, a.Error))),
        Lease = State == JobState.Leased ? $"{Worker}/{Fence}/{LeaseEnd}" : null,
        Schedule = Schedule,
        ScheduledFor = ScheduledFor,
        Origin = Origin,
        MovedTo = MovedTo,
        Group = Group,
        Limits = string.Join(' ', Limits),
        HeldBackBy = HeldBackBy,
        Dependencies = withPayload ? string.Join("; ", Dependencies.Select(one => one.TextFor(this))) : "",
        Dependents = withPayload ? Dependents : "",
    };

    /// <summary>What a command is answered that has changed the job.</summary>
    public JobShot ShotInAnswer(bool withPayload)
    {
        JobShot shot = Shot(withPayload);
        return shot with
        {
            Payload = shot.Payload is { } payload && !Shots.IsLong(payload) ? payload : null,
            Result = shot.Result is { } result && !Shots.IsLong(result) ? result : null,
        };
    }

    /// <summary>What a dead letter or a moved job keeps: everything that the producer set, except the due time and the expiry.</summary>
    public PlainJob Copy() => new()
    {
        Payload = Payload,
        Bytes = PayloadKind == PayloadKind.Bytes,
        ContentType = ContentType,
        Content = Spec.Content,
        Priority = Priority,
        Group = Group,
        Limits = Limits,
        Key = Key,
        MaxAttempts = Given.MaxAttempts,
        Retry = Given.Retry,
        TimeoutMs = Given.TimeoutMs,
        KeepMs = Given.KeepMs,
        KeepDeadMs = Given.KeepDeadMs,
    };

    private string DependencyError()
    {
        (ModelDependency? failed, DependencyStatus seen) = Unmet
            .Where(pair => pair.Value != DependencyStatus.Pending)
            .OrderBy(pair => (pair.Value != DependencyStatus.Lost, pair.Key.Number))
            .FirstOrDefault();
        if (failed is null) return "a dependency had failed";
        string what = seen == DependencyStatus.Lost ? "no longer exists" : failed.WasCancelled ? "was cancelled" : "died";
        return $"dependency {failed.Id.Sequence} {what}";
    }

    private string? Error() => Attempts.TakeLast(10).Reverse()
        .TakeWhile(a => a.Outcome is not (AttemptOutcome.Succeeded or AttemptOutcome.Rescheduled))
        .Select(a => a.Error).FirstOrDefault(e => e is not null);
}
