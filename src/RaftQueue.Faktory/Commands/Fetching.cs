using RaftQueue.Faktory.Protocol;
using RaftQueue.Faktory.WorkUnits;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Faktory.Commands;

/// <summary>Implements FETCH.</summary>
internal static class Fetching
{
    private const long WaitMs = 2000;

    /// <summary>A lease always grants at least one job, regardless of its size.</summary>
    private const int MaxBytes = 1;

    public static async Task<ReadOnlyMemory<byte>> FetchAsync(CommandContext context)
    {
        string[] names = context.Words();
        byte[][] queues = [.. (names.Length == 0 ? [QueueNames.Default] : names).Distinct(StringComparer.Ordinal).Select(QueueNames.Checked)];
        if (queues.Length > JobLimits.MaxQueuesPerLease) throw new FaktoryException($"a worker can fetch from at most {JobLimits.MaxQueuesPerLease} queues");
        LeaseOutcome outcome = await context.Door.Requests.LeaseAsync(Order, WaitMs, context.CallerGone).ConfigureAwait(false);
        if (outcome.IsGrant) return await HandOutAsync(context, outcome.Leased).ConfigureAwait(false);
        // During an outage, a waiting worker gets an empty response instead of an error.
        if (!HeldRequests.IsRefusedForNow(outcome.Leased)) FaktoryException.ThrowUnlessDone(outcome.Leased);
        return Reply.Nothing;

        LeaseOrder Order(long waitMs) => new() { Queues = queues, MaxBytes = MaxBytes, LeaseMs = Reservation.DefaultMs, WaitMs = waitMs, Worker = context.Worker };
    }

    private static async Task<ReadOnlyMemory<byte>> HandOutAsync(CommandContext context, CommandOutcome leased)
    {
        FetchedJob job = Read(leased);
        // The reservation time is stored in the job, and Faktory workers never extend a lease, so extend it here.
        if (job.ReserveMs != Reservation.DefaultMs && !context.CallerGone.IsCancellationRequested)
        {
            TokenResult kept = await context.Door.FinishAsync(CommandType.Extend, job.Token, leaseMs: job.ReserveMs).ConfigureAwait(false);
            if (kept.State == TokenState.LeaseLost) return Reply.Nothing;
        }

        if (context.CallerGone.IsCancellationRequested)
        {
            context.Door.Requests.Node.Revoke(leased.Shard, leased.Result.Span);
            return Reply.Nothing;
        }

        context.Door.Leased.Add(job, context.Worker);
        return Reply.Json(job.Json.Span);
    }

    private static FetchedJob Read(in CommandOutcome leased)
    {
        GrantView grant = default;
        bool isRead = CommandResultReader.TryRead(leased.Result.Span, out CommandResultReader result) && result.Body.TryReadArrayHeader(out _) && GrantView.TryRead(ref result.Body, out grant);
        Invariant.That(isRead, "the result of a lease can be read");
        return FetchedJob.Read(leased.Shard, grant);
    }
}
