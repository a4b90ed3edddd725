using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Runtime;
using RaftQueue.Sqs.Protocol;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Actions;

/// <summary>The actions that delete a received message or change its visibility.</summary>
internal static class Finishing
{
    private static readonly SqsError BadHandle = new(
        400,
        "ReceiptHandleIsInvalid",
        "The input receipt handle is invalid, or the message has since been received again."
    );

    private static readonly SqsError ForeignHandle = SqsError.AccessDenied(
        "A receipt handle in this request belongs to a message outside the token's queues."
    );

    private static readonly SqsError NoLeader = SqsError.Unavailable("The cluster currently has no leader. Retry the request.");

    private static readonly SqsError NotInFlight = new(400, "MessageNotInflight", "The message is not in flight.");

    public static async Task<Action<ReplyWriter>> DeleteAsync(ActionContext context)
    {
        context.Queue();
        string handle = context.Fields.Required("ReceiptHandle");
        return await DeleteAsync(context, [handle]) is [{ } error] ? throw new SqsException(error) : SqsAction.WriteNothing;
    }

    public static async Task<Action<ReplyWriter>> ChangeVisibilityAsync(ActionContext context)
    {
        context.Queue();
        Visibility change = Visibility.Read(context.Fields, context.Limits);
        return await ChangeVisibilityAsync(context, [change]) is [{ } error]
            ? throw new SqsException(error)
            : SqsAction.WriteNothing;
    }

    public static Task<Action<ReplyWriter>> DeleteBatchAsync(ActionContext context) =>
        FinishBatchAsync(context, "DeleteMessageBatch", static fields => fields.Required("ReceiptHandle"), DeleteAsync);

    public static Task<Action<ReplyWriter>> ChangeVisibilityBatchAsync(ActionContext context) =>
        FinishBatchAsync(
            context,
            "ChangeMessageVisibilityBatch",
            fields => Visibility.Read(fields, context.Limits),
            ChangeVisibilityAsync
        );

    private static async Task<Action<ReplyWriter>> FinishBatchAsync<T>(
        ActionContext context,
        string action,
        Func<RequestFields, T> read,
        Func<ActionContext, IReadOnlyList<T>, Task<IReadOnlyList<SqsError?>>> finish
    )
    {
        context.Queue();
        IReadOnlyList<BatchEntry> entries = BatchEntry.Read(context, action);
        IReadOnlyList<(BatchEntry Entry, T Value)> valid = BatchEntry.ReadEach(entries, read);
        IReadOnlyList<SqsError?> errors = await finish(context, [.. valid.Select(static one => one.Value)]);
        for (int i = 0; i < valid.Count; i++)
            valid[i].Entry.Error = errors[i];
        return BatchEntry.Respond(action, entries);
    }

    /// <summary>
    /// Deletes messages by acking their receipt handles. Returns one error per handle, or null for success. Deleting a message
    /// that another consumer has since received, or that is already finished, is reported as a success.
    /// </summary>
    private static async Task<IReadOnlyList<SqsError?>> DeleteAsync(ActionContext context, IReadOnlyList<string> handles)
    {
        IReadOnlyList<LeaseVerbResult> results = await SubmitAsync(context, LeaseVerb.Ack, handles, static _ => default);
        bool isFifo = QueueState.IsFifoName(context.Queue());
        var errors = new SqsError?[handles.Count];
        for (int i = 0; i < errors.Length; i++)
        {
            bool isLate =
                LeaseToken.TryParse(Encoding.UTF8.GetBytes(handles[i]), out LeaseToken lease)
                && results[i].State == LeaseVerbState.LeaseLost;
            if (!isLate)
                errors[i] = ErrorOf(results[i]);
            else if (isFifo)
                errors[i] = await AckCurrentLeaseAsync(context, lease);
        }

        return errors;
    }

    /// <summary>
    /// Deletes a FIFO message that another consumer has since received, by acking that consumer's lease. Otherwise a message that
    /// always takes longer than its visibility timeout would be redelivered repeatedly and block its group.
    /// </summary>
    private static async Task<SqsError?> AckCurrentLeaseAsync(ActionContext context, LeaseToken late)
    {
        if (late.Job.Shard.Value >= context.Cluster.Services.ShardCount)
            return null;
        ReadOutcome read = await ReadJobAsync(context, late.Job);
        if (!read.Decided)
            return NoLeader;
        if (LaterLeaseOf(read, late, context.Queue()) is not { } current)
            return null;
        IReadOnlyList<LeaseVerbResult> results = await SubmitAsync(context, LeaseVerb.Ack, [current.ToString()], static _ =>
            default
        );
        return results[0].State == LeaseVerbState.LeaseLost ? null : ErrorOf(results[0]);
    }

    /// <summary>Returns the error for a change of visibility whose receipt handle no longer holds the lease.</summary>
    private static async Task<SqsError> LostLeaseErrorAsync(ActionContext context, string handle)
    {
        if (
            !LeaseToken.TryParse(Encoding.UTF8.GetBytes(handle), out LeaseToken lost)
            || lost.Job.Shard.Value >= context.Cluster.Services.ShardCount
        )
            return BadHandle;
        ReadOutcome read = await ReadJobAsync(context, lost.Job);
        return read.Decided && LaterLeaseOf(read, lost, context.Queue()) is null ? NotInFlight : BadHandle;
    }

    private static Task<ReadOutcome> ReadJobAsync(ActionContext context, JobId job) =>
        context.Cluster.Requests.ReadAsync(
            () => context.Cluster.Services.Leases.ReadJobAsync(context.Caller, job, context.CallerGone),
            context.CallerGone
        );

    /// <summary>
    /// Returns the lease that has replaced <paramref name="lost"/>, or null if the job is not leased, is in another queue, or has
    /// succeeded before and may therefore represent other work.
    /// </summary>
    private static LeaseToken? LaterLeaseOf(in ReadOutcome read, LeaseToken lost, byte[] queue)
    {
        var reader = new MessagePackReader(read.Result.Span);
        return
            read.Found
            && JobView.TryRead(ref reader, out JobView job)
            && job is { HasLease: true, Runs: 0 }
            && job.LeaseFence > lost.Fence
            && job.Queue.SequenceEqual(queue)
            ? new LeaseToken(lost.Job, job.LeaseFence)
            : null;
    }

    /// <summary>
    /// Extends each message's lease, or nacks the message if the new timeout is zero. Returns one error per change, or null for
    /// success.
    /// </summary>
    private static async Task<IReadOnlyList<SqsError?>> ChangeVisibilityAsync(
        ActionContext context,
        IReadOnlyList<Visibility> changes
    )
    {
        var errors = new SqsError?[changes.Count];
        foreach (
            IGrouping<LeaseVerb, int> verb in Enumerable
                .Range(0, changes.Count)
                .GroupBy(i => changes[i].LeaseMs == 0 ? LeaseVerb.Nack : LeaseVerb.Extend)
        )
        {
            int[] indexes = [.. verb];
            IReadOnlyList<LeaseVerbResult> results = await SubmitAsync(
                context,
                verb.Key,
                [.. indexes.Select(i => changes[i].Handle)],
                i => changes[indexes[i]].LeaseMs
            );
            for (int i = 0; i < indexes.Length; i++)
            {
                errors[indexes[i]] =
                    results[i].State == LeaseVerbState.LeaseLost
                        ? await LostLeaseErrorAsync(context, changes[indexes[i]].Handle)
                        : ErrorOf(results[i]);
            }
        }

        return errors;
    }

    /// <summary>Reports a denial for each handle, because another part of the same request may have been applied.</summary>
    private static async Task<IReadOnlyList<LeaseVerbResult>> SubmitAsync(
        ActionContext context,
        LeaseVerb verb,
        IReadOnlyList<string> handles,
        Func<int, long> leaseMs
    )
    {
        try
        {
            IReadOnlyList<LeaseVerbResult> results = await context.Cluster.Requests.FinishAsync(
                context.Caller,
                () => BatchOf(context, verb, handles, leaseMs),
                CancellationToken.None
            );
            context.IsDenied |= results.Any(static result => result.Rejection == ResultCode.Forbidden);
            return results;
        }
        catch (AccessDeniedException denied) when (!denied.IsRevoked)
        {
            context.IsDenied = true;
            return [.. handles.Select(static _ => new LeaseVerbResult(LeaseVerbState.Invalid, ResultCode.Forbidden))];
        }
    }

    private static LeaseVerbBatch BatchOf(
        ActionContext context,
        LeaseVerb verb,
        IReadOnlyList<string> handles,
        Func<int, long> leaseMs
    )
    {
        var batch = new LeaseVerbBatch(verb, context.Cluster.Services.ShardCount, key: null);
        for (int i = 0; i < handles.Count; i++)
        {
            // A visibility timeout of zero nacks the message. The zero delay then makes it available again immediately, without a
            // backoff, and the receipt handle can delete it until it is received again.
            var update = new LeaseUpdate
            {
                LeaseMs = leaseMs(i),
                Job = new JobSpec { DelayMs = 0 },
                AllowsAck = true,
            };
            batch.Add(Encoding.UTF8.GetBytes(handles[i]), update);
        }

        return batch;
    }

    private static SqsError? ErrorOf(in LeaseVerbResult result) =>
        result.State switch
        {
            LeaseVerbState.Ok => null,
            LeaseVerbState.NotApplied when result.Reason == NotAppliedReason.Stray => SqsError.Stray,
            LeaseVerbState.NotApplied or LeaseVerbState.Unknown => NoLeader,
            _ => result.Rejection == ResultCode.Forbidden ? ForeignHandle : BadHandle,
        };

    /// <summary>A change of one message's visibility timeout.</summary>
    /// <param name="Handle">The message's receipt handle.</param>
    /// <param name="LeaseMs">The new timeout, counted from now. Zero releases the message.</param>
    private readonly record struct Visibility(string Handle, long LeaseMs)
    {
        public static Visibility Read(RequestFields fields, SqsLimits limits)
        {
            long? seconds = fields.Number("VisibilityTimeout", 0, limits.MaxLeaseMs / 1000);
            return new Visibility(
                fields.Required("ReceiptHandle"),
                1000 * (seconds ?? throw new SqsException(SqsError.Missing("VisibilityTimeout")))
            );
        }
    }
}
