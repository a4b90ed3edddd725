using System.Text.Json;
using System.Text.Unicode;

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
