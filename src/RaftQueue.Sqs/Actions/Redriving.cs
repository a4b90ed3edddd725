using System.Text;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Sqs.Protocol;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Actions;

/// <summary>The actions that move messages from a dead-letter queue back to their source queue.</summary>
internal static class Redriving
{
    public static async Task<Action<ReplyWriter>> ListSourcesAsync(ActionContext context)
    {
        IReadOnlyList<string> sources = await QueueListing.SourcesOfAsync(context, context.Queue());
        return reply =>
            reply.Texts("queueUrls", "QueueUrl", sources.Select(name => QueueAddress.Of(context.Request.BaseAddress, name)));
    }

    /// <summary>
    /// Implements StartMessageMoveTask, which moves all messages out of a dead-letter queue, without a rate limit. The returned
    /// task handle is the id of a RaftQueue bulk operation, whose progress the HTTP API reports.
    /// </summary>
    public static async Task<Action<ReplyWriter>> StartAsync(ActionContext context)
    {
        byte[] from = QueueAddress.ParseArn(context.Fields.Required("SourceArn"));
        byte[] to =
            context.Fields.Text("DestinationArn") is { Length: > 0 } destination ? QueueAddress.ParseArn(destination)
            : await QueueListing.SourcesOfAsync(context, from) is [var source] ? Encoding.ASCII.GetBytes(source)
            : throw new SqsException(
                SqsError.Invalid(
                    "DestinationArn is required, because SourceArn is not the dead-letter queue of exactly one queue."
                )
            );
        using var buffer = new PooledBuffer();
        var move = new BulkChange(buffer, key: null, BulkAction.Move, new JobFilter { Queue = from }, to);
        ShardOutcomes started = await context.Cluster.Requests.ChangeAllAsync(context.Caller, move, context.CallerGone);
        if (Cluster.ErrorOf(started.Overall) is { } error)
            throw new SqsException(error);
        string handle = OperationService.NameOf(started).ToString();
        return reply => reply.Text("TaskHandle", handle);
    }
}
