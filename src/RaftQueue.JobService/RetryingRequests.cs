using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>
/// Submits requests for the front ends of other queue protocols, such as SQS and Faktory. While there is no leader, a request is
/// held and retried for up to 20 seconds, because the clients of these protocols tolerate few errors, and some exit their
/// process. Thread-safe.
/// </summary>
/// <param name="stopping">Signaled when the node is stopping, which ends all retries.</param>
public class RetryingRequests(Node node, LeaseService leases, IClock clock, CancellationToken stopping)
{
    private const long TimeoutMicroseconds = 20_000_000;
    private const int RetryDelayMs = 100;
    private const long CapacityWaitMs = 10_000;

    /// <summary>
    /// The minimum time that a lease request keeps retrying while there is no leader. An idle client polls again immediately, so
    /// a quicker empty response would cause a busy loop.
    /// </summary>
    private const long MinLeaseMicroseconds = 500_000;

    public Node Node => node;

    public long UnixMs => clock.WallUnixMs;

    /// <summary>
    /// Enqueues jobs. <paramref name="command"/> is an encoded <see cref="EnqueueCommand"/>, which must have an idempotency key
    /// because it may be sent more than once.
    /// </summary>
    public Task<CommandOutcome> EnqueueAsync(byte[] queue, ReadOnlyMemory<byte> command, CancellationToken aborted) =>
        RetryAsync(() => node.EnqueueAsync(ShardOf(queue), queue, command, CapacityWaitMs, aborted), IsDecided, aborted);

    /// <summary>Submits a command that is safe to apply twice.</summary>
    public Task<CommandOutcome> SubmitAsync(byte[] queue, CommandType type, byte[] command, CancellationToken aborted) =>
        SubmitAsync(ShardOf(queue), type, command, aborted);

    /// <inheritdoc cref="SubmitAsync(byte[], CommandType, byte[], CancellationToken)"/>
    public Task<CommandOutcome> SubmitAsync(ShardId shard, CommandType type, byte[] command, CancellationToken aborted) =>
        RetryAsync(() => node.SubmitAsync(shard, type, command, aborted), IsDecided, aborted);

    /// <summary>Finishes, extends or releases leases. The batch is rebuilt for each attempt.</summary>
    public async Task<IReadOnlyList<TokenResult>> FinishAsync(Func<TokenBatch> makeBatch, CancellationToken aborted)
    {
        return await RetryAsync(
                SendAsync,
                static tokens => !tokens.Any(static token => token.State is TokenState.NotApplied or TokenState.Unknown),
                aborted
            )
            .ConfigureAwait(false);

        async ValueTask<IReadOnlyList<TokenResult>> SendAsync()
        {
            using TokenBatch batch = makeBatch();
            return (await leases.FinishAsync(batch).ConfigureAwait(false)).Tokens;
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
    public async Task<LeaseOutcome> LeaseAsync(Func<long, LeaseParameters> createRequest, long waitMs, CancellationToken aborted)
    {
        long until = clock.MonotonicMicroseconds + (waitMs * 1000);
        long earliest = clock.MonotonicMicroseconds + MinLeaseMicroseconds;
        while (true)
        {
            long remainingMs = Math.Max(0, (until - clock.MonotonicMicroseconds) / 1000);
            LeaseOutcome outcome = await leases.LeaseAsync(createRequest(remainingMs), aborted).ConfigureAwait(false);
            if (
                !IsTransientFailure(outcome.Leased)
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

    protected ShardId ShardOf(byte[] queue) => QueueName.ShardOf(queue, node.Shards.Count);

    private static bool IsDecided(CommandOutcome outcome) =>
        (outcome.Kind == OutcomeKind.Applied && outcome.Code != ResultCode.DuplicateRequest)
        || outcome.Reason == NotAppliedReason.TooLarge;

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
