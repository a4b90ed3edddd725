using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Sqs.Protocol;

namespace RaftQueue.Sqs.Actions;

/// <summary>An SQS action, which is the same in both protocols.</summary>
/// <param name="Name">The action's name in requests.</param>
/// <param name="RunAsync">Executes a request and returns a delegate that writes the response.</param>
/// <param name="IsFinishing">
/// Whether the action finishes work or frees capacity, and is therefore admitted even when new work is rejected.
/// </param>
internal sealed record SqsAction(
    string Name,
    AccessPolicy Policy,
    Func<ActionContext, Task<Action<ReplyWriter>>> RunAsync,
    bool IsFinishing = false
)
{
    /// <summary>Producers and consumers look up their queues at startup, and some exit if that fails during an outage.</summary>
    private static readonly AccessPolicy Discover = new(
        Roles.Read | Roles.Enqueue | Roles.Work | Roles.Operate,
        RevocationCheck.LeaderIfAvailable
    );

    private static readonly AccessPolicy Inspect = new(Roles.Read | Roles.Operate);

    private static readonly Dictionary<string, SqsAction> All = new SqsAction[]
    {
        new("SendMessage", AccessPolicy.Enqueue, Sending.SendAsync),
        new("ReceiveMessage", AccessPolicy.Work, Receiving.ReceiveAsync),
        new("DeleteMessage", AccessPolicy.Work, Finishing.DeleteAsync, IsFinishing: true),
        new("ChangeMessageVisibility", AccessPolicy.Work, Finishing.ChangeVisibilityAsync, IsFinishing: true),
        new("CreateQueue", AccessPolicy.Operate, QueueActions.CreateAsync),
        new("GetQueueUrl", Discover, QueueActions.GetAddressAsync),
        new("GetQueueAttributes", Discover, QueueActions.GetAttributesAsync),
        new("ListQueues", Discover, QueueListing.ListAsync),
        new("SendMessageBatch", AccessPolicy.Enqueue, Sending.SendBatchAsync),
        new("DeleteMessageBatch", AccessPolicy.Work, Finishing.DeleteBatchAsync, IsFinishing: true),
        new("ChangeMessageVisibilityBatch", AccessPolicy.Work, Finishing.ChangeVisibilityBatchAsync, IsFinishing: true),
        new("SetQueueAttributes", AccessPolicy.Operate, QueueActions.SetAttributesAsync, IsFinishing: true),
        new("DeleteQueue", AccessPolicy.Operate, QueueActions.DeleteAsync, IsFinishing: true),
        new("PurgeQueue", AccessPolicy.Operate, QueueActions.PurgeAsync, IsFinishing: true),
        new("ListDeadLetterSourceQueues", Inspect, QueueListing.ListSourcesAsync),
        new("StartMessageMoveTask", AccessPolicy.Operate, MoveTasks.StartAsync),
        new("ListMessageMoveTasks", Inspect, MoveTasks.ListAsync),
        new("CancelMessageMoveTask", AccessPolicy.Operate, MoveTasks.CancelAsync, IsFinishing: true),
        new("AddPermission", AccessPolicy.Operate, QueueActions.RejectPermissionAsync),
        new("RemovePermission", AccessPolicy.Operate, QueueActions.RejectPermissionAsync),
        new("TagQueue", AccessPolicy.Operate, QueueTags.AddAsync),
        new("UntagQueue", AccessPolicy.Operate, QueueTags.RemoveAsync),
        new("ListQueueTags", Inspect, QueueTags.ListAsync),
    }.ToDictionary(static action => action.Name, StringComparer.Ordinal);

    public static IEnumerable<string> Names => All.Keys;

    public static SqsAction? Named(string name) => All.GetValueOrDefault(name);

    /// <summary>Writes the response of an action that returns no data.</summary>
    public static void WriteNothing(ReplyWriter reply) { }
}
