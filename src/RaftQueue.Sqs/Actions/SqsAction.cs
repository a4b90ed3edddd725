using RaftQueue.Sqs.Protocol;

namespace RaftQueue.Sqs.Actions;

/// <summary>An SQS action, which is the same in both protocols.</summary>
/// <param name="Name">The action's name in requests.</param>
/// <param name="RunAsync">Executes a request and returns a delegate that writes the response.</param>
/// <param name="IsFinishing">
/// Whether the action finishes work or frees capacity, and is therefore admitted even when new work is rejected.
/// </param>
internal sealed record SqsAction(string Name, Func<ActionContext, Task<Action<ReplyWriter>>> RunAsync, bool IsFinishing = false)
{
    private static readonly Dictionary<string, SqsAction> All = new SqsAction[]
    {
        new("SendMessage", Sending.SendAsync),
        new("ReceiveMessage", Receiving.ReceiveAsync),
        new("DeleteMessage", Finishing.DeleteAsync, IsFinishing: true),
        new("ChangeMessageVisibility", Finishing.ChangeVisibilityAsync, IsFinishing: true),
        new("CreateQueue", QueueActions.CreateAsync),
        new("GetQueueUrl", QueueActions.GetAddressAsync),
        new("GetQueueAttributes", QueueActions.GetAttributesAsync),
        new("ListQueues", QueueListing.ListAsync),
        new("SendMessageBatch", Sending.SendBatchAsync),
        new("DeleteMessageBatch", Finishing.DeleteBatchAsync, IsFinishing: true),
        new("ChangeMessageVisibilityBatch", Finishing.ChangeVisibilityBatchAsync, IsFinishing: true),
        new("SetQueueAttributes", QueueActions.SetAttributesAsync),
        new("DeleteQueue", QueueActions.DeleteAsync, IsFinishing: true),
        new("PurgeQueue", QueueActions.PurgeAsync, IsFinishing: true),
        new("ListDeadLetterSourceQueues", QueueListing.ListSourcesAsync),
        new("StartMessageMoveTask", MoveTasks.StartAsync),
        new("ListMessageMoveTasks", MoveTasks.ListAsync),
        new("CancelMessageMoveTask", MoveTasks.CancelAsync),
        new("AddPermission", QueueActions.RejectPermissionAsync),
        new("RemovePermission", QueueActions.RejectPermissionAsync),
        new("TagQueue", QueueTags.AddAsync),
        new("UntagQueue", QueueTags.RemoveAsync),
        new("ListQueueTags", QueueTags.ListAsync),
    }.ToDictionary(static action => action.Name, StringComparer.Ordinal);

    public static SqsAction? Named(string name) => All.GetValueOrDefault(name);

    /// <summary>Writes the response of an action that returns no data.</summary>
    public static void WriteNothing(ReplyWriter reply) { }
}
