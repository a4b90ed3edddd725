using System.Security.Cryptography;
using System.Text;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Runtime;
using RaftQueue.Sqs.Protocol;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Actions;

/// <summary>
/// The actions on tasks that move messages out of a dead-letter queue. A task is a bulk operation, and its handle is the
/// operation's id. All reads are linearizable, so every node reports the same tasks.
/// </summary>
internal static class MoveTasks
{
    private const int MaxTasks = 10;
    private const string RateField = "MaxNumberOfMessagesPerSecond";

    /// <summary>The states of the jobs that a task moves. A dead job, such as an expired message, is not in its queue.</summary>
    private const int WaitingStates = (1 << (int)JobState.Ready) | (1 << (int)JobState.Blocked) | (1 << (int)JobState.Scheduled);

    public static async Task<Action<ReplyWriter>> StartAsync(ActionContext context)
    {
        if (context.Fields.Text(RateField) is not null)
            throw new SqsException(
                SqsError.Unsupported($"{RateField} is not supported. Omit it, and limit the destination queue's rate instead.")
            );
        string? destination = context.Fields.Text("DestinationArn") is { Length: > 0 } given ? given : null;
        QueueState source = await FindAsync(context, "SourceArn");
        IReadOnlyList<MoveTask> earlier = MoveTask.AllOf(source);
        string callId = CallIdOf(context.Request);
        if (earlier.FirstOrDefault(task => task.CallId == callId) is { } repeated)
            return reply => reply.Text("TaskHandle", repeated.Handle);
        if (earlier is [var last, ..] && await ReadProgressAsync(context, last) is { Done: false })
            throw new SqsException(SqsError.Unsupported("A task is already moving messages from this queue."));

        byte[] from = Encoding.ASCII.GetBytes(source.Name);
        string handle = destination is null
            ? await BeginAsync(context, from, BulkAction.MoveBack, await FindOnlySourceAsync(context, from))
            : await BeginAsync(context, from, BulkAction.Move, await FindDestinationAsync(context, source));
        var patch = new SettingsPatch();
        new MoveTask(handle, context.Cluster.Requests.UnixMs, source.Visible + source.Delayed, callId, destination).Save(patch);
        foreach (MoveTask old in earlier.Where(task => task.Handle != handle).Skip(MaxTasks - 1))
            old.Remove(patch);
        await context.Cluster.ConfigureQueueAsync(context.Caller, from, patch, context.CallerGone);
        return reply => reply.Text("TaskHandle", handle);
    }

    public static async Task<Action<ReplyWriter>> ListAsync(ActionContext context)
    {
        long maxResults = context.Fields.Number("MaxResults", 1, MaxTasks) ?? 1;
        var tasks = new List<(MoveTask Task, OperationView Progress)>();
        foreach (MoveTask task in MoveTask.AllOf(await FindAsync(context, "SourceArn")))
        {
            if (tasks.Count < maxResults && await ReadProgressAsync(context, task) is { } progress)
                tasks.Add((task, progress));
        }

        string sourceArn = context.Fields.Required("SourceArn");
        return reply =>
            reply.Items("Results", "ListMessageMoveTasksResultEntry", tasks, (writer, one) =>
                one.Task.Write(writer, sourceArn, one.Progress)
            );
    }

    public static async Task<Action<ReplyWriter>> CancelAsync(ActionContext context)
    {
        string handle = context.Fields.Required("TaskHandle");
        (QueueState source, MoveTask task) = (await QueueListing.ReadAllAsync(context))
            .SelectMany(MoveTask.AllOf, static (queue, one) => (Queue: queue, Task: one))
            .FirstOrDefault(one => one.Task.Handle == handle);
        if (task is null || OperationName.Parse(handle, context.Cluster.Services.ShardCount) is not { Parts: [var operation] })
            throw NotFound("TaskHandle");

        IdempotencyKey key = KeyOf(context, "stop");
        ResourceOutcome stopped = await context.Cluster.Requests.SubmitAsync(
            () => context.Cluster.Services.Operations.StopMoveAsync(context.Caller, operation, key),
            context.CallerGone
        );
        if (stopped.Outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.WrongState })
            throw new SqsException(SqsError.Unsupported("Only a running task can be cancelled."));
        if (Cluster.ErrorOf(stopped.Outcome) is { } error)
            throw new SqsException(error);

        var patch = new SettingsPatch();
        (task with { IsCancelled = true }).Save(patch);
        await context.Cluster.ConfigureQueueAsync(
            context.Caller,
            Encoding.ASCII.GetBytes(source.Name),
            patch,
            context.CallerGone
        );
        OperationView progress = await ReadProgressAsync(context, task) ?? throw NotFound("TaskHandle");
        return reply => reply.Number("ApproximateNumberOfMessagesMoved", progress.Changed);
    }

    /// <summary>
    /// Returns the queue that receives the messages that were sent directly to a dead-letter queue, or null if several queues
    /// share it.
    /// </summary>
    private static async Task<byte[]?> FindOnlySourceAsync(ActionContext context, byte[] deadLetterQueue) =>
        await QueueListing.SourcesOfAsync(context, deadLetterQueue) switch
        {
            [] => throw new SqsException(
                SqsError.Invalid("DestinationArn is required, because SourceArn is not the dead-letter queue of any queue.")
            ),
            [var only] => Encoding.ASCII.GetBytes(only),
            _ => null,
        };

    private static async Task<byte[]> FindDestinationAsync(ActionContext context, QueueState source)
    {
        QueueState destination = await FindAsync(context, "DestinationArn");
        return destination.Name != source.Name
            ? Encoding.ASCII.GetBytes(destination.Name)
            : throw new SqsException(SqsError.Invalid("SourceArn and DestinationArn must name different queues."));
    }

    private static async Task<string> BeginAsync(ActionContext context, byte[] from, BulkAction action, byte[]? to)
    {
        using var buffer = new PooledBuffer();
        var move = new BulkChange(
            buffer,
            KeyOf(context, "move"),
            action,
            new JobFilter { Queue = from, States = WaitingStates },
            to
        );
        ShardOutcomes started = await context.Cluster.Requests.ChangeAllAsync(context.Caller, move, context.CallerGone);
        return Cluster.ErrorOf(started.Overall) is { } error
            ? throw new SqsException(error)
            : OperationService.NameOf(started).ToString();
    }

    /// <summary>Returns a key that makes a command take effect once, even if the client or this node retries it.</summary>
    private static IdempotencyKey KeyOf(ActionContext context, string command) =>
        IdempotencyKey.Of(context.Caller, $"sqs-task/{command}", InvocationIdOf(context.Request), context.Request.Body.Span);

    /// <summary>Returns a hash that is equal only for the retries of one call.</summary>
    private static string CallIdOf(SqsRequest request)
    {
        byte[] call = [.. Encoding.UTF8.GetBytes($"{request.Caller.Name}\0{InvocationIdOf(request)}\0"), .. request.Body.Span];
        return Convert.ToHexStringLower(SHA256.HashData(call), 0, 16);
    }

    private static string InvocationIdOf(SqsRequest request) =>
        request.InvocationId is { } given && IdempotencyKey.IsValid(given) ? given : Guid.NewGuid().ToString("N");

    private static async Task<QueueState> FindAsync(ActionContext context, string arnField)
    {
        byte[] name = QueueAddress.ParseArn(context.Fields.Required(arnField));
        QueueState queue = await context.Cluster.ReadQueueAsync(
            context.Caller,
            name,
            ReadConsistency.Linearizable,
            context.CallerGone
        );
        return queue.Exists ? queue : throw NotFound(arnField);
    }

    /// <summary>Returns the progress of a task, or null if its operation has finished and is no longer retained.</summary>
    private static async Task<OperationView?> ReadProgressAsync(ActionContext context, MoveTask task)
    {
        NodeServices services = context.Cluster.Services;
        if (OperationName.Parse(task.Handle, services.ShardCount) is not { Parts.Count: 1 } name)
            return null;
        ReadOutcome read = await context.Cluster.Requests.ReadAsync(
            async () => (await services.Operations.ReadAsync(context.Caller, name, ReadConsistency.Linearizable))[0],
            context.CallerGone
        );
        return read.Decided ? OperationService.Sum([read]) : throw new SqsException(SqsError.NoLeader);
    }

    private static SqsException NotFound(string field) =>
        new(new SqsError(404, "ResourceNotFoundException", $"The resource named by {field} does not exist."));
}
