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

    /// <summary>Parses the JSON argument of a command.</summary>
    /// <exception cref="FaktoryException">The text is not valid JSON or contains invalid Unicode.</exception>
    public static JsonDocument Parse(ReadOnlyMemory<byte> text)
    {
        if (!Utf8.IsValid(text.Span))
            throw new FaktoryException("invalid JSON: not valid UTF-8");
        try
        {
            CheckEscapes(text.Span);
            return JsonDocument.Parse(text, new JsonDocumentOptions { MaxDepth = MaxDepth });
        }
        catch (JsonException exception)
        {
            throw new FaktoryException($"invalid JSON: {exception.Message}");
        }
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
    /// Throws if any string contains an unpaired surrogate escape. The JSON parser only detects these when a string is decoded,
    /// so every escaped string is decoded here.
    /// </summary>
    private static void CheckEscapes(ReadOnlySpan<byte> text)
    {
        var reader = new Utf8JsonReader(text, new JsonReaderOptions { MaxDepth = MaxDepth });
        try
        {
            while (reader.Read())
            {
                if (reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName && reader.ValueIsEscaped)
                    reader.GetString();
            }
        }
        catch (InvalidOperationException)
        {
            throw new FaktoryException("invalid JSON: unpaired surrogate");
        }
    }
}
