using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>The input of the checkers: all calls, the log if it is known, and each node's jobs at the end of the run.</summary>
public sealed partial class RunRecord
{
    private readonly Lazy<ILookup<JobId, Operation>> _callsByJob;
    private readonly Lazy<ILookup<JobId, (Operation Call, Grant Grant)>> _grantsByJob;
    private readonly Lazy<ILookup<JobId, (Operation Call, RequestedJob Requested)>> _enqueuesByJob;
    private readonly Lazy<Dictionary<(ShardId Shard, ulong Fence), long>> _failures;
    private readonly Lazy<ILookup<(OperationKind Kind, string Queue), Operation>> _byQueue;
    private readonly Lazy<List<Operation>> _replacing;
    private readonly Lazy<ILookup<(BulkAction Action, ShardId Shard), Operation>> _bulks;

    public RunRecord(History history)
    {
        History = history;
        _callsByJob = new(() =>
            history
                .Operations.Where(operation => operation.Job is not null)
                .OrderBy(operation => operation.Place)
                .ToLookup(operation => operation.Job!.Value.Key())
        );
        _grantsByJob = new(() =>
            history
                .Grants.Where(pair => !pair.Call.Replayed)
                .OrderBy(pair => pair.Call.Index.Value)
                .ToLookup(pair => pair.Grant.Job.Key())
        );
        _enqueuesByJob = new(() =>
            history
                .Ok(OperationKind.Enqueue)
                .SelectMany(call => call.Jobs.Where(asked => asked.Job is not null).Select(asked => (call, asked)))
                .OrderBy(pair => pair.call.Index.Value)
                .ToLookup(pair => pair.asked.Job!.Value.Key())
        );
        _replacing = new(() =>
            [
                .. history.Operations.Where(call =>
                    call.FollowUps.Any(followUp => followUp.Job.OnConflict == ConflictChoice.Replace)
                ),
            ]
        );
        _byQueue = new(() =>
            history
                .Operations.Where(operation =>
                    operation.Kind is OperationKind.Purge or OperationKind.Redrive or OperationKind.DeleteQueue
                    && (operation.IsOk || operation.IsOpen)
                )
                .ToLookup(operation => (operation.Kind, operation.Queue))
        );
        _bulks = new(() =>
            history
                .Operations.Where(operation => operation.Kind == OperationKind.Bulk && (operation.IsOk || operation.IsOpen))
                .ToLookup(operation => (operation.Action, operation.Shard))
        );
        _failures = new(() =>
        {
            var failures = new Dictionary<(ShardId, ulong), long>();
            foreach ((_, Grant grant) in history.Grants)
                failures.TryAdd((grant.Job.Shard, grant.Fence), grant.Failures);
            return failures;
        });
    }

    public History History { get; }

    /// <summary>Receives the exemptions that the checkers use.</summary>
    public Exemptions Exemptions { get; init; } = new();

    /// <summary>
    /// Returns the fewest failures that the job can have once this lease has failed, or null if no client received the lease.
    /// </summary>
    public long? FailuresAfter(JobId job, ulong fence)
    {
        if (!_failures.Value.TryGetValue((job.Shard, fence), out long before))
            return null;
        bool mayHaveProgressed = CallsByJob[job.Key()]
            .Any(call => call.Fence == fence && call.Resume is { Progressed: true } && (call.TokenAccepted || call.IsOpen));
        return mayHaveProgressed ? 1 : before + 1;
    }

    /// <summary>
    /// Returns the job's retry policy: the one in its enqueue request, otherwise its queue's default at that time. Returns null
    /// if the policy is unknown.
    /// </summary>
    public RetryPolicy? RetryOf(JobId job)
    {
        (Operation? creator, RequestedJob? asked) = EnqueuesByJob[job.Key()].FirstOrDefault(pair => pair.Requested.Created);
        if (asked?.Retry is { } own)
            return own;
        if (Truth is { } truth)
            return truth.Shards[job.Shard.Value].RetryOf(job);
        bool mayHaveDefault =
            creator is null || History.Operations.Any(call => call.Kind == OperationKind.PutQueue && call.Queue == creator.Queue);
        return mayHaveDefault ? null : Model.ModelBackOff.BuiltIn;
    }

    /// <summary>
    /// The result of replaying the Raft logs, which shows what happened to calls with an unknown outcome. Null if only the client
    /// history is known.
    /// </summary>
    public GroundTruth? Truth { get; init; }

    /// <summary>
    /// Each node's jobs at the end of the run, after all faults had healed and the queues were drained; empty if the jobs were
    /// not collected.
    /// </summary>
    public IReadOnlyDictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>> FinalJobs { get; init; } =
        new Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>>();

    /// <summary>
    /// All jobs at a time when all work was done and no message between shards was in flight; null if there was no such time.
    /// </summary>
    public IReadOnlyDictionary<JobId, JobSnapshot>? IdleJobs { get; init; }

    /// <summary>Returns how many ms the timestamp of an entry lags real time, or 0 if unknown.</summary>
    /// <remarks>
    /// A leader may lag if the clocks around it are wrong. The next leader catches up in one step, so a lease or delay that
    /// started during the lag appears shorter by that amount.
    /// </remarks>
    public Func<ShardId, LogIndex, long> LagMs { get; init; } = static (_, _) => 0;

    /// <summary>
    /// The slowest rate at which cluster time advances relative to real time, because clock corrections change its rate by at
    /// most 10%.
    /// </summary>
    public const double SlowestTime = 0.9;

    /// <summary>
    /// The minimum number of real seconds that one second of cluster time, and so a 1 s lease, lasts in this run.
    /// </summary>
    public double SlowestClock { get; init; } = SlowestTime;

    public long IdempotencyWindowMs { get; init; } = new ReplicatedSettings().IdempotencyWindowMs;

    /// <summary>
    /// Whether this run's idempotency key table is so small that the keys of acks, nacks and other calls that finish work may not
    /// be stored.
    /// </summary>
    public bool HasFewKeys { get; init; }

    /// <summary>The time at which the test had removed all injected faults, or null if the run had no such phase.</summary>
    public long? HealedNs { get; init; }

    /// <summary>
    /// The liveness deadline: the cluster must acknowledge a call within this many nanoseconds after <see cref="HealedNs"/>.
    /// </summary>
    public long RecoveryNs { get; init; } = long.MaxValue;

    /// <summary>The calls on each job, in log order.</summary>
    public ILookup<JobId, Operation> CallsByJob => _callsByJob.Value;

    /// <summary>Returns the purges, redrives or queue deletions that may have affected a job.</summary>
    /// <remarks>
    /// These are the calls on the job's queue whose outcome is unknown or that were accepted after the job was created. For a job
    /// that no call created (a dead letter or a scheduled job), calls on any queue count.
    /// </remarks>
    public IEnumerable<Operation> QueueOperationsAffecting(OperationKind kind, JobId job) =>
        EnqueuesByJob[job.Key()].FirstOrDefault(pair => pair.Requested.Created).Call is { } creator
            ? _byQueue.Value[(kind, creator.Queue)].Where(operation => operation.IsOpen || operation.Index >= creator.Index)
            : _byQueue.Value.Where(queue => queue.Key.Kind == kind).SelectMany(queue => queue);

    /// <summary>
    /// Returns the bulk changes that may have applied an action to a job: those on all queues, and those on the job's queue whose
    /// outcome is unknown or that were accepted after the job was created. Returns none if the log shows that no such change
    /// selected the job.
    /// </summary>
    public IEnumerable<Operation> BulkChangesAffecting(BulkAction action, JobId job)
    {
        Operation? creator = EnqueuesByJob[job.Key()].FirstOrDefault(pair => pair.Requested.Created).Call;
        bool isSelected = Truth
            ?.Shards[job.Shard.Value]
            .Operations.Any(operation =>
                operation.Action == action && operation.Selected.Exists(selected => selected.Sequence == job.Sequence)
            )
            ?? true;
        if (!isSelected)
            return [];
        return _bulks
            .Value[(action, job.Shard)]
            .Where(change =>
                creator is null
                || (
                    change.Filter?.Queue is not { } queue
                    || queue == creator.Queue && (change.IsOpen || change.Index >= creator.Index)
                )
            );
    }

    /// <summary>Returns whether a finished job may have been made ready again (revived) between two log indexes.</summary>
    /// <remarks>
    /// A manual retry revives a job in any final state, a bulk retry revives a dead or cancelled job, and a redrive revives a
    /// dead job. A dead or cancelled job may also be revived together with one of its dependencies.
    /// </remarks>
    /// <param name="end">The final state in which the job was seen or was left by a call.</param>
    /// <param name="after">The index at which the job was in that state.</param>
    /// <param name="through">The last index to consider.</param>
    public bool MayHaveBeenRevived(JobId job, JobState end, LogIndex after, LogIndex through) =>
        MayHaveBeenRetriedDirectly(job, end, after, through)
        || (end != JobState.Succeeded && MayFollowRetriedDependency(job.Key()));

    /// <summary>Like <see cref="MayHaveBeenRevived"/>, but ignores retries of the job's dependencies.</summary>
    public bool MayHaveBeenRetriedDirectly(JobId job, JobState end, LogIndex after, LogIndex through)
    {
        bool isManualRetry = MayHaveBeenRetriedById(job, after, through);
        if (isManualRetry || end == JobState.Succeeded)
            return isManualRetry;
        IEnumerable<Operation> bulkRetries = BulkChangesAffecting(BulkAction.Retry, job);
        if (end == JobState.Dead)
            bulkRetries = bulkRetries.Concat(QueueOperationsAffecting(OperationKind.Redrive, job));
        return bulkRetries.Any(call => call.IsOpen || call.Index <= through)
            && MayHaveBeenProcessed(BulkAction.Retry, job, after, through);
    }

    /// <summary>
    /// Returns whether a client's "Retry now" may have ended the job's backoff between two log indexes. If the log is known, the
    /// operation must have selected the job, and have reached it in that range.
    /// </summary>
    public bool MayHaveBeenRetriedNow(JobId job, LogIndex after, LogIndex through) =>
        BulkChangesAffecting(BulkAction.RetryNow, job).Any(call => call.IsOpen || call.Index <= through)
        && MayHaveBeenProcessed(BulkAction.RetryNow, job, after, through);

    public bool MayHaveBeenRetriedById(JobId job, LogIndex after, LogIndex through) =>
        CallsByJob[job.Key()]
            .Any(call =>
                call.Kind == OperationKind.Retry && (call.IsOpen || (call.IsOk && call.Index >= after && call.Index <= through))
            );

    /// <summary>
    /// Returns whether a bulk operation with this action processed the job between two log indexes. Returns true if the log is
    /// not known, because it cannot be ruled out.
    /// </summary>
    private bool MayHaveBeenProcessed(BulkAction action, JobId job, LogIndex after, LogIndex through) =>
        Truth
            ?.Shards[job.Shard.Value]
            .Operations.Any(operation =>
                operation.Action == action
                && operation.Processed.Exists(step =>
                    step.Sequence == job.Sequence && step.Index >= after.Value && step.Index <= through.Value
                )
            )
        ?? true;

    /// <summary>
    /// Returns whether the job may have been given a new due time between two log indexes, either by an enqueue that replaced it
    /// under its unique key or by a request that edited the job.
    /// </summary>
    /// <remarks>The call <paramref name="except"/> is ignored.</remarks>
    public bool MayHaveNewDueTime(JobId job, LogIndex from, LogIndex through, Operation? except = null) =>
        MayHaveBeenReplaced(job, from, through, except)
        || CallsByJob[job]
            .Any(call =>
                call != except
                && call is { Kind: OperationKind.Change, IsTimed: true }
                && (call.IsOpen || (call.IsOk && call.Index >= from && call.Index <= through))
            );

    /// <summary>Returns whether the job may have been replaced under its unique key between two log indexes.</summary>
    /// <remarks>The call <paramref name="except"/> is ignored.</remarks>
    public bool MayHaveBeenReplaced(JobId job, LogIndex from, LogIndex through, Operation? except = null) =>
        EnqueuesByJob[job]
            .Any(pair =>
                pair.Call != except && pair.Requested.Replaced == true && pair.Call.Index >= from && pair.Call.Index <= through
            )
        || (
            WasReplacedByFollowUp(job, from, through, except)
            ?? _replacing.Value.Any(call =>
                (call.IsOpen || call.Job?.Shard != job.Shard || (call.IsOk && call.Index >= from && call.Index <= through))
                && MayReplace(call, job)
            )
        );

    /// <summary>
    /// Returns whether the log shows that the job was replaced under its unique key between two indexes, other than by the call
    /// <paramref name="except"/>. Returns null if the log is not known.
    /// </summary>
    private bool? WasReplacedByFollowUp(JobId job, LogIndex from, LogIndex through, Operation? except) =>
        Truth?.Shards[job.Shard.Value].ReplacementsOf(job).Count(index => index >= from.Value && index <= through.Value)
            is { } count
            ? count > (except?.Jobs.Count(asked => asked.Replaced == true && asked.Job?.Key() == job) ?? 0)
            : null;

    /// <summary>
    /// Returns whether a follow-up job that the call enqueues, possibly from another shard, may replace this job by using the
    /// same unique key. If the history lacks the job's enqueue, its key is unknown and any replacing follow-up counts.
    /// </summary>
    private bool MayReplace(Operation call, JobId job) =>
        call.FollowUps.Any(followUp =>
            followUp.Job.OnConflict == ConflictChoice.Replace
            && (!EnqueuesByJob[job].Any() || EnqueuesByJob[job].Any(pair => pair.Requested.UniqueKey == followUp.Job.Key))
        );

    /// <summary>
    /// The leases returned to clients, by job, in log order, excluding idempotent replays of an earlier response.
    /// </summary>
    public ILookup<JobId, (Operation Call, Grant Grant)> GrantsByJob => _grantsByJob.Value;

    /// <summary>
    /// For each job, the accepted enqueue calls whose response contained its id, as a new job or as a duplicate, in log order.
    /// </summary>
    public ILookup<JobId, (Operation Call, RequestedJob Requested)> EnqueuesByJob => _enqueuesByJob.Value;

    /// <summary>
    /// Returns whether the log contains a lease of the job that no client received, between two leases that clients did receive.
    /// If so, the earliest valid start of <c>later</c> depends on that unreported lease instead of on <c>earlier</c>.
    /// </summary>
    public bool WasLeasedBetween(JobId job, Grant earlier, Grant later) =>
        Truth?.GrantsByJob[job.Key()].Any(other => other.Fence > earlier.Fence && other.Fence < later.Fence) == true;

    /// <summary>An optional source of entry timestamps (Unix ms) that takes precedence over <see cref="Truth"/>.</summary>
    public Func<ShardId, LogIndex, long>? Stamps { get; init; }

    /// <summary>Returns the timestamp of an entry in Unix ms, or null if the log is not known.</summary>
    public long? StampOf(JobId job, LogIndex index) => Stamps?.Invoke(job.Shard, index) ?? Truth?.StampOf(job.Shard, index);
}
