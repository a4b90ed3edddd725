using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>
/// Submits requests for the front ends of other queue protocols, such as SQS and Faktory. While there is no leader, a request is
/// held and retried for up to 20 seconds, because the clients of these protocols tolerate few errors, and some exit their
/// process. Thread-safe.
/// </summary>
/// <param name="stopping">Signaled when the node is stopping, which ends all retries.</param>
public sealed class RetryingRequests(NodeServices services, IClock clock, CancellationToken stopping)
{
    private const long TimeoutMicroseconds = 20_000_000;
    private const int RetryDelayMs = 100;
    private const long CapacityWaitMs = 10_000;

    /// <summary>
    /// The minimum time that a lease request keeps retrying while there is no leader. An idle client polls again immediately, so
    /// a quicker empty response would cause a busy loop.
    /// </summary>
    private const long MinLeaseMicroseconds = 500_000;

    public NodeServices Services => services;

    public long UnixMs => clock.WallUnixMs;

    /// <summary>Retries <see cref="AccessService.TryAdmitAsync"/> while there is no leader.</summary>
    public async ValueTask<bool> TryAdmitAsync(Caller caller, AccessPolicy policy, CancellationToken aborted) =>
        await services.Access.TryAdmitAsync(caller, policy).ConfigureAwait(false)
        || await RetryAsync(() => services.Access.TryAdmitAsync(caller, policy), static isAdmitted => isAdmitted, aborted)
            .ConfigureAwait(false);

    /// <summary>Enqueues jobs, which must have an idempotency key because they may be sent more than once.</summary>
    public Task<EnqueueOutcome> EnqueueAsync(Caller caller, NewJobs jobs, CancellationToken aborted) =>
        RetryAsync(
            () => services.Jobs.EnqueueAsync(caller, jobs, CapacityWaitMs, aborted),
            static result => IsDecided(result.Outcome),
            aborted
        );

    /// <summary>Retries a service call that is safe to apply twice until it has a definite outcome.</summary>
    public Task<T> SubmitAsync<T>(Func<Task<T>> submit, CancellationToken aborted)
        where T : ICommandResult =>
        RetryAsync(() => new ValueTask<T>(submit().WaitAsync(aborted)), static result => IsDecided(result.Outcome), aborted);

    /// <summary>
    /// Starts a bulk change in one shard after another, and stops at the first shard that fails. Each shard is retried
    /// separately, so that a shard that has started its part does not start it again.
    /// </summary>
    public async Task<ShardOutcomes> ChangeAllAsync(Caller caller, BulkChange change, CancellationToken aborted)
    {
        var outcomes = new List<CommandOutcome>();
        foreach (ShardId shard in services.Operations.ShardsOf(caller, change))
        {
            outcomes.Add(
                await RetryAsync(() => services.Operations.BeginPartAsync(caller, shard, change, aborted), IsDecided, aborted)
                    .ConfigureAwait(false)
            );
            if (outcomes[^1] is not { Kind: OutcomeKind.Applied, Code: ResultCode.Ok })
                break;
        }

        return new ShardOutcomes(outcomes);
    }

    /// <summary>
    /// Waits until this node's state includes every command that completed before the call. Returns false if a shard has no
    /// leader.
    /// </summary>
    public async Task<bool> TryCatchUpAsync(Caller caller, CancellationToken aborted)
    {
        for (int i = 0; i < services.ShardCount; i++)
        {
            var shard = new ShardId((ushort)i);
            ReadOutcome read = await ReadAsync(() => services.Lists.CatchUpAsync(shard, ReadConsistency.Linearizable), aborted)
                .ConfigureAwait(false);
            if (!read.Decided)
                return false;
        }

        return true;
    }

    /// <summary>Whether the node is stopping, in which case requests are not retried.</summary>
    public bool IsStopping => stopping.IsCancellationRequested;

    /// <summary>Retries <see cref="LeaseSearch.FindAsync"/> until it has a definite result.</summary>
    public Task<FoundLease> FindLeaseAsync(Caller caller, LeaseQuery query, CancellationToken aborted) =>
        RetryAsync(
            () => new ValueTask<FoundLease>(services.LeaseSearch.FindAsync(caller, query)),
            static found => found.FailedRead is null,
            aborted
        );

    /// <summary>Retries a read of several shards until all its results are definite.</summary>
    public Task<ReadOutcome[]> ReadAllAsync(Func<Task<ReadOutcome[]>> read, CancellationToken aborted) =>
        RetryAsync(
            () => new ValueTask<ReadOutcome[]>(read()),
            static outcomes => Array.TrueForAll(outcomes, static outcome => outcome.Decided),
            aborted
        );

    /// <summary>Finishes, extends or releases leases. The batch is rebuilt for each attempt.</summary>
    public async Task<IReadOnlyList<LeaseVerbResult>> FinishAsync(
        Caller caller,
        Func<LeaseVerbBatch> makeBatch,
        CancellationToken aborted
    )
    {
        return await RetryAsync(SendAsync, static tokens => tokens.All(IsDecided), aborted).ConfigureAwait(false);

        async ValueTask<IReadOnlyList<LeaseVerbResult>> SendAsync()
        {
            using LeaseVerbBatch batch = makeBatch();
            return (await services.Leases.FinishAsync(caller, batch).ConfigureAwait(false)).Tokens;
        }
    }

    /// <summary>Retries a read until it has a definite result.</summary>
    public Task<ReadOutcome> ReadAsync(Func<ValueTask<ReadOutcome>> read, CancellationToken aborted) =>
        RetryAsync(read, static outcome => outcome.Decided, aborted);

    /// <summary>
    /// Leases jobs, waiting up to <paramref name="waitMs"/> for one to become available. Transient failures are retried within
    /// that time and do not extend it. The outcome is a grant, an empty result or an error.
    /// </summary>
    /// <param name="createRequest">Creates the request, given the remaining wait in milliseconds.</param>
    /// <param name="aborted">Signaled when the client disconnects.</param>
    public async Task<LeaseOutcome> LeaseAsync(
        Caller caller,
        Func<long, LeaseParameters> createRequest,
        long waitMs,
        CancellationToken aborted
    )
    {
        long until = clock.MonotonicMicroseconds + (waitMs * 1000);
        long earliest = clock.MonotonicMicroseconds + MinLeaseMicroseconds;
        while (true)
        {
            long remainingMs = Math.Max(0, (until - clock.MonotonicMicroseconds) / 1000);
            LeaseOutcome outcome = await services
                .Leases.LeaseAsync(caller, createRequest(remainingMs), aborted)
                .ConfigureAwait(false);
            if (
                !IsTransientFailure(outcome.Leased)
                || outcome.Leased.Reason == NotAppliedReason.TooManyLongPolls
                || clock.MonotonicMicroseconds >= Math.Max(until, earliest)
                || stopping.IsCancellationRequested
            )
                return outcome;
            await Task.Delay(RetryDelayMs, aborted).ConfigureAwait(false);
        }
    }

    /// <summary>Returns whether the same command may succeed later.</summary>
    public static bool IsTransientFailure(in CommandOutcome outcome) =>
        outcome.Kind == OutcomeKind.Applied
            ? outcome.Code
                is ResultCode.DuplicateRequest
                    or ResultCode.StateFull
                    or ResultCode.IdempotencyFull
                    or ResultCode.OperationsFull
            : outcome.Reason != NotAppliedReason.TooLarge;

    private static bool IsDecided(CommandOutcome outcome) =>
        (outcome.Kind == OutcomeKind.Applied && outcome.Code != ResultCode.DuplicateRequest)
        || outcome.Reason is NotAppliedReason.TooLarge or NotAppliedReason.TooManyLongPolls or NotAppliedReason.Stray;

    private static bool IsDecided(LeaseVerbResult result) =>
        result.State is not (LeaseVerbState.NotApplied or LeaseVerbState.Unknown) || result.Reason == NotAppliedReason.Stray;

    /// <summary>Retries until the outcome is definite or the timeout elapses, and returns the last outcome.</summary>
    private async Task<T> RetryAsync<T>(Func<ValueTask<T>> send, Predicate<T> isDecided, CancellationToken aborted)
    {
        long until = clock.MonotonicMicroseconds + TimeoutMicroseconds;
        while (true)
        {
            T outcome = await send().ConfigureAwait(false);
            if (isDecided(outcome) || clock.MonotonicMicroseconds >= until || stopping.IsCancellationRequested)
                return outcome;
            await Task.Delay(RetryDelayMs, aborted).ConfigureAwait(false);
        }
    }
}
