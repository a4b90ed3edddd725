using System.Globalization;
using System.Text;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Runtime;
using RaftQueue.Sqs.Messages;
using RaftQueue.Sqs.Protocol;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Actions;

/// <summary>
/// The actions on queues and their attributes. A queue that was never created is treated as empty, because clients exit when they
/// learn that a queue does not exist.
/// </summary>
internal static class QueueActions
{
    private const long DefaultLeaseMs = 30_000;

    public static async Task<Action<ReplyWriter>> CreateAsync(ActionContext context)
    {
        byte[] queue = QueueAddress.Checked(context.Fields.Required("QueueName"));
        var patch = new SettingsPatch();
        QueueState before = await context.Cluster.ReadQueueAsync(
            context.Caller,
            queue,
            ReadConsistency.Linearizable,
            context.CallerGone
        );
        // Store at least one setting (the default lease time), because a queue without settings is removed automatically when its
        // last message is gone.
        if (before.Settings.Defaults.LeaseMs is null)
            patch.SetDefault("leaseMs", DefaultLeaseMs);
        if (before.StoredAttribute(QueueAttributes.Created) is null)
            Stamp(context, patch, QueueAttributes.Created);
        QueueTags.Add(context.Fields.Pairs("tags", "Tag"), patch);
        await SetAttributesAsync(context, queue, patch);
        return AddressOf(context, queue);
    }

    public static async Task<Action<ReplyWriter>> SetAttributesAsync(ActionContext context)
    {
        await SetAttributesAsync(context, context.Queue(), new SettingsPatch());
        return SqsAction.WriteNothing;
    }

    /// <summary>Deletes the queue with all its messages, including those in flight.</summary>
    public static async Task<Action<ReplyWriter>> DeleteAsync(ActionContext context)
    {
        byte[] queue = context.Queue();
        QueueService queues = context.Cluster.Services.Queues;
        ThrowUnlessCleared(
            await context.Cluster.Requests.SubmitAsync(
                () => queues.DeleteAsync(context.Caller, queue, force: true),
                context.CallerGone
            )
        );
        return SqsAction.WriteNothing;
    }

    /// <summary>Purges the queue. In-flight messages are cancelled so that they are not redelivered.</summary>
    public static async Task<Action<ReplyWriter>> PurgeAsync(ActionContext context)
    {
        byte[] queue = context.Queue();
        RetryingRequests requests = context.Cluster.Requests;
        ThrowUnlessCleared(
            await requests.SubmitAsync(
                () => requests.Services.Operations.PurgeAsync(context.Caller, queue, key: null),
                context.CallerGone
            )
        );
        using var buffer = new PooledBuffer();
        var cancel = new BulkChange(
            buffer,
            key: null,
            BulkAction.Cancel,
            new JobFilter { Queue = queue, States = 1 << (int)JobState.Leased }
        );
        ThrowUnlessCleared(await requests.ChangeAllAsync(context.Caller, cancel, context.CallerGone));
        return SqsAction.WriteNothing;
    }

    public static Task<Action<ReplyWriter>> GetAddressAsync(ActionContext context) =>
        Task.FromResult(AddressOf(context, QueueAddress.Checked(context.Fields.Required("QueueName"))));

    public static async Task<Action<ReplyWriter>> GetAttributesAsync(ActionContext context)
    {
        byte[] queue = context.Queue();
        IReadOnlyList<string> requested = context.Fields.Texts("AttributeNames", "AttributeName");
        QueueState state = await context.Cluster.ReadQueueAsync(context.Caller, queue, ReadConsistency.Stale, context.CallerGone);
        IReadOnlyList<KeyValuePair<string, string>> attributes = QueueAttributes.Of(state, requested, context.Limits);
        return reply => reply.Pairs("Attributes", "Attribute", attributes);
    }

    private static Action<ReplyWriter> AddressOf(ActionContext context, byte[] queue) =>
        reply => reply.Text("QueueUrl", QueueAddress.Of(context.Request.BaseAddress, Encoding.ASCII.GetString(queue)));

    private static void Stamp(ActionContext context, SettingsPatch patch, string attribute) =>
        patch.SetHeader(
            QueueState.AttributePrefix + attribute,
            (context.Cluster.Requests.UnixMs / 1000).ToString(CultureInfo.InvariantCulture)
        );

    private static async Task SetAttributesAsync(ActionContext context, byte[] queue, SettingsPatch patch)
    {
        IReadOnlyList<KeyValuePair<string, string>> attributes = context.Fields.Pairs("Attributes", "Attribute");
        QueueAttributes.Set(attributes, queue, context.Limits, patch);
        await ChangeAsync(context, queue, patch);
        string? redrive = attributes.LastOrDefault(static one => one.Key == "RedrivePolicy").Value;
        if (!string.IsNullOrEmpty(redrive))
            await ConfigureDeadLetterQueueAsync(context, RedrivePolicy.Parse(redrive).DeadLetterQueue);
    }

    /// <summary>
    /// Gives a dead-letter queue unlimited attempts and no backoff, unless it has its own settings. Users inspect a dead-letter
    /// queue by receiving from it. With the usual defaults, its messages would be hidden for longer after each receive and
    /// eventually become dead.
    /// </summary>
    private static async Task ConfigureDeadLetterQueueAsync(ActionContext context, byte[] queue)
    {
        QueueState state = await context.Cluster.ReadQueueAsync(
            context.Caller,
            queue,
            ReadConsistency.Linearizable,
            context.CallerGone
        );
        var patch = new SettingsPatch();
        if (state.Settings.Defaults.MaxAttempts is null)
            patch.SetDefault("maxAttempts", NewMessage.UnlimitedAttempts);
        if (state.Settings.Defaults.Retry is null)
            patch.SetDefault(
                "retry",
                new Dictionary<string, object?>(StringComparer.Ordinal)
                {
                    ["backoff"] = "fixed",
                    ["baseMs"] = 0L,
                    ["jitterPpm"] = 0L,
                }
            );
        await ChangeAsync(context, queue, patch);
    }

    private static void ThrowUnlessCleared(ICommandResult result)
    {
        // A queue that does not exist is already empty.
        if (result.Outcome.Code != ResultCode.QueueNotFound && Cluster.ErrorOf(result.Outcome) is { } error)
            throw new SqsException(error);
    }

    /// <summary>
    /// Applies the settings changes in <c>patch</c> to the queue, and creates the queue if it does not exist. Does nothing if
    /// there are no changes.
    /// </summary>
    public static async Task ChangeAsync(ActionContext context, byte[] queue, SettingsPatch patch)
    {
        if (patch.IsEmpty)
            return;
        Stamp(context, patch, QueueAttributes.Modified);
        QueueSettingsChange change = patch.ToChange(queue);
        QueueService queues = context.Cluster.Services.Queues;
        ResourceOutcome result = await context.Cluster.Requests.SubmitAsync(
            () => queues.ConfigureAsync(context.Caller, change),
            context.CallerGone
        );
        if (Cluster.ErrorOf(result.Outcome) is { } error)
            throw new SqsException(error);
    }
}
