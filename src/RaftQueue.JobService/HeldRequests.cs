using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>
/// Submits requests on behalf of clients of other queue protocols. While there is no leader, a request is held and retried for up
/// to 20 seconds, because these clients tolerate few errors, and some exit their process. Thread-safe.
/// </summary>
/// <param name="node">The node that received the request.</param>
/// <param name="leases">The node's lease service.</param>
/// <param name="clock">The node's clock.</param>
/// <param name="stopping">Signaled when the node is stopping, which ends all retries.</param>
public class HeldRequests(Node node, LeaseService leases, IClock clock, CancellationToken stopping)
{
    private const long PatienceMicroseconds = 20_000_000;
    private const int PauseMs = 100;
    private const long RoomWaitMs = 10_000;

    /// <summary>
    /// Without a leader, a lease request takes at least this long, because idle clients poll again immediately.
    /// </summary>
    private const long LeastLeaseMicroseconds = 500_000;

    public Node Node => node;

    public long UnixMs => clock.WallUnixMs;

    /// <summary>
    /// Enqueues jobs. <paramref name="command"/> is an encoded <see cref="EnqueueCommand"/>, which must have an idempotency key
    /// because it may be sent more than once.
    /// </summary>
    public Task<CommandOutcome> EnqueueAsync(byte[] queue, ReadOnlyMemory<byte> command, CancellationToken callerGone) =>
        HoldAsync(() => node.EnqueueAsync(ShardOf(queue), queue, command, RoomWaitMs, callerGone), IsDecided, callerGone);

    /// <summary>Submits a command that is safe to apply twice.</summary>
    public Task<CommandOutcome> SubmitAsync(byte[] queue, CommandType type, byte[] command, CancellationToken callerGone) =>
        SubmitAsync(ShardOf(queue), type, command, callerGone);

    /// <inheritdoc cref="SubmitAsync(byte[], CommandType, byte[], CancellationToken)"/>
    public Task<CommandOutcome> SubmitAsync(ShardId shard, CommandType type, byte[] command, CancellationToken callerGone) =>
        HoldAsync(() => node.SubmitAsync(shard, type, command, callerGone), IsDecided, callerGone);

    /// <summary>Finishes, extends or releases leases. The batch is rebuilt for each attempt.</summary>
    public async Task<IReadOnlyList<TokenResult>> FinishAsync(Func<TokenBatch> makeBatch, CancellationToken callerGone)
    {
        return await HoldAsync(SendAsync, static tokens => !tokens.Any(static token => token.State is TokenState.NotApplied or TokenState.Unknown), callerGone).ConfigureAwait(false);

        async ValueTask<IReadOnlyList<TokenResult>> SendAsync()
        {
            using TokenBatch batch = makeBatch();
            return (await leases.FinishAsync(batch).ConfigureAwait(false)).Tokens;
        }
    }

    /// <summary>Retries a read until it has a definite result.</summary>
    public Task<ReadOutcome> ReadAsync(Func<ValueTask<ReadOutcome>> read, CancellationToken callerGone) => HoldAsync(read, static outcome => outcome.Decided, callerGone);

    /// <summary>
    /// Waits for jobs. An outage does not prolong the wait; it simply yields no jobs. The outcome is a grant, an empty result or
    /// an error.
    /// </summary>
    /// <param name="order">Creates the request, given the remaining wait in milliseconds.</param>
    /// <param name="waitMs">How long to wait.</param>
    /// <param name="callerGone">Signaled when the client disconnects.</param>
    public async Task<LeaseOutcome> LeaseAsync(Func<long, LeaseOrder> order, long waitMs, CancellationToken callerGone)
    {
        long until = clock.MonotonicMicroseconds + (waitMs * 1000);
        long soonest = clock.MonotonicMicroseconds + LeastLeaseMicroseconds;
        while (true)
        {
            long leftMs = Math.Max(0, (until - clock.MonotonicMicroseconds) / 1000);
            LeaseOutcome outcome = await leases.LeaseAsync(order(leftMs), callerGone).ConfigureAwait(false);
            if (!IsRefusedForNow(outcome.Leased) || clock.MonotonicMicroseconds >= Math.Max(until, soonest) || stopping.IsCancellationRequested) return outcome;
            await Task.Delay(PauseMs, callerGone).ConfigureAwait(false);
        }
    }

    /// <summary>Returns whether the same command may succeed later.</summary>
    public static bool IsRefusedForNow(in CommandOutcome outcome) => outcome.Kind == OutcomeKind.Applied
        ? outcome.Code is ResultCode.DuplicateRequest or ResultCode.StateFull or ResultCode.IdempotencyFull or ResultCode.OperationsFull
        : outcome.Reason != NotAppliedReason.TooLarge;

    protected ShardId ShardOf(byte[] queue) => QueueName.ShardOf(queue, node.Shards.Count);

    private static bool IsDecided(CommandOutcome outcome) =>
        (outcome.Kind == OutcomeKind.Applied && outcome.Code != ResultCode.DuplicateRequest) || outcome.Reason == NotAppliedReason.TooLarge;

    /// <summary>Retries until the outcome is definite or the timeout elapses, and returns the last outcome.</summary>
    private async Task<T> HoldAsync<T>(Func<ValueTask<T>> send, Predicate<T> isDecided, CancellationToken callerGone)
    {
        long until = clock.MonotonicMicroseconds + PatienceMicroseconds;
        while (true)
        {
            T outcome = await send().ConfigureAwait(false);
            if (isDecided(outcome) || clock.MonotonicMicroseconds >= until || stopping.IsCancellationRequested) return outcome;
            await Task.Delay(PauseMs, callerGone).ConfigureAwait(false);
        }
    }
}
