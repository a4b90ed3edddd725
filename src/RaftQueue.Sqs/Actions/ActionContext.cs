using System.Text;
using RaftQueue.JobService;
using RaftQueue.Sqs.Protocol;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Actions;

/// <summary>Everything that an SQS action needs to handle one request.</summary>
/// <param name="Request">The raw request.</param>
/// <param name="Fields">The parsed request parameters.</param>
/// <param name="CallerGone">Cancelled when the client stops waiting.</param>
internal sealed record ActionContext(
    Cluster Cluster,
    SqsLimits Limits,
    SqsRequest Request,
    RequestFields Fields,
    CancellationToken CallerGone
)
{
    public Caller Caller => Request.Caller;

    /// <summary>Whether the caller lacked a permission, if only for some entries of a batch.</summary>
    public bool IsDenied { get; set; }

    /// <summary>Returns the name of the target queue. Some clients specify it only in the request URL.</summary>
    /// <exception cref="AccessDeniedException">The caller may not use the queue.</exception>
    public byte[] Queue()
    {
        byte[] name = NamedQueue();
        Caller.RequireQueue(name);
        return name;
    }

    /// <summary>
    /// Names the queues or the task on which an action works, for the audit log. Fields that the action ignores and the prefixes
    /// of URLs and ARNs are omitted, because a client could use them to disguise the target.
    /// </summary>
    public string DescribeTarget(string action)
    {
        try
        {
            return action switch
            {
                "CreateQueue" or "GetQueueUrl" => Fields.Required("QueueName"),
                "StartMessageMoveTask" => $"{NameInArn("SourceArn")} {NameInArn("DestinationArn")}".TrimEnd(),
                "ListMessageMoveTasks" => NameInArn("SourceArn"),
                "ListQueues" => "",
                "CancelMessageMoveTask" => Fields.Required("TaskHandle"),
                _ => Encoding.ASCII.GetString(NamedQueue()),
            };
        }
        catch (SqsException exception)
        {
            return exception.Error.Message;
        }
    }

    private byte[] NamedQueue() =>
        Fields.Text("QueueUrl") is { Length: > 0 } address ? QueueAddress.Parse(address)
        : Request.Queue is { } queue ? QueueAddress.Checked(queue)
        : throw new SqsException(SqsError.Missing("QueueUrl"));

    private string NameInArn(string field) => QueueAddress.NameInArn(Fields.Text(field) ?? "");
}
