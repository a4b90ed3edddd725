using System.Globalization;
using System.Text;
using System.Text.Json;

namespace RaftQueue.Sqs.Queues;

/// <summary>
/// The SQS redrive policy of a queue: a message moves to the dead-letter queue after it has been received <c>MaxReceives</c>
/// times.
/// </summary>
internal sealed record RedrivePolicy(byte[] DeadLetterQueue, long MaxReceives, string Arn)
{
    /// <summary>The stored attribute that preserves the region and account in the ARN, which clients compare.</summary>
    public const string ArnAttribute = "DeadLetterTargetArn";

    private const long MaxAttempts = 1_000_000;

    /// <summary>Parses <c>{"deadLetterTargetArn":"…","maxReceiveCount":5}</c>. Some clients send the count as a string.</summary>
    public static RedrivePolicy Parse(string json)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(json);
            JsonElement root = document.RootElement;
            JsonElement count = root.GetProperty("maxReceiveCount");
            string arn = root.GetProperty("deadLetterTargetArn").GetString() ?? "";
            byte[] queue = QueueAddress.ParseArn(arn);
            string text = count.ValueKind == JsonValueKind.String ? count.GetString()! : count.GetRawText();
            if (
                long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long maxReceives)
                && maxReceives is >= 1 and <= MaxAttempts
            )
                return new RedrivePolicy(queue, maxReceives, arn);
        }
        catch (Exception exception) when (exception is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw Invalid(json);
        }

        throw Invalid(json);
    }

    /// <summary>Returns the queue's redrive policy as JSON, or null if it has none.</summary>
    public static string? Of(QueueState queue)
    {
        if (queue.Settings is not { DeadLetterQueue: { } deadLetterQueue, Defaults.MaxAttempts: { } maxReceives })
            return null;
        // The stored ARN is outdated if the dead-letter queue was changed through the HTTP API.
        string name = Encoding.ASCII.GetString(deadLetterQueue);
        JsonEncodedText arn = JsonEncodedText.Encode(
            queue.StoredAttribute(ArnAttribute) is { } written && QueueAddress.NameInArn(written) == name
                ? written
                : QueueAddress.ArnOf(name)
        );
        return string.Create(
            CultureInfo.InvariantCulture,
            $$"""{"deadLetterTargetArn":"{{arn}}","maxReceiveCount":{{maxReceives}}}"""
        );
    }

    public bool IsEquivalentTo(RedrivePolicy other) =>
        MaxReceives == other.MaxReceives && DeadLetterQueue.AsSpan().SequenceEqual(other.DeadLetterQueue);

    private static SqsException Invalid(string json) =>
        new(
            SqsError.Invalid(
                $"Value {Protocol.MessageText.Sanitize(json)} for parameter RedrivePolicy is invalid. Reason: "
                    + $"It requires deadLetterTargetArn and a maxReceiveCount from 1 to {MaxAttempts}."
            )
        );
}
