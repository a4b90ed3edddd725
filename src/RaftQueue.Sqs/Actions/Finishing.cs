using System.Text;
using RaftQueue.Jobs;
using RaftQueue.JobService;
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
        IReadOnlyList<TokenResult> results = await context.Cluster.Requests.FinishAsync(
            context.Caller,
            () => BatchOf(context, LeaseVerb.Ack, handles, static _ => default),
            context.CallerGone
        );
        bool isFifo = QueueState.IsFifoName(context.Queue());
        var errors = new SqsError?[handles.Count];
        for (int i = 0; i < errors.Length; i++)
        {
            bool isLate =
                LeaseToken.TryParse(Encoding.UTF8.GetBytes(handles[i]), out LeaseToken lease)
                && results[i].State == TokenState.LeaseLost;
            if (!isLate)
                errors[i] = ErrorOf(results[i]);
            else if (isFifo)
                await CancelAsync(context, lease.Job);
        }

        return errors;
    }

    /// <summary>
    /// Cancels the job of a FIFO message that a consumer deleted after its visibility timeout had expired. Otherwise the message
    /// would be redelivered repeatedly and block its group. If another consumer has received it in the meantime, that delivery is
    /// the last.
    /// </summary>
    private static async Task CancelAsync(ActionContext context, JobId job)
    {
        if (job.Shard.Value >= context.Cluster.Services.ShardCount)
            return;
        JobsService jobs = context.Cluster.Services.Jobs;
        CommandOutcome outcome = (
            await context.Cluster.Requests.SubmitAsync(
                () => jobs.CancelAsync(context.Caller, job, ifVersion: null),
                context.CallerGone
            )
        ).Outcome;
        if (outcome.Code is ResultCode.WrongState or ResultCode.JobNotFound)
            return; // the job has already finished
        if (Cluster.ErrorOf(outcome) is { } error)
            throw new SqsException(error);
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
            IReadOnlyList<TokenResult> results = await context.Cluster.Requests.FinishAsync(
                context.Caller,
                () => BatchOf(context, verb.Key, [.. indexes.Select(i => changes[i].Handle)], i => changes[indexes[i]].LeaseMs),
                context.CallerGone
            );
            for (int i = 0; i < indexes.Length; i++)
                errors[indexes[i]] = ErrorOf(results[i]);
        }

        return errors;
    }

    private static TokenBatch BatchOf(
        ActionContext context,
        LeaseVerb verb,
        IReadOnlyList<string> handles,
        Func<int, long> leaseMs
    )
    {
        var batch = new TokenBatch(verb, context.Cluster.Services.ShardCount, key: null);
        for (int i = 0; i < handles.Count; i++)
        {
            // A visibility timeout of zero nacks the message. The zero delay then makes it available again immediately, without a
            // backoff.
            var update = new LeaseUpdate
            {
                LeaseMs = leaseMs(i),
                Job = new JobSpec { DelayMs = 0 },
            };
            batch.Add(Encoding.UTF8.GetBytes(handles[i]), update);
        }

        return batch;
    }

    private static SqsError? ErrorOf(in TokenResult result) =>
        result.State switch
        {
            TokenState.Ok => null,
            TokenState.NotApplied or TokenState.Unknown => SqsError.Unavailable(
                "The cluster currently has no leader. Retry the request."
            ),
            _ => BadHandle,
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
