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
/// The actions on queues and their attributes. Some clients exit when they learn that a queue does not exist. Its absence is
/// therefore confirmed with the leader, and a queue whose URL was returned remains when it runs empty.
/// </summary>
internal static class QueueActions
{
    public static async Task<Action<ReplyWriter>> CreateAsync(ActionContext context)
    {
        byte[] queue = QueueAddress.Checked(context.Fields.Required("QueueName"));
        IReadOnlyList<KeyValuePair<string, string>> attributes = context.Fields.Pairs("Attributes", "Attribute");
        var patch = new SettingsPatch();
        QueueAttributes.Set(attributes, queue, context.Limits, patch);
        QueueState before = await context.Cluster.ReadQueueAsync(
            context.Caller,
            queue,
            ReadConsistency.Linearizable,
            context.CallerGone
        );
        QueueAttributes.ThrowIfDifferent(before, attributes, context.Limits);
        if (before.IsCreated)
        {
            patch = new SettingsPatch();
        }
        else
        {
            Stamp(context, patch, QueueAttributes.Created);
            if (before.Settings.Defaults.LeaseMs is null && !attributes.Any(static one => one.Key == "VisibilityTimeout"))
                patch.SetDefault("leaseMs", QueueAttributes.DefaultLeaseMs);
        }

        QueueTags.Add(context.Fields.Pairs("tags", "Tag"), patch);
        await SetAttributesAsync(context, queue, attributes, patch);
        return AddressOf(context, queue);
    }

    public static async Task<Action<ReplyWriter>> SetAttributesAsync(ActionContext context)
    {
        byte[] queue = context.Queue();
        IReadOnlyList<KeyValuePair<string, string>> attributes = context.Fields.Pairs("Attributes", "Attribute");
        var patch = new SettingsPatch();
        QueueAttributes.Set(attributes, queue, context.Limits, patch);
        await RequireAsync(context, queue, ReadConsistency.Linearizable);
        await SetAttributesAsync(context, queue, attributes, patch);
        return SqsAction.WriteNothing;
    }

    /// <summary>Rejects AddPermission and RemovePermission, because queue policies are not enforced.</summary>
    public static Task<Action<ReplyWriter>> RejectPermissionAsync(ActionContext context) =>
        throw new SqsException(SqsError.Unsupported("Queue permissions are not supported. Use access tokens instead."));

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
        await RequireAsync(context, queue);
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

    public static async Task<Action<ReplyWriter>> GetAddressAsync(ActionContext context)
    {
        byte[] queue = QueueAddress.Checked(context.Fields.Required("QueueName"));
        QueueState known = await context.Cluster.ReadQueueAsync(context.Caller, queue, ReadConsistency.Stale, context.CallerGone);
        if (!known.IsPermanent)
            await MakePermanentAsync(context, await RequireAsync(context, queue, ReadConsistency.Linearizable));
        return AddressOf(context, queue);
    }

    public static async Task<Action<ReplyWriter>> GetAttributesAsync(ActionContext context)
    {
        byte[] queue = context.Queue();
        IReadOnlyList<string> requested = context.Fields.Texts("AttributeNames", "AttributeName");
        QueueAttributes.ThrowIfUnknown(requested);
        QueueState state =
            requested.Count > 0 && requested.All(QueueAttributes.IsCount)
                ? await context.Cluster.ReadQueueAsync(context.Caller, queue, ReadConsistency.Stale, context.CallerGone)
                : await RequireAsync(context, queue);
        IReadOnlyList<KeyValuePair<string, string>> attributes = QueueAttributes.Of(state, requested, context.Limits);
        return reply => reply.Pairs("Attributes", "Attribute", attributes);
    }

    /// <summary>
    /// Reads a queue, and throws QueueDoesNotExist if the leader confirms that it is absent. An action that changes settings must
    /// use a linearizable read, because the change would recreate a queue that was deleted through another node.
    /// </summary>
    public static async Task<QueueState> RequireAsync(
        ActionContext context,
        byte[] queue,
        ReadConsistency consistency = ReadConsistency.Stale
    )
    {
        QueueState state = await context.Cluster.ReadQueueAsync(context.Caller, queue, consistency, context.CallerGone);
        if (state.Exists)
            return state;
        return consistency == ReadConsistency.Linearizable
            ? throw new SqsException(SqsError.QueueDoesNotExist)
            : await RequireAsync(context, queue, ReadConsistency.Linearizable);
    }

    /// <summary>
    /// Prevents the automatic removal of a queue, unless the caller may only read. <paramref name="queue"/> must come from a
    /// linearizable read.
    /// </summary>
    public static Task MakePermanentAsync(ActionContext context, QueueState queue) =>
        queue.IsPermanent || !MakesPermanent(context.Caller)
            ? Task.CompletedTask
            : context.Cluster.ConfigureQueueAsync(
                context.Caller,
                Encoding.ASCII.GetBytes(queue.Name),
                SettingsPatch.EmptyDefaults(),
                context.CallerGone
            );

    public static bool MakesPermanent(Caller caller) => caller.Has(Roles.Enqueue | Roles.Work | Roles.Operate);

    private static Action<ReplyWriter> AddressOf(ActionContext context, byte[] queue) =>
        reply => reply.Text("QueueUrl", QueueAddress.Of(context.Request.BaseAddress, Encoding.ASCII.GetString(queue)));

    private static void Stamp(ActionContext context, SettingsPatch patch, string attribute) =>
        patch.SetHeader(
            QueueState.AttributePrefix + attribute,
            (context.Cluster.Requests.UnixMs / 1000).ToString(CultureInfo.InvariantCulture)
        );

    private static async Task SetAttributesAsync(
        ActionContext context,
        byte[] queue,
        IReadOnlyList<KeyValuePair<string, string>> attributes,
        SettingsPatch patch
    )
    {
        string? redrive = attributes.LastOrDefault(static one => one.Key == "RedrivePolicy").Value;
        byte[]? deadLetterQueue = string.IsNullOrEmpty(redrive) ? null : RedrivePolicy.Parse(redrive).DeadLetterQueue;
        if (deadLetterQueue is not null)
            context.Caller.RequireQueue(deadLetterQueue);
        await ChangeAsync(context, queue, patch);
        if (deadLetterQueue is not null)
            await ConfigureDeadLetterQueueAsync(context, deadLetterQueue);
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
        await context.Cluster.ConfigureQueueAsync(context.Caller, queue, patch, context.CallerGone);
    }
}
