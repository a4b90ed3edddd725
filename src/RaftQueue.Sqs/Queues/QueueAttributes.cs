using System.Globalization;
using RaftQueue.Jobs;

namespace RaftQueue.Sqs.Queues;

/// <summary>
/// The SQS attributes of a queue. They map to RaftQueue settings if there is an equivalent, and are otherwise just stored.
/// </summary>
internal static class QueueAttributes
{
    public const string ReceiveWait = "ReceiveMessageWaitTimeSeconds";
    public const string Created = "CreatedTimestamp";
    public const string Fifo = "FifoQueue";
    public const string ContentBasedDeduplication = "ContentBasedDeduplication";
    public const string DeduplicationScope = "DeduplicationScope";
    public const string Modified = "LastModifiedTimestamp";
    public const long DefaultLeaseMs = 30_000;

    private const int MaxValueLength = 8192;
    private const string MessageSize = "MaximumMessageSize";

    private static readonly string[] Stored =
    [
        ReceiveWait,
        MessageSize,
        "Policy",
        "KmsMasterKeyId",
        "KmsDataKeyReusePeriodSeconds",
        "SqsManagedSseEnabled",
        "RedriveAllowPolicy",
    ];

    /// <summary>
    /// The attributes that are valid only for FIFO queues. They have no equivalent RaftQueue setting and are stored as given.
    /// </summary>
    private static readonly string[] StoredForFifo = [ContentBasedDeduplication, DeduplicationScope, "FifoThroughputLimit"];

    private static readonly string[] Reported =
    [
        "ApproximateNumberOfMessages",
        "ApproximateNumberOfMessagesNotVisible",
        "ApproximateNumberOfMessagesDelayed",
        "QueueArn",
        "VisibilityTimeout",
        "DelaySeconds",
        "MessageRetentionPeriod",
        "RedrivePolicy",
        Created,
        Modified,
        .. Stored,
        Fifo,
        .. StoredForFifo,
    ];

    /// <summary>
    /// Validates the queue attributes from a client and adds them to the pending changes to the queue's settings.
    /// </summary>
    public static void Set(
        IReadOnlyList<KeyValuePair<string, string>> attributes,
        byte[] queue,
        SqsLimits limits,
        SettingsPatch patch
    )
    {
        foreach ((string name, string value) in attributes)
        {
            // Some values are JSON, which takes many times its size when it is parsed.
            if (value.Length > MaxValueLength)
                throw new SqsException(
                    new SqsError(
                        400,
                        "InvalidAttributeValue",
                        $"An attribute's value can have at most {MaxValueLength} characters."
                    )
                );
            switch (name)
            {
                case "VisibilityTimeout":
                    patch.SetDefault("leaseMs", Math.Max(Milliseconds(name, value, limits.MaxLeaseMs), limits.MinLeaseMs));
                    break;
                case "DelaySeconds":
                    patch.SetDefault("delayMs", Milliseconds(name, value, JobLimits.MaxDurationMs));
                    break;
                case "MessageRetentionPeriod":
                    // Reject zero, which would expire every message immediately.
                    patch.SetDefault(
                        "expireAfterMs",
                        Milliseconds(name, value, JobLimits.MaxDurationMs) is > 0 and var period
                            ? period
                            : throw InvalidValue(name, value)
                    );
                    break;
                case "RedrivePolicy":
                    SetRedrive(value, queue, patch);
                    break;
                case ReceiveWait:
                    Milliseconds(name, value, limits.WaitMs);
                    patch.SetHeader(QueueState.AttributePrefix + name, value);
                    break;
                case Fifo:
                    // FifoQueue is only validated, not stored, because the .fifo suffix of the name determines the queue type.
                    if (!value.Equals(QueueState.IsFifoName(queue) ? "true" : "false", StringComparison.OrdinalIgnoreCase))
                        throw InvalidName(value);
                    break;
                default:
                    Store(name, value, queue, patch);
                    break;
            }
        }
    }

    /// <summary>
    /// Throws QueueNameExists if one of the validated attributes contradicts the queue. An attribute that is not set matches
    /// Amazon's default, or any value if CreateQueue was never called for the queue.
    /// </summary>
    public static void ThrowIfDifferent(
        QueueState queue,
        IReadOnlyList<KeyValuePair<string, string>> attributes,
        SqsLimits limits
    )
    {
        foreach ((string name, string value) in attributes.Where(static one => one.Key != Fifo))
        {
            bool matches =
                AttributeValues.AreEquivalent(name, value, ValueOf(queue, name, limits) ?? "")
                || (
                    !IsSet(queue, name)
                    && (!queue.IsCreated || AttributeValues.AreEquivalent(name, value, AttributeValues.AmazonDefaultOf(name)))
                );
            if (!matches)
                throw new SqsException(
                    new SqsError(400, "QueueNameExists", $"The queue already exists with a different value for {name}.")
                );
        }
    }

    public static void ThrowIfUnknown(IReadOnlyList<string> requested)
    {
        foreach (string attribute in requested)
        {
            if (attribute != "All" && !Reported.Contains(attribute, StringComparer.Ordinal))
                throw UnknownName(attribute);
        }
    }

    public static bool IsCount(string attribute) => attribute.StartsWith("ApproximateNumberOfMessages", StringComparison.Ordinal);

    /// <summary>Returns the requested attributes. <c>All</c> selects every attribute.</summary>
    public static IReadOnlyList<KeyValuePair<string, string>> Of(
        QueueState queue,
        IReadOnlyList<string> requested,
        SqsLimits limits
    ) =>
        [
            .. from attribute in requested.Contains("All", StringComparer.Ordinal)
                ? Reported
                : requested.Distinct(StringComparer.Ordinal)
            let value = ValueOf(queue, attribute, limits)
            where value is not null
            select KeyValuePair.Create(attribute, value),
        ];

    private static bool IsSet(QueueState queue, string attribute) =>
        attribute switch
        {
            "VisibilityTimeout" => queue.Settings.Defaults.LeaseMs is not null,
            "DelaySeconds" => queue.Settings.Defaults.DelayMs is not null,
            "MessageRetentionPeriod" => queue.Settings.Defaults.ExpireAfterMs is not null,
            "RedrivePolicy" => queue.Settings.DeadLetterQueue is not null,
            _ => queue.StoredAttribute(attribute) is not null,
        };

    private static string? ValueOf(QueueState queue, string attribute, SqsLimits limits) =>
        attribute switch
        {
            "ApproximateNumberOfMessages" => Number(queue.Visible),
            "ApproximateNumberOfMessagesNotVisible" => Number(queue.InFlight),
            "ApproximateNumberOfMessagesDelayed" => Number(queue.Delayed),
            "QueueArn" => QueueAddress.ArnOf(queue.Name),
            "VisibilityTimeout" => Number((queue.Settings.Defaults.LeaseMs ?? DefaultLeaseMs) / 1000),
            "DelaySeconds" => Number((queue.Settings.Defaults.DelayMs ?? 0) / 1000),
            // A queue without a retention period keeps messages forever. Report the largest 32-bit integer in that case, because
            // clients parse the value as one.
            "MessageRetentionPeriod" => Number(
                Math.Min((queue.Settings.Defaults.ExpireAfterMs ?? long.MaxValue) / 1000, int.MaxValue)
            ),
            MessageSize => queue.StoredAttribute(attribute) ?? Number(limits.MessageBytes),
            "RedrivePolicy" => RedrivePolicy.Of(queue),
            Fifo => queue.IsFifo ? "true" : null,
            ContentBasedDeduplication when queue.IsFifo => queue.IsTrue(attribute) ? "true" : "false",
            DeduplicationScope or "FifoThroughputLimit" when queue.IsFifo => queue.StoredAttribute(attribute)
                ?? AttributeValues.AmazonDefaultOf(attribute),
            ReceiveWait => queue.StoredAttribute(attribute) ?? "0",
            _ => queue.StoredAttribute(attribute),
        };

    private static void Store(string name, string value, byte[] queue, SettingsPatch patch)
    {
        bool isStored =
            Stored.Contains(name, StringComparer.Ordinal)
            || (QueueState.IsFifoName(queue) && StoredForFifo.Contains(name, StringComparer.Ordinal));
        if (!isStored)
            throw UnknownName(name);
        if (!Protocol.MessageText.IsValid(value) || (value.Length > 0 && !AttributeValues.IsValid(name, value)))
            throw InvalidValue(name, value);
        if (value.Length > 0 && AttributeValues.AlternativeTo(name, value) is { } alternative)
            throw new SqsException(new SqsError(400, "InvalidAttributeValue", $"{name} is not supported. {alternative}"));
        patch.SetHeader(QueueState.AttributePrefix + name, value.Length == 0 ? null : value);
    }

    private static void SetRedrive(string value, byte[] queue, SettingsPatch patch)
    {
        RedrivePolicy? policy = value.Length == 0 ? null : RedrivePolicy.Parse(value);
        if (policy?.DeadLetterQueue.AsSpan().SequenceEqual(queue) == true)
            throw InvalidValue("RedrivePolicy", value);
        patch.Set("deadLetterQueue", policy is null ? null : System.Text.Encoding.ASCII.GetString(policy.DeadLetterQueue));
        patch.SetHeader(QueueState.AttributePrefix + RedrivePolicy.ArnAttribute, policy?.Arn);
        patch.SetDefault("maxAttempts", policy?.MaxReceives);
    }

    private static long Milliseconds(string name, string value, long maxMs) =>
        long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out long seconds) && seconds <= maxMs / 1000
            ? seconds * 1000
            : throw InvalidValue(name, value);

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static SqsException InvalidName(string isFifo) =>
        new(
            SqsError.Invalid(
                $"Value {Protocol.MessageText.Sanitize(isFifo)} for parameter FifoQueue is invalid. Reason: "
                    + $"A queue name must end with the .fifo suffix if, and only if, it is a FIFO queue."
            )
        );

    private static SqsException UnknownName(string name) =>
        new(new SqsError(400, "InvalidAttributeName", $"Unknown Attribute {Protocol.MessageText.Sanitize(name)}."));

    private static SqsException InvalidValue(string name, string value) =>
        new(
            new SqsError(
                400,
                "InvalidAttributeValue",
                $"Invalid value for the parameter {name}: {Protocol.MessageText.Sanitize(value)}."
            )
        );
}
