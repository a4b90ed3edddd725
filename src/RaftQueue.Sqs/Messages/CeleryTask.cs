using System.Globalization;
using System.Text;
using System.Text.Json;
using RaftQueue.Jobs;
using RaftQueue.Sqs.Protocol;

namespace RaftQueue.Sqs.Messages;

/// <summary>
/// The task metadata in a Celery message, which is mapped to the job's type, due time and priority. Amazon SQS ignores
/// this metadata, so a delayed task is delivered early and then again after each visibility timeout; scheduling the job avoids
/// that. The task's expiry is left to the worker, which must receive the task to record it as revoked.
/// </summary>
/// <param name="DueMs">When the task should run, in Unix milliseconds, or null to run it now.</param>
/// <param name="Priority">Higher values run first, as in RabbitMQ.</param>
internal sealed record CeleryTask(string Name, long? DueMs, int? Priority)
{
    private const int MaxNameCharacters = 128; // the maximum length of a job type

    /// <summary>Returns the task in a message body, or null if the message is not from Celery.</summary>
    public static CeleryTask? Find(string body)
    {
        if (JsonOf(body) is not { } json || json.AsSpan().IndexOf("\"task\""u8) < 0)
            return null;
        try
        {
            using JsonDocument document = JsonDocument.Parse(json);
            return document.RootElement.ValueKind == JsonValueKind.Object ? Read(document.RootElement) : null;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return null; // not a Celery message
        }
    }

    /// <summary>
    /// Returns the JSON in a message body, or null if it has none. Kombu, Celery's messaging library, sends the JSON
    /// base64-encoded.
    /// </summary>
    private static byte[]? JsonOf(string body)
    {
        if (body.StartsWith('{'))
            return Encoding.UTF8.GetBytes(body);
        if (!body.StartsWith("ey", StringComparison.Ordinal))
            return null; // the base64 prefix of {"
        byte[] json = new byte[body.Length];
        return Convert.TryFromBase64String(body, json, out int length) ? json[..length] : null;
    }

    private static CeleryTask? Read(JsonElement message)
    {
        if (
            !TryGet(message, "headers", JsonValueKind.Object, out JsonElement headers)
            || !TryGet(message, "properties", JsonValueKind.Object, out JsonElement properties)
        )
            return null;
        if (!TryGet(headers, "task", JsonValueKind.String, out JsonElement task) || !headers.TryGetProperty("id", out _))
            return null;
        string name = task.GetString()!;
        if (name.Length == 0)
            return null;
        int? priority =
            TryGet(properties, "priority", JsonValueKind.Number, out JsonElement number) && number.TryGetInt32(out int given)
                ? Math.Clamp(given, 0, JobLimits.MaxPriority)
                : null;
        return new CeleryTask(
            MessageText.Sanitize(name[..Math.Min(name.Length, MaxNameCharacters)]),
            TimeOf(headers, "eta"),
            priority
        );
    }

    /// <summary>Reads a timestamp header. A time without a zone is treated as UTC, which is Celery's default.</summary>
    private static long? TimeOf(JsonElement headers, string name)
    {
        if (!TryGet(headers, name, JsonValueKind.String, out JsonElement text))
            return null;
        return DateTimeOffset.TryParse(
            text.GetString(),
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out DateTimeOffset time
        )
            ? Math.Max(0, time.ToUnixTimeMilliseconds())
            : null;
    }

    private static bool TryGet(JsonElement parent, string name, JsonValueKind kind, out JsonElement value) =>
        parent.TryGetProperty(name, out value) && value.ValueKind == kind;
}
