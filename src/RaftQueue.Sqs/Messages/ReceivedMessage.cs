using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.Primitives;
using RaftQueue.Sqs.Protocol;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Messages;

/// <summary>A leased job in the form of an SQS message, for a ReceiveMessage response.</summary>
internal sealed class ReceivedMessage
{
    private readonly string _id;
    private readonly long _receivedAtMs;
    private readonly string _body;
    private readonly IReadOnlyList<KeyValuePair<string, string>> _systemAttributes;
    private readonly SortedDictionary<string, MessageAttribute> _attributes;

    public ReceivedMessage(ShardId shard, scoped in GrantView grant)
    {
        var id = new JobId(grant.Job.Sequence, shard, grant.Job.Slot);
        // Use the original job's id, because an SQS message keeps its id when it moves to a dead-letter queue.
        _id = (grant.Job.Origin.IsNone ? id : grant.Job.Origin.Id).ToUuid();
        Job = id;
        Token = new LeaseToken(id, grant.Fence).ToString();
        _receivedAtMs = grant.ExpiresAtMs - grant.RemainingMs;
        IReadOnlyDictionary<string, string> headers = SystemAttributes.HeadersOf(grant.Job.Content);
        JobView job = grant.Job;
        _attributes = StoredMessageAttributes.Read(ref job, headers);
        _body = MessageBody.Of(job.PayloadKind, job.Payload);
        _systemAttributes = SystemAttributes.Of(grant.Job, headers);
        Lifetime = MessageLifetime.Of(grant.Job, headers);
    }

    public JobId Job { get; }

    /// <summary>Gets the lease token, which is the receipt handle.</summary>
    public string Token { get; }

    public MessageLifetime? Lifetime { get; }

    public bool HasExpired(QueueState queue) => Lifetime?.HasExpired(queue, _receivedAtMs) == true;

    /// <summary>Writes the message with the attributes that the client requested.</summary>
    /// <param name="systemAttributes">The names of the requested system attributes, or <c>All</c>.</param>
    /// <param name="attributes">
    /// The names of the requested message attributes. <c>All</c>, <c>*</c>, <c>.*</c> and <c>prefix.*</c> are wildcards.
    /// </param>
    public void Write(ReplyWriter reply, IReadOnlyCollection<string> systemAttributes, IReadOnlyCollection<string> attributes)
    {
        reply.Text("MessageId", _id);
        reply.Text("ReceiptHandle", Token);
        reply.Text("MD5OfBody", MessageAttribute.ChecksumOf(Encoding.UTF8.GetBytes(_body)));
        reply.Text("Body", _body);
        reply.Pairs(
            "Attributes",
            "Attribute",
            [
                .. _systemAttributes.Where(one =>
                    systemAttributes.Contains("All", StringComparer.Ordinal)
                    || systemAttributes.Contains(one.Key, StringComparer.Ordinal)
                ),
            ]
        );
        KeyValuePair<string, MessageAttribute>[] wanted =
        [
            .. _attributes.Where(one => attributes.Any(name => Matches(name, one.Key))),
        ];
        reply.TextIfAny("MD5OfMessageAttributes", MessageAttribute.ChecksumOf(wanted));
        reply.NamedItems("MessageAttributes", "MessageAttribute", wanted, static (writer, attribute) => attribute.Write(writer));
    }

    private static bool Matches(string pattern, string name) =>
        pattern is "All" or "*"
        || pattern == name
        || (pattern.EndsWith(".*", StringComparison.Ordinal) && name.StartsWith(pattern[..^2], StringComparison.Ordinal));
}
