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
    private static readonly string[] TargetFields = ["QueueUrl", "QueueName", "SourceArn", "DestinationArn", "TaskHandle"];

    public Caller Caller => Request.Caller;

    /// <summary>Returns the name of the target queue. Some clients specify it only in the request URL.</summary>
    /// <exception cref="AccessDeniedException">The caller may not use the queue.</exception>
    public byte[] Queue()
    {
        byte[] name =
            Fields.Text("QueueUrl") is { Length: > 0 } address ? QueueAddress.Parse(address)
            : Request.Queue is { } queue ? QueueAddress.Checked(queue)
            : throw new SqsException(SqsError.Missing("QueueUrl"));
        Caller.RequireQueue(name);
        return name;
    }

    /// <summary>Lists the queues or the task that the request names, for the audit log.</summary>
    public string DescribeTarget()
    {
        try
        {
            string[] named = [.. TargetFields.Select(Fields.Text).OfType<string>()];
            return named.Length > 0 ? string.Join(' ', named) : Request.Queue ?? "";
        }
        catch (SqsException exception)
        {
            return exception.Error.Message;
        }
    }
}
