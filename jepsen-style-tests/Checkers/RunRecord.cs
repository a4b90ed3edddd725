using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>What the checkers judge: all calls, the log where it is known, and the jobs that each node had at the end.</summary>
public sealed class RunRecord
{
    private readonly Lazy<ILookup<JobId, Operation>> _callsByJob;
    private readonly Lazy<ILookup<JobId, (Operation Call, Grant Grant)>> _grantsByJob;
    private readonly Lazy<ILookup<JobId, (Operation Call, AskedJob Asked)>> _enqueuesByJob;
    private readonly Lazy<Dictionary<(ShardId Shard, ulong Fence), long>> _attempts;
    private readonly Lazy<ILookup<(OperationKind Kind, string Queue), Operation>> _byQueue;
    private readonly Lazy<List<Operation>> _replacing;
    private readonly Dictionary<JobId, bool> _followsDependency = [];

    private readonly Lazy<ILookup<(BulkAction Action, ShardId Shard), Operation>> _bulks;

    public RunRecord(History history)
    {
        History = history;
        _callsByJob = new(() => history.Operations
            .Where(operation => operation.Job is not null)
            .OrderBy(operation => operation.Index.Value)
            .ToLookup(operation => operation.Job!.Value.Key()));
        _grantsByJob = new(() => history.Grants
            .Where(pair => !pair.Call.Replayed)
            .OrderBy(pair => pair.Call.Index.Value)
            .ToLookup(pair => pair.Grant.Job.Key()));
        _enqueuesByJob = new(() => history.Ok(OperationKind.Enqueue)
            .SelectMany(call => call.Jobs.Where(asked => asked.Job is not null).Select(asked => (call, asked)))
            .OrderBy(pair => pair.call.Index.Value)
            .ToLookup(pair => pair.asked.Job!.Value.Key()));
        _replacing = new(() => [.. history.Operations.Where(call => call.FollowUps.Any(followUp => followUp.Job.OnConflict == ConflictChoice.Replace))]);
        _byQueue = new(() => history.Operations
            .Where(operation => operation.Kind is OperationKind.Purge or OperationKind.Redrive or OperationKind.DeleteQueue && (operation.IsOk || operation.IsOpen))
            .ToLookup(operation => (operation.Kind, operation.Queue)));
        _bulks = new(() => history.Operations
            .Where(operation => operation.Kind == OperationKind.Bulk && (operation.IsOk || operation.IsOpen))
            .ToLookup(operation => (operation.Action, operation.Shard)));
        _attempts = new(() =>
        {
            var attempts = new Dictionary<(ShardId, ulong), long>();
            foreach ((_, Grant grant) in history.Grants) attempts.TryAdd((grant.Job.Shard, grant.Fence), grant.Attempt);
            return attempts;
        });
    }

    public History History { get; }

    /// <summary>The number of the attempt that a lease was, by what any client was told; null when nobody was.</summary>
    public long? AttemptOf(JobId job, ulong fence) => _attempts.Value.TryGetValue((job.Shard, fence), out long attempt) ? attempt : null;

    /// <summary>
    /// By which policy the job's failed attempts are tried again: its enqueue's word, else what its queue said then. Null where nobody knows.
    /// </summary>
    public RetryPolicy? RetryOf(JobId job)
    {
        (Operation? made, AskedJob? asked) = EnqueuesByJob[job.Key()].FirstOrDefault(pair => pair.Asked.Created);
        if (asked?.Retry is { } own) return own;
        if (Truth is { } truth) return truth.Shards[job.Shard.Value].RetryOf(job);
        bool mayHaveDefault = made is null || History.Operations.Any(call => call.Kind == OperationKind.PutQueue && call.Queue == made.Queue);
        return mayHaveDefault ? null : Model.ModelBackOff.BuiltIn;
    }

    /// <summary>The logs replayed, which settled open calls; null where only the history is known.</summary>
    public Truth? Truth { get; init; }

    /// <summary>By node: every job that it had at the end, after everything was healed and drained; empty when nobody looked.</summary>
    public IReadOnlyDictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>> FinalJobs { get; init; } =
        new Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>>();

    /// <summary>All jobs at a moment when all work was done and no message between shards was in flight; null if there is none.</summary>
    public IReadOnlyDictionary<JobId, JobSnapshot>? IdleJobs { get; init; }

    /// <summary>
    /// By how many ms the stamp of an entry is behind true time. A leader with wrong clocks around it may be late; the next one catches up
    /// in one step, and then a lease or delay that began late seems that much too short. 0 where nobody knows.
    /// </summary>
    public Func<ShardId, LogIndex, long> LagMs { get; init; } = static (_, _) => 0;

    /// <summary>Corrections change the speed of cluster time by at most a tenth.</summary>
    public const double SlowestTime = 0.9;

    /// <summary>How fast and slow cluster time may run while clocks are corrected: a lease of 1 s lasts at least this much of it.</summary>
    public double SlowestClock { get; init; } = SlowestTime;

    public long IdempotencyWindowMs { get; init; } = new ReplicatedSettings().IdempotencyWindowMs;

    /// <summary>Keys may be so many that those of calls which finish work are not remembered.</summary>
    public bool HasFewKeys { get; init; }

    /// <summary>When every fault had ended; null when none did.</summary>
    public long? HealedNs { get; init; }

    /// <summary>Within this after <see cref="HealedNs"/> something is acknowledged again.</summary>
    public long RecoveryNs { get; init; } = long.MaxValue;

    /// <summary>The calls about a job in the order of the log.</summary>
    public ILookup<JobId, Operation> CallsByJob => _callsByJob.Value;

    /// <summary>
    /// The purges, redrives or deletions that may have come to a job: those of its queue that were not refused, nor accepted before it was made;
    /// of a job that no call made, which came by a death or a schedule, those of any queue.
    /// </summary>
    public IEnumerable<Operation> Operating(OperationKind kind, JobId job) =>
        EnqueuesByJob[job.Key()].FirstOrDefault(pair => pair.Asked.Created).Call is { } made
            ? _byQueue.Value[(kind, made.Queue)].Where(operation => operation.IsOpen || operation.Index >= made.Index)
            : _byQueue.Value.Where(queue => queue.Key.Kind == kind).SelectMany(queue => queue);

    /// <summary>The bulk changes that may have done this with a job: of its queue or of all, not refused, nor accepted before it was made.</summary>
    public IEnumerable<Operation> Changing(BulkAction action, JobId job)
    {
        Operation? made = EnqueuesByJob[job.Key()].FirstOrDefault(pair => pair.Asked.Created).Call;
        bool isSelected = Truth?.Shards[job.Shard.Value].Operations.Any(operation =>
            operation.Action == action && operation.Selected.Exists(selected => selected.Sequence == job.Sequence)) ?? true;
        if (!isSelected) return [];
        return _bulks.Value[(action, job.Shard)].Where(change =>
            made is null || (change.Filter?.Queue is not { } queue || queue == made.Queue && (change.IsOpen || change.Index >= made.Index)));
    }

    /// <summary>
    /// What may have made a finished job ready again by an index: a retry of it by hand, whatever its end was; a bulk retry, if it was dead or
    /// cancelled; a redrive, if it was dead; and, if it was dead or cancelled, any of these for one of its dependencies.
    /// </summary>
    /// <param name="job">The job.</param>
    /// <param name="end">In which state it was seen, or was left by a call.</param>
    /// <param name="after">Where it was so.</param>
    /// <param name="through">The last index that counts.</param>
    public bool MayBeginAnew(JobId job, JobState end, LogIndex after, LogIndex through)
    {
        bool byHand = CallsByJob[job.Key()].Any(call =>
            call.Kind == OperationKind.Retry && (call.IsOpen || (call.IsOk && call.Index >= after && call.Index <= through)));
        if (byHand || end == JobState.Succeeded) return byHand;
        IEnumerable<Operation> many = Changing(BulkAction.Retry, job);
        if (end == JobState.Dead) many = many.Concat(Operating(OperationKind.Redrive, job));
        return (many.Any(call => call.IsOpen || call.Index <= through) && MayBeReached(BulkAction.Retry, job, after, through))
            || MayFollowRetriedDependency(job.Key());
    }

    /// <summary>The dependencies that accepted requests gave the job.</summary>
    public IEnumerable<JobId> DependenciesOf(JobId job) => EnqueuesByJob[job.Key()]
        .Where(pair => pair.Asked is { Created: true } or { Replaced: true })
        .SelectMany(pair => pair.Asked.DependsOn.Select(one => DependencyChecker.IdOf(pair.Call, one)));

    /// <summary>A dependency may be in another shard, whose indexes say nothing about the job's, so any retry of it counts.</summary>
    private bool MayFollowRetriedDependency(JobId job)
    {
        if (_followsDependency.TryGetValue(job, out bool follows)) return follows;
        _followsDependency[job] = false;
        return _followsDependency[job] =
            DependenciesOf(job).Any(dependency => MayBeginAnew(dependency, JobState.Dead, LogIndex.Zero, new LogIndex(long.MaxValue)));
    }

    /// <summary>Whether an operation with this action processed the job between two indexes. True if the log is not known.</summary>
    private bool MayBeReached(BulkAction action, JobId job, LogIndex after, LogIndex through) =>
        Truth?.Shards[job.Shard.Value].Operations.Any(operation => operation.Action == action && operation.Processed.Exists(
            step => step.Sequence == job.Sequence && step.Index >= after.Value && step.Index <= through.Value)) ?? true;

    /// <summary>A newcomer under its key replaced the job, or a change gave it another time, from one index to another.</summary>
    /// <remarks>The call <paramref name="except"/> does not count.</remarks>
    public bool MayWaitAnew(JobId job, LogIndex from, LogIndex through, Operation? except = null) =>
        EnqueuesByJob[job].Any(pair => pair.Call != except && pair.Asked.Replaced == true && pair.Call.Index >= from && pair.Call.Index <= through)
        || CallsByJob[job].Any(call => call != except && call is { Kind: OperationKind.Change, IsTimed: true }
            && (call.IsOpen || (call.IsOk && call.Index >= from && call.Index <= through)))
        || (WasReplacedByFollowUp(job, from, through, except) ?? _replacing.Value.Any(call =>
            (call.IsOpen || call.Job?.Shard != job.Shard || (call.IsOk && call.Index >= from && call.Index <= through)) && MayReplace(call, job)));

    /// <summary>Whether the log shows a replacement that is not the call <paramref name="except"/>. Null if the log is not known.</summary>
    private bool? WasReplacedByFollowUp(JobId job, LogIndex from, LogIndex through, Operation? except) =>
        Truth?.Shards[job.Shard.Value].ReplacementsOf(job).Count(index => index >= from.Value && index <= through.Value) is { } count
            ? count > (except?.Jobs.Count(asked => asked.Replaced == true && asked.Job?.Key() == job) ?? 0)
            : null;

    /// <summary>A job that follows another one, also one of another shard, may take the place of this one. Which has which key only an enqueue tells.</summary>
    private bool MayReplace(Operation call, JobId job) => call.FollowUps.Any(followUp => followUp.Job.OnConflict == ConflictChoice.Replace
        && (!EnqueuesByJob[job].Any() || EnqueuesByJob[job].Any(pair => pair.Asked.UniqueKey == followUp.Job.Key)));

    /// <summary>The grants that clients were told of, by job, in the order of the log, without replays.</summary>
    public ILookup<JobId, (Operation Call, Grant Grant)> GrantsByJob => _grantsByJob.Value;

    /// <summary>The accepted enqueues that name a job, in the order of the log.</summary>
    public ILookup<JobId, (Operation Call, AskedJob Asked)> EnqueuesByJob => _enqueuesByJob.Value;

    /// <summary>Somebody had the job between two grants, and whoever asked got no answer: how that lease ended decides about the later one.</summary>
    public bool WasLeasedBetween(JobId job, Grant earlier, Grant later) =>
        Truth?.GrantsByJob[job.Key()].Any(other => other.Fence > earlier.Fence && other.Fence < later.Fence) == true;

    /// <summary>The stamp of an entry where something else than <see cref="Truth"/> knows it, Unix ms.</summary>
    public Func<ShardId, LogIndex, long>? Stamps { get; init; }

    /// <summary>The stamp of an entry, Unix ms; null where the log is not known.</summary>
    public long? StampOf(JobId job, LogIndex index) => Stamps?.Invoke(job.Shard, index) ?? Truth?.StampOf(job.Shard, index);
}
