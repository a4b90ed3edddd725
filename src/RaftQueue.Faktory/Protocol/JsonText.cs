using System.Text.Json;
using System.Text.Unicode;
using RaftQueue.Jobs;

namespace RaftQueue.Faktory.Protocol;

internal static class JsonText
{
    /// <summary>
    /// The maximum JSON nesting depth: 64 levels for a job's arguments, as for any payload, plus one for the enclosing job and
    /// one for the array of a PUSHB.
    /// </summary>
    private const int MaxDepth = 66;

    private static readonly JsonReaderOptions ReaderOptions = new() { MaxDepth = MaxDepth };

    /// <summary>Parses the JSON argument of a command.</summary>
    /// <exception cref="FaktoryException">The text is not valid JSON or contains invalid Unicode.</exception>
    public static JsonDocument Parse(ReadOnlyMemory<byte> text)
    {
        Validate(text.Span);
        return JsonDocument.Parse(text, new JsonDocumentOptions { MaxDepth = MaxDepth });
    }

    /// <summary>
    /// Returns the text of each job in the array of a PUSHB. A document of the whole array could take many times its size.
    /// </summary>
    /// <exception cref="FaktoryException">The text is invalid, or has too many jobs.</exception>
    public static List<ReadOnlyMemory<byte>> SplitJobs(ReadOnlyMemory<byte> text, int maxJobs)
    {
        Validate(text.Span);
        var reader = new Utf8JsonReader(text.Span, ReaderOptions);
        if (!reader.Read() || reader.TokenType != JsonTokenType.StartArray)
            throw new FaktoryException("invalid JSON: expected an array of jobs");
        var jobs = new List<ReadOnlyMemory<byte>>();
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            if (jobs.Count == maxJobs)
                throw new FaktoryException($"at most {maxJobs} jobs can be pushed at a time");
            int start = (int)reader.TokenStartIndex;
            reader.Skip();
            jobs.Add(text[start..(int)reader.BytesConsumed]);
        }

        return jobs;
    }

    /// <summary>Returns the <c>jid</c> of one of <see cref="SplitJobs"/>, or an empty string if it has none.</summary>
    public static string JidOf(ReadOnlySpan<byte> job)
    {
        var reader = new Utf8JsonReader(job, ReaderOptions);
        reader.Read();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (reader.ValueTextEquals("jid"u8) && reader.Read() && reader.TokenType == JsonTokenType.String)
                return reader.GetString()!;
            reader.Skip();
        }

        return "";
    }

    /// <summary>Parses the argument of a command that takes one JSON object.</summary>
    public static JsonDocument ParseObject(ReadOnlyMemory<byte> text)
    {
        JsonDocument document = Parse(text);
        if (document.RootElement.ValueKind == JsonValueKind.Object)
            return document;
        document.Dispose();
        throw new FaktoryException("invalid JSON: expected an object");
    }

    /// <summary>Returns a string property, or null if it is missing or not a string.</summary>
    public static string? Text(this JsonElement json, string name) =>
        json.TryGetProperty(name, out JsonElement value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    /// <summary>Returns a property, or null if it is missing or null.</summary>
    public static JsonElement? Optional(this JsonElement json, string name) =>
        json.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null ? value : null;

    /// <summary>Returns a string property, or null if it is missing, null or empty.</summary>
    /// <exception cref="FaktoryException">The property has another type.</exception>
    public static string? OptionalText(this JsonElement json, string name) =>
        json.Optional(name) switch
        {
            null => null,
            { ValueKind: JsonValueKind.String } value => value.ValueEquals("") ? null : value.GetString(),
            _ => throw new FaktoryException($"{name} must be a string"),
        };

    /// <summary>Returns a numeric property, or null if it is missing or null.</summary>
    /// <exception cref="FaktoryException">The property has another type, or does not fit a 64-bit integer.</exception>
    public static double? OptionalNumber(this JsonElement json, string name) =>
        json.Optional(name) switch
        {
            null => null,
            { ValueKind: JsonValueKind.Number } value
                when value.TryGetDouble(out double number) && Math.Abs(number) < long.MaxValue => number,
            _ => throw new FaktoryException($"{name} must be a number"),
        };

    /// <summary>Returns a timestamp property in Unix milliseconds, or null if it is missing, null or empty.</summary>
    /// <exception cref="FaktoryException">The property is not a timestamp with a UTC offset.</exception>
    public static long? OptionalTimeMs(this JsonElement json, string name)
    {
        if (json.OptionalText(name) is not { } text)
            return null;
        return json.GetProperty(name).TryGetDateTime(out DateTime at) && at.Kind != DateTimeKind.Unspecified
            ? Math.Clamp(new DateTimeOffset(at.ToUniversalTime()).ToUnixTimeMilliseconds(), 0, JobLimits.MaxTimeMs)
            : throw new FaktoryException($"invalid timestamp for '{name}': '{text}'");
    }

    /// <summary>
    /// Throws if the text is not valid JSON and Unicode. The JSON parser only detects an unpaired surrogate escape when a string
    /// is decoded, so every escaped string is decoded here.
    /// </summary>
    private static void Validate(ReadOnlySpan<byte> text)
    {
        if (!Utf8.IsValid(text))
            throw new FaktoryException("invalid JSON: not valid UTF-8");
        var reader = new Utf8JsonReader(text, ReaderOptions);
        try
        {
            while (reader.Read())
            {
                if (reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName && reader.ValueIsEscaped)
                    reader.GetString();
            }
        }
        catch (JsonException exception)
        {
            throw new FaktoryException($"invalid JSON: {exception.Message}");
        }
        catch (InvalidOperationException)
        {
            throw new FaktoryException("invalid JSON: unpaired surrogate");
        }
    }
}
