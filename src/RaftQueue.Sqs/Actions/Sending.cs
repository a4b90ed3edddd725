using System.Text;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Runtime;
using RaftQueue.Sqs.Messages;
using RaftQueue.Sqs.Protocol;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Actions;

/// <summary>Implements sending messages by enqueuing jobs.</summary>
internal static class Sending
{
    public static async Task<Action<ReplyWriter>> SendAsync(ActionContext context)
    {
        byte[] queue = context.Queue();
        QueueState state = await FindQueueAsync(context, queue);
        var message = NewMessage.Read(context.Fields, context.Limits.MessageBytes, state);
        JobId id = (await EnqueueAsync(context, queue, [message]))[0];
        return reply => WriteSent(reply, state, message, id);
    }

    public static async Task<Action<ReplyWriter>> SendBatchAsync(ActionContext context)
    {
        const string Action = "SendMessageBatch";
        byte[] queue = context.Queue();
        IReadOnlyList<BatchEntry> entries = BatchEntry.Read(context, Action);
        QueueState state = await FindQueueAsync(context, queue);
        IReadOnlyList<(BatchEntry Entry, NewMessage Message)> valid = BatchEntry.ReadEach(entries, fields =>
            NewMessage.Read(fields, context.Limits.MessageBytes, state)
        );
        JobId[] ids = valid.Count == 0 ? [] : await EnqueueAsync(context, queue, [.. valid.Select(static one => one.Message)]);
        var sent = new Dictionary<BatchEntry, (NewMessage Message, JobId Id)>();
        for (int i = 0; i < ids.Length; i++)
            sent.Add(valid[i].Entry, (valid[i].Message, ids[i]));
        return BatchEntry.Respond(Action, entries, (reply, entry) =>
            WriteSent(reply, state, sent[entry].Message, sent[entry].Id)
        );
    }

    /// <summary>
    /// Reads the queue locally, and falls back to a linearizable read if it is not found. The queue may have just been created
    /// through another node, with attributes that apply to its messages.
    /// </summary>
    private static async Task<QueueState> FindQueueAsync(ActionContext context, byte[] queue)
    {
        QueueState known = await context.Cluster.ReadQueueAsync(context.Caller, queue, ReadConsistency.Stale, context.CallerGone);
        if (!known.Exists)
            known = await context.Cluster.ReadQueueAsync(context.Caller, queue, ReadConsistency.Linearizable, context.CallerGone);
        return known.Exists || !RequiresQueue(context, queue) ? known : throw new SqsException(SqsError.QueueDoesNotExist);
    }

    private static bool RequiresQueue(ActionContext context, byte[] queue) =>
        context.Cluster.Services.Queues.GatesOf(queue).HasPermanentQueues;

    private static void WriteSent(ReplyWriter reply, QueueState queue, NewMessage message, JobId id)
    {
        reply.Text("MessageId", id.ToUuid());
        reply.Text("MD5OfMessageBody", message.BodyChecksum);
        reply.TextIfAny("MD5OfMessageAttributes", message.AttributeChecksum);
        reply.TextIfAny("MD5OfMessageSystemAttributes", message.SystemAttributeChecksum);
        if (queue.IsFifo)
            reply.Text(SystemAttributes.SequenceNumber, SystemAttributes.SequenceNumberOf(id.Sequence));
    }

    /// <summary>
    /// Enqueues the messages atomically and returns their ids in the same order. The command checks the queue again, because it
    /// may have been deleted since the local read.
    /// </summary>
    private static async Task<JobId[]> EnqueueAsync(ActionContext context, byte[] queue, IReadOnlyList<NewMessage> messages)
    {
        IdempotencyKey key = KeyOf(context.Request, queue);
        NewJobs jobs = JobsOf(context, queue, messages, key);
        EnqueueOutcome result = await context.Cluster.Requests.EnqueueAsync(context.Caller, jobs, context.CallerGone);
        if (Cluster.ErrorOf(result.Outcome) is not { } error)
            return result.ReadIds();
        throw new SqsException(result.HistoryShare is { } share ? error with { Message = $"{error.Message} {share}" } : error);
    }

    private static NewJobs JobsOf(ActionContext context, byte[] queue, IReadOnlyList<NewMessage> messages, IdempotencyKey key)
    {
        long nowMs = context.Cluster.Requests.UnixMs;
        using var buffer = new PooledBuffer();
        var builder = new EnqueueBuilder(buffer, queue, key, isSingle: false);
        foreach (NewMessage message in messages)
            message.AddTo(ref builder, nowMs);
        NewJobs jobs = builder.Finish(RequiresQueue(context, queue));
        jobs.Detach();
        return jobs;
    }

    /// <summary>
    /// Returns the idempotency key of a send. Clients retry a call with the same invocation id, so the message is enqueued only
    /// once. A call without an id gets a random key, so that this node can retry it after a leader failure.
    /// </summary>
    private static IdempotencyKey KeyOf(SqsRequest request, byte[] queue)
    {
        string id = request.InvocationId is { } given && IdempotencyKey.IsValid(given) ? given : Guid.NewGuid().ToString("N");
        return IdempotencyKey.Of(request.Caller, $"sqs/{Encoding.ASCII.GetString(queue)}", id, request.Body.Span);
    }
}
