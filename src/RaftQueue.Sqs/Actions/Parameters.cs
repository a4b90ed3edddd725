using RaftQueue.Sqs.Protocol;

namespace RaftQueue.Sqs.Actions;

/// <summary>
/// The parameters of each action, under their names in both protocols. Any other parameter is rejected, because a later version
/// of SQS may give it a meaning that the client relies on.
/// </summary>
internal static class Parameters
{
    private const string Message =
        "MessageBody DelaySeconds MessageGroupId MessageDeduplicationId "
        + "MessageAttributes MessageAttribute MessageSystemAttributes MessageSystemAttribute";

    /// <summary>The parameters that clients add to any request: the address, and the envelope and signature of a form.</summary>
    private static readonly HashSet<string> Common = SetOf(
        "QueueUrl Action Version AWSAccessKeyId Expires SecurityToken Signature SignatureMethod SignatureVersion Timestamp"
    );

    private static readonly Dictionary<string, HashSet<string>> ByAction = new(StringComparer.Ordinal)
    {
        ["SendMessage"] = SetOf(Message),
        ["SendMessageBatch"] = SetOf("Entries SendMessageBatchRequestEntry"),
        ["ReceiveMessage"] = SetOf(
            "MaxNumberOfMessages VisibilityTimeout WaitTimeSeconds ReceiveRequestAttemptId AttributeNames AttributeName "
                + "MessageAttributeNames MessageAttributeName MessageSystemAttributeNames MessageSystemAttributeName"
        ),
        ["DeleteMessage"] = SetOf("ReceiptHandle"),
        ["DeleteMessageBatch"] = SetOf("Entries DeleteMessageBatchRequestEntry"),
        ["ChangeMessageVisibility"] = SetOf("ReceiptHandle VisibilityTimeout"),
        ["ChangeMessageVisibilityBatch"] = SetOf("Entries ChangeMessageVisibilityBatchRequestEntry"),
        ["CreateQueue"] = SetOf("QueueName Attributes Attribute tags Tag"),
        ["GetQueueUrl"] = SetOf("QueueName QueueOwnerAWSAccountId"),
        ["GetQueueAttributes"] = SetOf("AttributeNames AttributeName"),
        ["SetQueueAttributes"] = SetOf("Attributes Attribute"),
        ["ListQueues"] = SetOf("QueueNamePrefix MaxResults NextToken"),
        ["ListDeadLetterSourceQueues"] = SetOf("MaxResults NextToken"),
        ["StartMessageMoveTask"] = SetOf("SourceArn DestinationArn MaxNumberOfMessagesPerSecond"),
        ["ListMessageMoveTasks"] = SetOf("SourceArn MaxResults"),
        ["CancelMessageMoveTask"] = SetOf("TaskHandle"),
        ["AddPermission"] = SetOf("Label AWSAccountIds AWSAccountId Actions ActionName"),
        ["RemovePermission"] = SetOf("Label"),
        ["TagQueue"] = SetOf("Tags Tag"),
        ["UntagQueue"] = SetOf("TagKeys TagKey"),
    };

    public static void CheckRequest(string action, RequestFields fields) =>
        fields.RejectUnknown(name =>
            ByAction.GetValueOrDefault(action)?.Contains(name) == true
            || Common.Contains(name)
            || name.StartsWith("X-Amz-", StringComparison.Ordinal)
        );

    /// <summary>Checks an entry of a batch, which has an id and the parameters of the action for a single message.</summary>
    public static void CheckEntry(string batchAction, RequestFields fields)
    {
        HashSet<string> known = ByAction[batchAction[..^"Batch".Length]];
        fields.RejectUnknown(name => name == "Id" || known.Contains(name));
    }

    private static HashSet<string> SetOf(string names) => new(names.Split(' '), StringComparer.Ordinal);
}
