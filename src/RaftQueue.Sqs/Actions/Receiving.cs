using System.Globalization;
using System.Text;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Sqs.Messages;
using RaftQueue.Sqs.Protocol;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Actions;

/// <summary>Implements receiving messages by leasing jobs.</summary>
internal static class Receiving
{
    private const int MaxNames = 1000;

    /// <summary>How long after the end of its wait a receive keeps looking past messages that it has to withhold.</summary>
    private const long MaxOverrunMs = 1000;

    public static async Task<Action<ReplyWriter>> ReceiveAsync(ActionContext context)
    {
        RequestFields fields = context.Fields;
        byte[] queue = context.Queue();
        int maxMessages = (int)(fields.Number("MaxNumberOfMessages", 1, context.Limits.Messages) ?? 1);
        long? leaseMs = fields.Number("VisibilityTimeout", 0, context.Limits.MaxLeaseMs / 1000) * 1000;
        long? waitMs = fields.Number("WaitTimeSeconds", 0, context.Limits.WaitMs / 1000) * 1000;
        IReadOnlyList<string> systemAttributes =
        [
            .. fields.Texts("AttributeNames", "AttributeName"),
            .. fields.Texts("MessageSystemAttributeNames", "MessageSystemAttributeName"),
        ];
        IReadOnlyList<string> attributes = fields.Texts("MessageAttributeNames", "MessageAttributeName");
        if (systemAttributes.Count + attributes.Count > MaxNames)
            throw new SqsException(SqsError.Invalid($"The request names more than {MaxNames} attributes."));
        IdempotencyKey? key = QueueState.IsFifoName(queue) ? KeyOf(context, queue) : null;
        QueueState state = await ReadQueueAsync(context, queue);
        await context.Cluster.Stranded.RestoreAsync(context.Caller, state, context.CallerGone);
        IReadOnlyList<ReceivedMessage> messages = await LeaseDeliverableAsync(
            context,
            queue,
            Order,
            waitMs ?? DefaultWaitMs(context, state)
        );
        return reply =>
            reply.Items("Messages", "Message", messages, (writer, message) =>
                message.Write(writer, systemAttributes, attributes)
            );

        LeaseParameters Order(long wait) =>
            new()
            {
                Queues = [queue],
                MaxJobs = maxMessages,
                MaxBytes = context.Limits.ReceivedBytes,
                LeaseMs = leaseMs is { } given ? Math.Max(given, context.Limits.MinLeaseMs) : null,
                WaitMs = wait,
                Key = key,
                Worker = Encoding.UTF8.GetBytes(context.Request.Worker),
            };
    }

    /// <summary>Leases again, for the rest of the wait, while every leased message has to be withheld.</summary>
    private static async Task<IReadOnlyList<ReceivedMessage>> LeaseDeliverableAsync(
        ActionContext context,
        byte[] queue,
        Func<long, LeaseParameters> order,
        long waitMs
    )
    {
        using IDisposable delivery = context.Cluster.Services.Leases.BeginDelivery(context.Caller);
        long startMs = context.Cluster.Requests.UnixMs;
        long elapsedMs = 0;
        while (elapsedMs <= waitMs + MaxOverrunMs)
        {
            IReadOnlyList<ReceivedMessage> leased = await LeaseAsync(context, order, Math.Max(0, waitMs - elapsedMs));
            if (leased.Count == 0)
                break;
            // The queue is read again, because its settings may have changed during the wait.
            QueueState state = await ReadQueueAsync(context, queue);
            if (await Withholding.FilterAsync(context, state, leased) is { Count: > 0 } deliverable)
                return deliverable;
            elapsedMs = Math.Max(0, context.Cluster.Requests.UnixMs - startMs);
        }

        return [];
    }

    private static Task<QueueState> ReadQueueAsync(ActionContext context, byte[] queue) =>
        context.Cluster.ReadQueueAsync(context.Caller, queue, ReadConsistency.Stale, context.CallerGone);

    private static async Task<IReadOnlyList<ReceivedMessage>> LeaseAsync(
        ActionContext context,
        Func<long, LeaseParameters> order,
        long waitMs
    )
    {
        LeaseOutcome outcome = await context.Cluster.Requests.LeaseAsync(context.Caller, order, waitMs, context.CallerGone);
        context.CallerGone.ThrowIfCancellationRequested();
        if (outcome.IsGrant)
            return Read(outcome);
        if (outcome.Leased.Reason == NotAppliedReason.TooManyLongPolls)
            throw new SqsException(SqsError.Unavailable("Too many requests are waiting on this node. Retry later."));
        // An outage is not reported as an error to a polling client. The client receives no messages instead.
        return Cluster.ErrorOf(outcome.Leased) is { IsSenderFault: true } error ? throw new SqsException(error) : [];
    }

    /// <summary>
    /// Returns the idempotency key of a receive. A client that lost the response retries with the same id, and in a FIFO queue it
    /// must get the same messages. Otherwise their groups would be blocked until the messages became visible again.
    /// </summary>
    private static IdempotencyKey? KeyOf(ActionContext context, byte[] queue)
    {
        string? given = context.Fields.Text("ReceiveRequestAttemptId");
        if (!string.IsNullOrEmpty(given) && !IdempotencyKey.IsValid(given))
            throw new SqsException(SqsError.Invalid("ReceiveRequestAttemptId is too long or is not printable ASCII."));
        return (given ?? context.Request.InvocationId) is { } id && IdempotencyKey.IsValid(id)
            ? IdempotencyKey.Of(context.Caller, $"sqs/{Encoding.ASCII.GetString(queue)}/receive", id, body: default)
            : null;
    }

    private static long DefaultWaitMs(ActionContext context, QueueState state)
    {
        bool isSet = long.TryParse(
            state.StoredAttribute(QueueAttributes.ReceiveWait),
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out long seconds
        );
        return isSet ? 1000 * Math.Min(seconds, context.Limits.WaitMs / 1000) : 0;
    }

    private static ReceivedMessage[] Read(LeaseOutcome outcome)
    {
        MessagePackReader grants = outcome.OpenGrants();
        bool isRead = grants.TryOpenRows(out int count);
        var messages = new ReceivedMessage[count];
        for (int i = 0; i < count && isRead; i++)
        {
            isRead = GrantView.TryRead(ref grants, out GrantView grant);
            if (isRead)
                messages[i] = new ReceivedMessage(outcome.Leased.Shard, grant);
        }

        Invariant.That(isRead, "the result of a lease can be decoded");
        return messages;
    }
}
