using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Leases jobs, and finishes, extends and releases leases. Thread-safe.</summary>
public sealed class LeaseService(Node node, AccessService access)
{
    private readonly WeightedQueueSelector _selector = new();
    private readonly DependencyService _dependencies = new(node);

    public LeaseService(Node node)
        : this(node, new AccessService(node)) { }

    /// <summary>
    /// Applies the acks and nacks that the request carries, then leases jobs. If <paramref name="aborted"/> is signaled, the
    /// granted jobs are released, unless they were granted under an idempotency key, because a retry may already have received
    /// them. The request's buffers may be reused as soon as this method returns its task.
    /// </summary>
    public async Task<LeaseOutcome> LeaseAsync(Caller caller, LeaseParameters request, CancellationToken aborted)
    {
        foreach (byte[] queue in request.Queues)
            caller.RequireQueue(queue);
        List<LeaseSegment> segments = request.Segments(caller, node.Shards.Count, _selector);
        if (request.Finish.Count == 0)
        {
            CommandOutcome only = await PollAsync(caller, segments, WaitMsOf(caller, request), aborted).ConfigureAwait(false);
            only = await RepeatIfDiscardedAsync(only, segments, aborted).ConfigureAwait(false);
            return OutcomeOf(request, caller.ThrowIfDenied(only), []);
        }

        List<(ShardId, ReadOnlyMemory<byte>)>[] commands = [.. request.Finish.Select(batch => batch.TakeCommands(caller))];
        bool maySubmit = await TryAuthorizeAsync(caller, request.Finish).ConfigureAwait(false);

        // Submit the finished jobs' outcomes and a first lease attempt together, so that they can share one entry of the
        // log. Applying the outcomes may make more jobs available, so the request only starts waiting for a job afterwards.
        Task<LeaseVerbResults>[] finishing;
        Task<CommandOutcome> leasing;
        using (var group = new RequestGroup(node))
        {
            finishing = [.. request.Finish.Select((batch, i) => SubmitAsync(batch, commands[i], maySubmit, group))];
            leasing = node.LeaseAsync(segments, waitMs: 0, aborted, group).AsTask();
        }

        CommandOutcome leased = await leasing.ConfigureAwait(false);
        LeaseVerbResults[] finished = await Task.WhenAll(finishing).ConfigureAwait(false);
        if (leased is { Kind: OutcomeKind.Applied, Code: ResultCode.Empty })
        {
            long waitMs = finished.All(static result => result.AreOk) ? WaitMsOf(caller, request) : 0;
            leased = await PollAsync(caller, segments, waitMs, aborted).ConfigureAwait(false);
        }

        leased = await RepeatIfDiscardedAsync(leased, segments, aborted).ConfigureAwait(false);
        LeaseOutcome outcome = OutcomeOf(request, leased, finished);
        RevokeIfAbandoned(caller, outcome, aborted);
        return outcome;
    }

    /// <summary>
    /// Releases the granted jobs if the client has disconnected and cannot get them by retrying. Returns whether it did. A
    /// protocol that does more work between leasing and responding calls this before it sends any part of the grant.
    /// </summary>
    public bool RevokeIfAbandoned(Caller caller, in LeaseOutcome outcome, CancellationToken aborted)
    {
        if (!aborted.IsCancellationRequested || outcome.HasKey || !outcome.IsGrant)
            return false;
        Revoke(caller, outcome);
        return true;
    }

    /// <summary>
    /// Delays a graceful stop until the result is disposed. A protocol that needs further requests to deliver a leased job calls
    /// this before it leases.
    /// </summary>
    public IDisposable BeginDelivery(Caller caller) => node.DelayStop();

    /// <summary>Releases granted jobs of which no part has reached the client.</summary>
    public void Revoke(Caller caller, in LeaseOutcome outcome) => node.Revoke(outcome.Leased.Shard, outcome.Leased.Result.Span);

    /// <summary>
    /// Submits the batch's commands to all shards concurrently. Its buffers may be reused as soon as this method returns its
    /// task.
    /// </summary>
    public async Task<LeaseVerbResults> FinishAsync(Caller caller, LeaseVerbBatch batch)
    {
        List<(ShardId, ReadOnlyMemory<byte>)> commands = batch.TakeCommands(caller);
        bool maySubmit = batch.FollowUps is null || await TryAuthorizeAsync(caller, [batch]).ConfigureAwait(false);
        LeaseVerbResults results = await SubmitAsync(batch, commands, maySubmit).ConfigureAwait(false);
        if (results.CommonFailure is { } failure)
            caller.ThrowIfDenied(failure);
        return results;
    }

    /// <summary>
    /// Like <see cref="FinishAsync"/>, but also reports for each lease that could not be extended whether its job died by the
    /// expiry. The worker must then finish the job instead of stopping it, and its token may not be allowed to read the job.
    /// </summary>
    public async Task<LeaseVerbResults> FinishForWorkerAsync(Caller caller, LeaseVerbBatch batch)
    {
        LeaseVerbResults results = await FinishAsync(caller, batch).ConfigureAwait(false);
        if (batch.Extended is null || results.AreOk)
            return results;
        foreach (
            IGrouping<ShardId, (int Index, LeaseToken Lease)> lost in batch
                .Extended.Where(each => results.Tokens[each.Index].State == LeaseVerbState.LeaseLost)
                .GroupBy(each => each.Lease.Job.Shard)
        )
        {
            LeaseToken[] leases = [.. lost.Select(each => each.Lease)];
            ReadOutcome read = await node.ReadAsync(lost.Key, ReadConsistency.Linearizable, leases, static (store, all, into) =>
                {
                    foreach (LeaseToken lease in all)
                        into.Write([store.AwaitsLateAck(lease) ? (byte)1 : (byte)0]);
                    return true;
                })
                .ConfigureAwait(false);
            foreach ((int position, (int index, _)) in lost.Index())
            {
                // Without the read, the worker must ask again. The extend changed nothing, so repeating it is safe.
                LeaseVerbResult result = read.Decided
                    ? new(LeaseVerbState.LeaseLost) { MayFinish = read.Result.Span[position] != 0 }
                    : new(LeaseVerbState.NotApplied);
                results.Replace(index, result);
            }
        }

        return results;
    }

    /// <summary>
    /// Reads a job without its payload and result, so that a worker can find out what became of its lease. Unlike
    /// <see cref="JobsService.GetAsync"/>, this needs only the <c>work</c> role.
    /// </summary>
    public async ValueTask<ReadOutcome> ReadJobAsync(Caller caller, JobId id, CancellationToken aborted)
    {
        ReadOutcome read = await node.ReadJobAsync(id, withPayload: false, waitMs: 0, ReadConsistency.Linearizable, aborted)
            .ConfigureAwait(false);
        return !read.Found || caller.MayUse(JobAccess.ViewOf(read).Queue) ? read : throw caller.Outside("The job");
    }

    /// <summary>
    /// A request that may not wait still gets the ready jobs. An empty response would make it poll again at once.
    /// </summary>
    private async ValueTask<CommandOutcome> PollAsync(
        Caller caller,
        List<LeaseSegment> segments,
        long waitMs,
        CancellationToken aborted
    )
    {
        bool isDenied = waitMs > 0 && ILongPollAdmission.Current?.TryBeginLongPoll(LongPollKind.Lease) == false;
        using CancellationTokenSource? wait = access.AnonymousWaits.Watch(caller, waitMs, aborted);
        CommandOutcome outcome = await node.LeaseAsync(segments, isDenied ? 0 : waitMs, wait?.Token ?? aborted)
            .ConfigureAwait(false);
        if (wait is not null && access.HasTokens)
        {
            // The state machine accepts every command without a caller, so it may have granted jobs since the first token.
            if (outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok })
                node.Revoke(outcome.Shard, outcome.Result.Span);
            return CommandOutcome.Applied(outcome.Shard, outcome.Index, ResultCode.Unauthorized, default);
        }

        return isDenied && outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Empty }
            ? CommandOutcome.NotApplied(outcome.Shard, NotAppliedReason.TooManyLongPolls)
            : outcome;
    }

    /// <summary>Repeats a lease request whose grant did not fit into the response memory, once it does.</summary>
    private async ValueTask<CommandOutcome> RepeatIfDiscardedAsync(
        CommandOutcome first,
        List<LeaseSegment> segments,
        CancellationToken aborted
    )
    {
        if (
            first is not ({ Kind: OutcomeKind.Unknown } or { Reason: NotAppliedReason.ResponseMemoryFull })
            || ResponseAccount.Current is not { HasDiscarded: true } account
            || !await account.TryWaitAsync(aborted).ConfigureAwait(false)
        )
            return first;
        CommandOutcome second = await node.LeaseAsync(segments, waitMs: 0, aborted).ConfigureAwait(false);

        // If the first grant may still be leased, a failure of the repetition must not be reported as definite.
        bool hasSucceeded = second is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok or ResultCode.Empty };
        return hasSucceeded || first.Kind == OutcomeKind.NotApplied ? second : first;
    }

    private LeaseOutcome OutcomeOf(LeaseParameters request, CommandOutcome leased, LeaseVerbResults[] finished)
    {
        var outcome = new LeaseOutcome(leased, finished) { HasKey = request.Key is not null };
        return outcome.IsGrant ? outcome with { Gates = new(node.ClusterVersionOf(leased.Shard)) } : outcome;
    }

    /// <summary>Ends the wait when the caller's token expires, because the state machine checks only for revocations.</summary>
    private long WaitMsOf(Caller caller, LeaseParameters request) =>
        caller.Token?.ExpiresAtMs is { } expiresAtMs
            ? Math.Clamp(expiresAtMs - node.Clock.WallUnixMs, 0, request.WaitMs)
            : request.WaitMs;

    /// <summary>
    /// Authorizes the follow-up jobs of the batches, and prepares their waits. Returns false if that needs a leader and there is
    /// none.
    /// </summary>
    private async ValueTask<bool> TryAuthorizeAsync(Caller caller, IReadOnlyList<LeaseVerbBatch> batches)
    {
        foreach (LeaseVerbBatch batch in batches)
        {
            batch.FollowUps?.Authorize(caller);
            if (batch.FollowUps is not { Dependencies.Count: > 0 } followUps)
                continue;
            bool isAuthorized =
                !caller.IsRestricted
                || await _dependencies
                    .TryRequireAllAsync(caller, followUps.Dependencies, followUps.Missing)
                    .ConfigureAwait(false);
            if (!isAuthorized || !await _dependencies.TryPrepareWaitsAsync(caller, followUps).ConfigureAwait(false))
                return false;
        }

        return true;
    }

    /// <summary>Submits a batch's commands, or reports them as not applied unless <paramref name="maySubmit"/> is true.</summary>
    private async Task<LeaseVerbResults> SubmitAsync(
        LeaseVerbBatch batch,
        List<(ShardId Shard, ReadOnlyMemory<byte> Body)> commands,
        bool maySubmit,
        RequestGroup? group = null
    )
    {
        var sent = new List<Task<CommandOutcome>>(commands.Count);
        foreach ((ShardId shard, ReadOnlyMemory<byte> body) in commands)
        {
            ReadOnlyMemory<byte> command = batch.FollowUps is { Missing.Count: > 0 } or { NotExternal.Count: > 0 }
                ? MissingDependencies.ReplaceInFollowUps(batch.Verb, body.Span, batch.FollowUps)
                : body;
            if (batch.FollowUps is { } followUps)
                command = node.WithRemoteUsage(shard, command, followUps.Queues);
            sent.Add(
                maySubmit
                    ? node.SubmitOwnedAsync(shard, batch.Verb.ToCommand(), command, group).AsTask()
                    : Task.FromResult(CommandOutcome.NotApplied(shard, NotAppliedReason.NoLeader))
            );
        }

        var results = new LeaseVerbResults(batch, await Task.WhenAll(sent).ConfigureAwait(false));
        batch.FollowUps?.ExplainRejections(results);
        if (node.IsStray)
            results.RejectLostLeasesAsStray();
        return results;
    }
}
