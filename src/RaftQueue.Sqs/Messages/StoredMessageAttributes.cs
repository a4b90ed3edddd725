using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;

namespace RaftQueue.Sqs.Messages;

/// <summary>
/// Stores message attributes in a job. They are stored as JSON in one header, so that the payload is only the body. Attributes
/// that are too large for a header are stored in the payload as <c>{"body":…,"attributes":{…}}</c>, and the header holds a marker
/// instead.
/// </summary>
public static class StoredMessageAttributes
{
    internal const string Header = "sqs.attributes";

    private const string InPayload = "in payload";

    /// <summary>
    /// The size above which attributes are stored in the payload instead of the header. It leaves space for the other headers
    /// that the SQS front end writes.
    /// </summary>
    private const int MaxHeaderBytes = 60_000;

    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static ReadOnlySpan<byte> HeaderUtf8 => "sqs.attributes"u8;

    /// <summary>
    /// Encodes the attributes and returns the value for the job's <see cref="Header"/>, or null if there are none. If they are
    /// too large for a header, wraps them into <paramref name="payload"/> and returns a marker.
    /// </summary>
    internal static string? Store(IReadOnlyCollection<KeyValuePair<string, MessageAttribute>> attributes, ref byte[] payload)
    {
        if (attributes.Count == 0)
            return null;
        byte[] json = ToJson(attributes);
        if (json.Length <= MaxHeaderBytes)
            return Encoding.UTF8.GetString(json);
        payload = [.. "{\"body\":"u8, .. payload, .. ",\"attributes\":"u8, .. json, (byte)'}'];
        return InPayload;
    }

    /// <summary>
    /// Returns a job's SQS message attributes as JSON for the HTTP API, or null if it has none. If they are stored in the
    /// payload, this reduces the payload to the message body, or returns an empty array if the payload was not loaded.
    /// </summary>
    public static byte[]? Extract(scoped ref JobView job)
    {
        // Fast path: this runs for every job that is returned, and few jobs have attributes.
        if (JobContent.Find(job.Content, ContentField.Headers).IndexOf(HeaderUtf8) < 0)
            return null;
        IReadOnlyDictionary<string, string> headers = SystemAttributes.HeadersOf(job.Content);
        if (!job.HasPayload && headers.GetValueOrDefault(Header) == InPayload)
            return [];
        SortedDictionary<string, MessageAttribute> attributes = Read(ref job, headers);
        return attributes.Count == 0 ? null : ToJson(attributes);
    }

    /// <summary>
    /// Returns the attributes of a message and leaves only the body in the payload. A job that was not sent through SQS has no
    /// attributes.
    /// </summary>
    internal static SortedDictionary<string, MessageAttribute> Read(
        scoped ref JobView job,
        IReadOnlyDictionary<string, string> headers
    )
    {
        var attributes = new SortedDictionary<string, MessageAttribute>(StringComparer.Ordinal);
        if (!headers.TryGetValue(Header, out string? header))
            return attributes;
        try
        {
            bool isInPayload = header == InPayload;
            using JsonDocument stored = JsonDocument.Parse(
                isInPayload ? job.Payload.ToArray() : Encoding.UTF8.GetBytes(header),
                new JsonDocumentOptions { MaxDepth = 128 }
            );
            JsonElement root = stored.RootElement;
            foreach (JsonProperty attribute in (isInPayload ? root.GetProperty("attributes") : root).EnumerateObject())
                attributes[attribute.Name] = MessageAttribute.Read(attribute.Value);
            if (isInPayload)
                job.Payload = Encoding.UTF8.GetBytes(root.GetProperty("body").GetRawText());
        }
        catch (Exception exception)
            when (exception is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            // The attributes cannot be parsed, because a non-SQS producer used the same header name or the payload was modified.
            // Deliver the message without attributes.
            attributes.Clear();
        }

        return attributes;
    }

    private static byte[] ToJson(IReadOnlyCollection<KeyValuePair<string, MessageAttribute>> attributes)
    {
        using var buffer = new PooledBuffer();
        using (var json = new Utf8JsonWriter(buffer, Options))
        {
            json.WriteStartObject();
            foreach ((string name, MessageAttribute attribute) in attributes)
            {
                json.WritePropertyName(name);
                attribute.Write(json);
            }

            json.WriteEndObject();
        }

        return buffer.WrittenSpan.ToArray();
    }
}
