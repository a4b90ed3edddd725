using System.Globalization;
using System.Text.Json;

namespace RaftQueue.Sqs.Queues;

/// <summary>Validates and compares the values of queue attributes.</summary>
internal static class AttributeValues
{
    /// <summary>Returns whether a non-empty value is valid for an attribute that is stored as text.</summary>
    public static bool IsValid(string name, string value) =>
        name switch
        {
            "MaximumMessageSize" => NumberOf(value) is >= 1024 and <= int.MaxValue,
            "KmsDataKeyReusePeriodSeconds" => NumberOf(value) is >= 60 and <= 86_400,
            "SqsManagedSseEnabled" or QueueAttributes.ContentBasedDeduplication => value.ToUpperInvariant() is "TRUE" or "FALSE",
            QueueAttributes.DeduplicationScope => value is "queue" or "messageGroup",
            "FifoThroughputLimit" => value is "perQueue" or "perMessageGroupId",
            "Policy" or "RedriveAllowPolicy" => ObjectOf(value) is not null,
            _ => true,
        };

    /// <summary>
    /// Returns what to do instead if a valid, non-empty value requests an unsupported protection, or else null.
    /// </summary>
    public static string? AlternativeTo(string name, string value) =>
        name switch
        {
            "Policy" => "Use access tokens instead.",
            "RedriveAllowPolicy" when !AreEquivalent(name, value, """{"redrivePermission":"allowAll"}""") =>
                "Use access tokens instead.",
            "KmsMasterKeyId" => "Encrypt the nodes' disks instead.",
            "SqsManagedSseEnabled" when AreEquivalent(name, value, "true") => "Set it to false, and encrypt the nodes' disks.",
            _ => null,
        };

    /// <summary>Returns whether two valid values mean the same. An empty value means that the attribute is not set.</summary>
    public static bool AreEquivalent(string name, string one, string other) =>
        one == other
        || name switch
        {
            _ when one.Length == 0 || other.Length == 0 => false,
            "RedrivePolicy" => RedrivePolicy.Parse(one).IsEquivalentTo(RedrivePolicy.Parse(other)),
            "Policy" or "RedriveAllowPolicy" => ObjectOf(one) is { } left
                && ObjectOf(other) is { } right
                && JsonElement.DeepEquals(left, right),
            "KmsMasterKeyId" => false,
            _ => NumberOf(one) is { } number ? number == NumberOf(other) : one.Equals(other, StringComparison.OrdinalIgnoreCase),
        };

    /// <summary>Returns an attribute's default in Amazon SQS without encryption, or an empty string if it has none.</summary>
    public static string AmazonDefaultOf(string name) =>
        name switch
        {
            "VisibilityTimeout" => "30",
            "DelaySeconds" or QueueAttributes.ReceiveWait => "0",
            "MessageRetentionPeriod" => "345600",
            "MaximumMessageSize" => "1048576",
            "KmsDataKeyReusePeriodSeconds" => "300",
            "SqsManagedSseEnabled" or QueueAttributes.ContentBasedDeduplication => "false",
            QueueAttributes.DeduplicationScope => "queue",
            "FifoThroughputLimit" => "perQueue",
            _ => "",
        };

    private static long? NumberOf(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;

    private static JsonElement? ObjectOf(string json)
    {
        try
        {
            return JsonElement.Parse(json) is { ValueKind: JsonValueKind.Object } root ? root : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
