using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using RaftQueue.Client;
using StackExchange.Redis;

namespace RaftQueue.Import;

/// <summary>
/// Preserves a job's source metadata (id, timestamps and settings) as JSON in one header that is named after the source.
/// </summary>
internal static class SourceMetadata
{
    /// <summary>
    /// The maximum size of the metadata, which leaves space for other headers within the server's limit of 4,096 bytes. Fields
    /// that do not fit, such as backtraces, are dropped and reported.
    /// </summary>
    private const int MaxBytes = 3500;

    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>
    /// Builds the header from a JSON object, excluding the members in <paramref name="excluded"/>, which are stored elsewhere.
    /// </summary>
    public static Dictionary<string, string> Header(string source, SourceJob found, JsonElement job, params string[] excluded) =>
        Header(
            source,
            found,
            job.EnumerateObject()
                .Where(member => !excluded.Contains(member.Name, StringComparer.Ordinal))
                .Select(static member => (member.Name, member.Value))
        );

    /// <summary>
    /// Builds the job header that preserves an imported job's original id and the fields of its Redis hash. The fields in
    /// <c>excluded</c> are omitted, because they are stored elsewhere in the job.
    /// </summary>
    public static Dictionary<string, string> Header(
        string source,
        SourceJob found,
        Dictionary<string, RedisValue> job,
        params string[] excluded
    ) =>
        Header(
            source,
            found,
            job.Where(field => !field.Value.IsNullOrEmpty && !excluded.Contains(field.Key, StringComparer.Ordinal))
                .Select(static field => (field.Key, field.Value.ToString()))
                .Prepend(("id", found.Id))
                .Select(static field => (field.Item1, JsonSerializer.SerializeToElement(field.Item2, ClientJson.Default.String)))
        );

    private static Dictionary<string, string> Header(
        string source,
        SourceJob found,
        IEnumerable<(string Name, JsonElement Value)> members
    )
    {
        using var buffer = new MemoryStream();
        using (var json = new Utf8JsonWriter(buffer, Options))
        {
            json.WriteStartObject();
            int length = 0;
            foreach ((string name, JsonElement value) in members)
            {
                int more = Encoding.UTF8.GetByteCount(value.GetRawText()) + name.Length;
                if (length + more > MaxBytes)
                {
                    found.Dropped.Add($"the field {name}, which is too large for a header");
                    continue;
                }

                length += more;
                json.WritePropertyName(name);
                value.WriteTo(json);
            }

            json.WriteEndObject();
        }

        return new Dictionary<string, string>(StringComparer.Ordinal) { [source] = Encoding.UTF8.GetString(buffer.ToArray()) };
    }
}
