using System.Security.Cryptography;
using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Sqs.Protocol;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Messages;

/// <summary>The group and deduplication data of a message in a FIFO queue.</summary>
/// <param name="Group">Messages of one group are delivered one at a time, in order.</param>
/// <param name="DeduplicationId">The client's id, or the hash of the body.</param>
/// <param name="UniqueKey">The key that no other message in the queue may have for five minutes.</param>
internal sealed record FifoMetadata(string Group, string DeduplicationId, byte[] UniqueKey)
{
    /// <summary>
    /// The deduplication window. For this long after a message is sent, other messages with the same deduplication id are treated
    /// as duplicates.
    /// </summary>
    public const long WindowMs = 300_000;

    public const string GroupField = "MessageGroupId";
    public const string DeduplicationField = "MessageDeduplicationId";

    public static FifoMetadata Read(RequestFields fields, string body, QueueState queue)
    {
        string group = Checked(GroupField, fields.Required(GroupField), JobLimits.MaxGroupBytes);
        string? id = fields.Text(DeduplicationField);
        if (string.IsNullOrEmpty(id))
        {
            if (!queue.IsTrue(QueueAttributes.ContentBasedDeduplication))
                throw new SqsException(
                    SqsError.Invalid(
                        "The queue should either have ContentBasedDeduplication enabled or "
                            + "MessageDeduplicationId provided explicitly"
                    )
                );
            id = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(body)));
        }

        Checked(DeduplicationField, id, JobLimits.MaxKeyBytes);
        bool isByGroup = queue.StoredAttribute(QueueAttributes.DeduplicationScope) == "messageGroup";
        // Hash the group and id, because together they may exceed the maximum key length.
        string key = isByGroup ? Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{group}\0{id}"))) : id;
        return new FifoMetadata(group, id, Encoding.UTF8.GetBytes(key));
    }

    /// <summary>
    /// Returns the text if it has only characters that SQS allows and fits in <paramref name="maxBytes"/> bytes of UTF-8.
    /// Otherwise throws an SQS error that names <paramref name="field"/>.
    /// </summary>
    public static string Checked(string field, string text, int maxBytes) =>
        MessageText.IsValid(text) && Encoding.UTF8.GetByteCount(text) <= maxBytes
            ? text
            : throw new SqsException(
                SqsError.Invalid(
                    $"Value for parameter {field} is invalid. Reason: It can have at most {maxBytes} bytes, "
                        + $"and no control characters."
                )
            );
}
