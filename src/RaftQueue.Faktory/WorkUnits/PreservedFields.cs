using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using RaftQueue.Faktory.Protocol;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.Faktory.WorkUnits;

/// <summary>
/// Preserves the fields of a Faktory job other than its queue, type and arguments. They are stored as JSON in one header and
/// returned to the worker.
/// </summary>
internal static class PreservedFields
{
    public const string Header = "faktory.job";

    /// <summary>The maximum size of the header, which keeps the job's headers within their overall limit.</summary>
    private const int MaxBytes = 60_000;

    public static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static byte[] Of(JsonElement job)
    {
        using var buffer = new PooledBuffer();
        using (var json = new Utf8JsonWriter(buffer, Options))
        {
            json.WriteStartObject();
            foreach (JsonProperty field in job.EnumerateObject())
            {
                if (field.Name is not ("queue" or "jobtype" or "args") && !IsAbsent(field.Value))
                    field.WriteTo(json);
            }

            json.WriteEndObject();
        }

        if (buffer.Length > MaxBytes)
            throw new FaktoryException($"the job has {buffer.Length} bytes excluding its args; the limit is {MaxBytes}");
        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>
    /// Returns the original Faktory fields that were saved in a job header when the job was pushed, or null if the job was not
    /// pushed by a Faktory client.
    /// </summary>
    public static JsonDocument? Find(ReadOnlySpan<byte> content)
    {
        ReadOnlySpan<byte> headers = JobContent.Find(content, ContentField.Headers);
        var reader = new MessagePackReader(headers);
        if (headers.IsEmpty || !reader.TryReadMapHeader(out int count))
            return null;
        for (
            int i = 0;
            i < count && reader.TryReadString(out ReadOnlySpan<byte> name) && reader.TryReadString(out ReadOnlySpan<byte> value);
            i++
        )
        {
            if (name.SequenceEqual(Encoding.ASCII.GetBytes(Header)))
                return Parse(value.ToArray());
        }

        return null;
    }

    /// <summary>
    /// Returns the Faktory job id: the preserved <c>jid</c>, or the RaftQueue job id if the job was not pushed by a Faktory
    /// client.
    /// </summary>
    public static string JidOf(JsonDocument? fields, JobId id) => fields?.RootElement.Text("jid") ?? id.ToString();

    /// <summary>
    /// Returns whether a field is null or an empty string. As in Faktory, such fields are omitted because some workers cannot
    /// parse them.
    /// </summary>
    private static bool IsAbsent(JsonElement value) =>
        value.ValueKind == JsonValueKind.Null || (value.ValueKind == JsonValueKind.String && value.ValueEquals(""));

    private static JsonDocument? Parse(byte[] json)
    {
        try
        {
            return JsonText.ParseObject(json);
        }
        catch (FaktoryException)
        {
            return null; // The header is not a JSON object, so a non-Faktory producer must have used the same header name.
        }
    }
}
