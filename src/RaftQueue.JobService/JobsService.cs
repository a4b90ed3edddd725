using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Enqueues, reads, cancels, retries, changes and completes jobs. Thread-safe.</summary>
public sealed class JobsService(Node node, AccessService access)
{
    private readonly DependencyService _dependencies = new(node);

    public JobsService(Node node)
        : this(node, new AccessService(node)) { }

    /// <summary>Returns whether an enqueue would wait for capacity if the queue were full.</summary>
    public bool WaitsWhenFull(Caller caller, byte[] queue) => node.WaitsWhenFull(ShardOf(queue), queue);

    /// <summary>Enqueues jobs atomically, after checking their dependencies in other shards.</summary>
    /// <param name="waitMs">The maximum time to wait for capacity if the queue has <c>onFull: wait</c>.</param>
    /// <param name="aborted">Abandons the request if it is still waiting for capacity.</param>
    public async ValueTask<EnqueueOutcome> EnqueueAsync(Caller caller, NewJobs jobs, long waitMs, CancellationToken aborted)
    {
        ShardId shard = ShardOf(jobs.Queue);
        ReadOnlyMemory<byte> body = jobs.BodyFor(caller);
        caller.RequireQueue(jobs.Queue);
        jobs.Privileges.Authorize(caller);
        bool? areParentsLeased = jobs.Privileges.Parents is { } parents
            ? await _dependencies.CheckParentsAsync(caller, parents).ConfigureAwait(false)
            : false;
        if (areParentsLeased is null)
            return new EnqueueOutcome(CommandOutcome.NotApplied(shard, NotAppliedReason.NoLeader), jobs.IsSingle);
        List<(int Job, JobId Id)>? missing = null;
        IEnumerable<JobId>? held = null;
        // The command does not require that the dependencies of a duplicate exist. If the duplicate's key is freed and the job is
        // created after all, it could receive the retained result of a removed job, whose queue is no longer known.
        bool checksAll = caller.IsRestricted && jobs.MayFreeKeys;
        if ((checksAll ? jobs.Dependencies : jobs.DependenciesOutside(shard)) is { Count: > 0 } others)
        {
            // An enqueue command can check only its own shard, so the other shards first retain the outcomes of their jobs. Even
            // if the outcome of that step is unknown, the enqueue itself has not been submitted and is therefore not applied.
            var ids = new HashSet<JobId>();
            if (await _dependencies.HoldAsync(caller, others.Select(one => one.Id), ids).ConfigureAwait(false) is { } failed)
            {
                NotAppliedReason reason = failed.Kind == OutcomeKind.NotApplied ? failed.Reason : NotAppliedReason.NoLeader;
                return new EnqueueOutcome(CommandOutcome.NotApplied(shard, reason), jobs.IsSingle);
            }

            // A request with missing dependencies is still submitted, because only the shard knows whether it is a retry of a
            // successful request or a duplicate of an existing unique job.
            missing = MissingDependencies.Among(others, ids);
            held = others.Select(one => one.Id).Except(ids);
            if (missing.Count > 0)
                body = MissingDependencies.Replace(body.Span, ids);
        }

        body = node.WithRemoteUsage(shard, body, areParentsLeased.Value, jobs.Queue);
        using CancellationTokenSource? wait = access.AnonymousWaits.Watch(
            caller,
            WaitsWhenFull(caller, jobs.Queue) ? waitMs : 0,
            aborted
        );
        CommandOutcome outcome = await node.EnqueueAsync(shard, jobs.Queue, body, waitMs, wait?.Token ?? aborted)
            .ConfigureAwait(false);
        if (held is not null)
            await _dependencies.EndHoldsAsync(WithoutSubscription(held, shard, outcome)).ConfigureAwait(false);
        if (outcome.Kind == OutcomeKind.NotApplied)
            access.RejectIfTokenIsMissing(caller);
        return new EnqueueOutcome(caller.ThrowIfDenied(outcome), jobs.IsSingle)
        {
            Missing = missing,
            HistoryShare = HistoryShare.Describe(node, jobs.Queue, outcome),
        };
    }

    /// <summary>
    /// Reads a job as an encoded <see cref="JobView"/>, waiting up to <paramref name="waitMs"/> for it to finish. If
    /// <paramref name="aborted"/> is signaled during the wait, the read is undecided.
    /// </summary>
    public async ValueTask<ReadOutcome> GetAsync(
        Caller caller,
        JobId id,
        long waitMs,
        ReadConsistency consistency,
        CancellationToken aborted
    )
    {
        // Without the first check, the time of the denial would reveal when the job finished.
        if (waitMs > 0 && !caller.IsUnchecked)
            JobAccess.RequireRead(
                caller,
                await node.ReadJobAsync(id, withPayload: false, 0, consistency, aborted).ConfigureAwait(false)
            );
        using CancellationTokenSource? wait = access.AnonymousWaits.Watch(caller, waitMs, aborted);
        ReadOutcome read = await node.ReadJobAsync(id, withPayload: true, waitMs, consistency, wait?.Token ?? aborted)
            .ConfigureAwait(false);
        JobAccess.RequireRead(caller, read);
        return read;
    }

    /// <summary>Returns whether the job that <see cref="GetAsync"/> has found is in a final state.</summary>
    public static bool IsFinished(in ReadOutcome read) =>
        JobAccess.ViewOf(read).State is JobState.Succeeded or JobState.Dead or JobState.Cancelled;

    /// <summary>Returns a job's state, or null if it is unknown or in a queue that the caller may not use.</summary>
    public async Task<JobState?> PeekStateAsync(Caller caller, JobId id)
    {
        ReadOutcome read = await node.ReadJobAsync(
                id,
                withPayload: false,
                0,
                ReadConsistency.Linearizable,
                CancellationToken.None
            )
            .ConfigureAwait(false);
        return read.Decided && read.Found && JobAccess.ViewOf(read) is var job && caller.MayUse(job.Queue) ? job.State : null;
    }

    /// <summary>
    /// Explains a rejected retry, without naming a queue that the caller may not use. Returns null if the job cannot be read.
    /// </summary>
    public async Task<RetryObstacle?> FindRetryObstacleAsync(Caller caller, JobId id, ResultCode code, bool force)
    {
        RetryObstacle? obstacle = null;
        ReadOutcome read = await node.ReadAsync(id.Shard, ReadConsistency.Linearizable, id, (store, job, _) =>
                (obstacle = store.Bulk.FindRetryObstacle(job, code, force)) is not null
            )
            .ConfigureAwait(false);
        if (!read.Decided || obstacle is null || !caller.MayUse(obstacle.Queue))
            return null;
        return caller.MayUse(obstacle.MovedToQueue) ? obstacle : obstacle with { MovedToQueue = [], MovedToJob = null };
    }

    /// <summary>Cancels a job. If <paramref name="ifVersion"/> is set, the job must have that version.</summary>
    /// <param name="force">Whether to end the job's lease.</param>
    public Task<JobOutcome> CancelAsync(Caller caller, JobId id, long? ifVersion, bool force = false) =>
        CancelOrRetryAsync(caller, CommandType.Cancel, id, ifVersion, key: null, force);

    /// <summary>Runs a finished job again. If <paramref name="ifVersion"/> is set, the job must have that version.</summary>
    /// <param name="resumeState">The JSON text that replaces the job's resume state, or null to keep it.</param>
    public Task<JobOutcome> RetryAsync(
        Caller caller,
        JobId id,
        long? ifVersion,
        IdempotencyKey? key,
        bool force = false,
        byte[]? resumeState = null,
        MessageChoice messages = default
    ) => CancelOrRetryAsync(caller, CommandType.Retry, id, ifVersion, key, force, resumeState, messages);

    public async Task<JobOutcome> ChangeAsync(Caller caller, JobChange change)
    {
        if (change.SetsPayload)
            caller.RequireEditing();
        return await AuthorizeAsync(caller, node.SubmitAsync(caller, change.Id.Shard, CommandType.Change, change.Body))
            .ConfigureAwait(false);
    }

    /// <summary>Finishes an external job.</summary>
    public Task<JobOutcome> CompleteAsync(Caller caller, JobCompletion completion) =>
        AuthorizeAsync(caller, node.SubmitAsync(caller, completion.Id.Shard, CommandType.Complete, completion.Body));

    private async Task<JobOutcome> CancelOrRetryAsync(
        Caller caller,
        CommandType type,
        JobId id,
        long? ifVersion,
        IdempotencyKey? key,
        bool force,
        byte[]? resumeState = null,
        MessageChoice messages = default
    )
    {
        if (resumeState is not null)
            caller.RequireEditing();
        using var body = new PooledBuffer(256);
        CancelOrRetryCommand.Write(
            new MessagePackWriter(body),
            IdempotencyKey.EnvelopeOf(key),
            id,
            ifVersion,
            force,
            resumeState,
            messages
        );
        return await AuthorizeAsync(caller, node.SubmitAsync(caller, id.Shard, type, body)).ConfigureAwait(false);
    }

    /// <summary>
    /// The state machine returns a stored response without checking the job's queue. An idempotency key belongs to the token's
    /// name, so a secret with other queues may have stored it.
    /// </summary>
    private static async Task<JobOutcome> AuthorizeAsync(Caller caller, ValueTask<CommandOutcome> submitted)
    {
        var result = new JobOutcome(await submitted.ConfigureAwait(false));
        if (!caller.IsRestricted || result.Outcome.ReplayedIndex() is null)
            return result;
        MessagePackReader reader = result.OpenJob();
        Invariant.That(JobView.TryRead(ref reader, out JobView job), "a stored response can be read");
        return caller.MayUse(job.Queue) ? result : throw caller.Outside("The job");
    }

    /// <summary>Returns the held jobs to which the shard of an enqueue with this outcome certainly does not subscribe.</summary>
    private static IEnumerable<JobId> WithoutSubscription(IEnumerable<JobId> held, ShardId shard, in CommandOutcome outcome)
    {
        if (outcome is { Kind: OutcomeKind.Unknown } or { Code: ResultCode.DuplicateRequest })
            return [];
        bool isNew = outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok } && outcome.ReplayedIndex() is null;
        return isNew ? held.Where(id => id.Shard == shard) : held;
    }

    private ShardId ShardOf(byte[] queue) => QueueName.ShardOf(queue, node.Shards.Count);
}
