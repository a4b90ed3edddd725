using RaftQueue.Faktory.Protocol;
using RaftQueue.Faktory.WorkUnits;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Faktory.Commands;

/// <summary>
/// Implements the Faktory FETCH command, which leases one job and waits up to two seconds for one to become available.
/// </summary>
internal static class FetchHandler
{
    private const long WaitMs = 2000;

    /// <summary>
    /// The byte limit of the lease request. A lease always grants at least one job, so a limit of one byte yields exactly one
    /// job, as FETCH requires.
    /// </summary>
    private const int MaxBytes = 1;

    private static ReadOnlySpan<byte> ExpiredError => "custom.expires_at has passed"u8;

    public static async Task<ReadOnlyMemory<byte>> FetchAsync(CommandContext context)
    {
        string[] names = context.Words();
        byte[][] queues =
        [
            .. (names.Length == 0 ? [QueueNames.Default] : names).Distinct(StringComparer.Ordinal).Select(QueueNames.Validate),
        ];
        if (queues.Length > JobLimits.MaxQueuesPerLease)
            throw new FaktoryException($"a worker can fetch from at most {JobLimits.MaxQueuesPerLease} queues");
        using IDisposable delivery = context.FrontEnd.Requests.Services.Leases.BeginDelivery(context.Caller);
        long endMs = context.FrontEnd.Requests.UnixMs + WaitMs;
        LeaseOutcome outcome = await context.FrontEnd.Requests.LeaseAsync(context.Caller, Order, WaitMs, context.Aborted);
        while (outcome.IsGrant)
        {
            FetchedJob job = Read(outcome);
            if (job.ExpiresAtMs is not { } expiresAtMs || expiresAtMs > context.FrontEnd.Requests.UnixMs)
                return await DeliverAsync(context, outcome, job);
            // The job store expires only jobs that have never failed. If the nack is not applied, the lease expires and a later
            // FETCH withholds the job again.
            await context.FrontEnd.FinishAsync(context.Caller, LeaseVerb.Nack, job.Token, [.. ExpiredError], isDead: true);
            long remainingMs = Math.Min(endMs - context.FrontEnd.Requests.UnixMs, WaitMs);
            if (remainingMs <= 0)
                return Reply.Null;
            outcome = await context.FrontEnd.Requests.LeaseAsync(context.Caller, Order, remainingMs, context.Aborted);
        }

        if (outcome.Leased.Reason == NotAppliedReason.TooManyLongPolls)
            throw new FaktoryException("too many workers are waiting; retry later or connect to another node");
        // During an outage, a waiting worker gets an empty response instead of an error.
        if (!RetryingRequests.IsTransientFailure(outcome.Leased))
            FaktoryException.ThrowIfFailed(outcome.Leased);
        return Reply.Null;

        LeaseParameters Order(long waitMs) =>
            new()
            {
                Queues = queues,
                MaxBytes = MaxBytes,
                LeaseMs = Reservation.DefaultMs,
                WaitMs = waitMs,
                Worker = context.Worker,
            };
    }

    private static async Task<ReadOnlyMemory<byte>> DeliverAsync(CommandContext context, LeaseOutcome leased, FetchedJob job)
    {
        // The job's own lease duration (reserve_for) is only known now that it has been leased with the default. Faktory workers
        // never extend a lease, so apply that duration here.
        if (job.ReserveMs != Reservation.DefaultMs && !context.Aborted.IsCancellationRequested)
        {
            LeaseVerbResult extended = await context.FrontEnd.FinishAsync(
                context.Caller,
                LeaseVerb.Extend,
                job.Token,
                leaseMs: job.ReserveMs
            );
            if (extended.State == LeaseVerbState.LeaseLost)
                return Reply.Null;
            // The revocation probably fails too, and the job then waits for the default lease and loses an attempt. That is
            // better than delivering it only if a retry could start while this worker is still within its reservation.
            if (extended.State != LeaseVerbState.Ok && job.ReserveMs > Reservation.DefaultMs && job.HasRetriesLeft)
            {
                context.FrontEnd.Requests.Services.Leases.Revoke(context.Caller, leased);
                return Reply.Null;
            }
        }

        if (context.FrontEnd.Requests.Services.Leases.RevokeIfAbandoned(context.Caller, leased, context.Aborted))
            return Reply.Null;
        context.FrontEnd.Leased.Add(job);
        return Reply.Json(job.Json.Span);
    }

    private static FetchedJob Read(LeaseOutcome outcome)
    {
        MessagePackReader grants = outcome.OpenGrants();
        bool isRead = grants.TryOpenRows(out _) & GrantView.TryRead(ref grants, out GrantView grant);
        Invariant.That(isRead, "the result of a lease can be read");
        return FetchedJob.Read(outcome.Leased.Shard, grant);
    }
}
