using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftQueue.Output;

/// <summary>Writes one JSON object per line to standard output.</summary>
internal static class JsonLine
{
    private static readonly JsonSerializerOptions Options = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        MaxDepth = 1000, // deep enough for any payload that the cluster has accepted
    };

    /// <summary>
    /// Writes a value with unchanged property names, omitting nulls. A <see cref="JsonElement"/> keeps its number formatting and
    /// key order, but not its line breaks.
    /// </summary>
    public static void Write<T>(T value) => Console.Out.WriteLine(JsonSerializer.Serialize(value, Options));
}
